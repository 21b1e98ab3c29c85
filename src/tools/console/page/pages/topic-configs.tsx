import type { Config } from '../../answers.ts'
import { go, link } from '../address.ts'
import { call, topicPath, useAbout } from '../api.ts'
import { Action } from '../parts/action.tsx'
import { ConfigTable } from '../parts/config-table.tsx'
import { Checkbox, Input, type Values } from '../parts/fields.tsx'
import { Section } from '../parts/layout.tsx'

export function TopicConfigs({ topic, isEditable }: { topic: string; isEditable: boolean }) {
  const path = topicPath(topic, '/configs')
  const edit = ({ name, value, isOwn, doc }: Config) => {
    const run = async (values: Values) => {
      await call('POST', path, values.remove ? { name } : { name, value: values.value ?? '' })
      return `${name} is ${values.remove ? 'the default again' : 'set'}.`
    }
    return (
      <Action label="Change" title={`Change ${name}`} style="quiet" run={run}>
        {doc && <p>{doc.replace(/<\/?[a-z][^>]*>/g, '')}</p>}
        <Input label="Value" name="value" initial={value} />
        {isOwn && <Checkbox label="Use the default of the broker" name="remove" />}
      </Action>
    )
  }
  return (
    <>
      <ConfigTable path={path} action={(config) => isEditable && edit(config)} />
      {isEditable && <Deletion topic={topic} />}
    </>
  )
}

function Deletion({ topic }: { topic: string }) {
  const empty = async () => {
    await call('DELETE', topicPath(topic, '/records'))
    return `All records of ${topic} are deleted.`
  }
  const remove = async () => {
    await call('DELETE', topicPath(topic))
    go(link('topics'))
    return `Topic ${topic} is deleted.`
  }
  if (useAbout().isReadOnly) return null
  return (
    <Section title="Delete">
      <div class="card actions">
        <Action
          label="Delete all records"
          title={`Delete all records of ${topic}`}
          style="danger"
          isDestructive
          run={empty}
        >
          <p>Deletes all records for good. The topic, its configuration and the offsets of groups stay.</p>
        </Action>
        <Action label="Delete the topic" title={`Delete ${topic}`} style="danger" isDestructive run={remove}>
          <p>Deletes the topic with all its records for good.</p>
        </Action>
      </div>
    </Section>
  )
}
