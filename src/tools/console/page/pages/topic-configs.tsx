import type { Config, Emptied, Topic } from '../../answers.ts'
import { sum } from '../../sum.ts'
import { go, link, withQuery } from '../address.ts'
import { call, topicPath, useAbout } from '../api.ts'
import { count, counted, parseMs } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { ConfigTable, useCleanupPolicy } from '../parts/config-table.tsx'
import { Checkbox, Input, type Values } from '../parts/fields.tsx'
import { Section } from '../parts/layout.tsx'

/** A key in milliseconds also takes a duration. The broker judges any other text. */
const configValue = (name: string, text = ''): string => (name.endsWith('.ms') && parseMs(text)) || text

export function TopicConfigs(shown: Topic) {
  const { name: topic, id: topicId, isInternal } = shown
  const isEditable = !isInternal
  const path = topicPath(topic, '/configs')
  const edit = ({ name, value, isOwn, doc }: Config) => {
    const run = async (values: Values) => {
      await call('POST', path, {
        name,
        value: values.remove ? undefined : configValue(name, values.value),
        topicId,
        was: value ?? '',
      })
      return `${name} of ${topic} is ${values.remove ? 'the default again' : 'set'}.`
    }
    return (
      <Action label="Change" title={`Change ${name} of ${topic}`} style="quiet" run={run}>
        {doc && <p>{doc.replace(/<\/?[a-z][^>]*>/g, '')}</p>}
        <Input label="Value" name="value" initial={value} />
        {isOwn && <Checkbox label="Use the default of the broker" name="remove" />}
      </Action>
    )
  }
  return (
    <>
      <ConfigTable path={path} action={(config) => isEditable && edit(config)} />
      {isEditable && <Deletion {...shown} />}
    </>
  )
}

function Deletion({ name: topic, id: topicId, partitions }: Topic) {
  const offsets = sum(
    partitions.map((one) =>
      one.highWatermark === null || one.logStart === null ? null : one.highWatermark - one.logStart,
    ),
  )
  const empty = async () => {
    const ends = partitions
      .flatMap((one) => (one.highWatermark === null ? [] : `${one.partition}:${one.highWatermark}`))
      .join()
    const { kept } = await call<Emptied>('POST', topicPath(topic, '/truncation'), { topicId, ends })
    return kept === 0
      ? `All records of ${topic} are deleted.`
      : `The records of ${topic} are deleted, except for ${counted(kept, 'newer offset')}.`
  }
  const remove = async () => {
    await call('DELETE', withQuery(topicPath(topic), { topicId }))
    go(link('topics'))
    return `Topic ${topic} is deleted.`
  }
  const isOnlyCompacted = useCleanupPolicy(topic).data?.includes('delete') === false
  if (useAbout().isReadOnly) return null
  return (
    <Section title="Delete">
      <div class="card actions">
        {!isOnlyCompacted && (
          <Action
            label="Delete all records"
            title={`Delete all records of ${topic}`}
            style="danger"
            isDestructive
            run={empty}
          >
            <p>
              Deletes the {count(offsets)} offsets that the page has shown for good. Newer records, the topic, its
              configuration and the offsets of groups stay.
            </p>
          </Action>
        )}
        <Action label="Delete the topic" title={`Delete ${topic}`} style="danger" isDestructive run={remove}>
          <p>Deletes the topic with all its records for good.</p>
        </Action>
      </div>
      {isOnlyCompacted && <p class="note">To delete all records, first add delete to the cleanup.policy.</p>}
    </Section>
  )
}
