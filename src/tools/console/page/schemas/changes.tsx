// The buttons and dialogs with which the user registers and deletes schemas.
import { useState } from 'preact/hooks'
import type { Registered, SchemaVersion, Subject } from '../../answers.ts'
import { change, go, link, withQuery } from '../address.ts'
import { call, useLoad } from '../api.ts'
import { Action, ActionDialog, DialogButton } from '../parts/action.tsx'
import { Input, Select, type Values } from '../parts/fields.tsx'
import { Show } from '../parts/layout.tsx'

const TYPES = { '': 'Detect from the schema', AVRO: 'Avro', JSON: 'JSON Schema', PROTOBUF: 'Protobuf' }

/**
 * A dialog that registers a schema. If `subject` is given, the schema becomes a new version of that subject. Otherwise
 * the user enters the name of a subject.
 */
export function Register({
  subject,
}: {
  subject?: { readonly name: string; readonly text: string; readonly version: number }
}) {
  const run = async ({ name = subject?.name, schema, type }: Values) => {
    const { version, id, isNew } = await call<Registered>('POST', 'subject', {
      name,
      schema,
      type,
      latest: subject?.version,
    })
    go(link('subject', { name, right: isNew ? undefined : version }))
    return isNew
      ? `Registered version ${version} of ${name}, schema ${id}.`
      : `Nothing has changed: ${name} has this schema as version ${version}.`
  }
  return (
    <Action
      label={subject ? 'New version' : 'Register schema'}
      title={subject ? `Register a new version of ${subject.name}` : 'Register a schema'}
      confirm="Register"
      style="primary"
      isWide
      run={run}
    >
      <div class="row">
        {!subject && <Input label="Subject" name="name" hint="orders-value" required />}
        <Select label="Type" name="type" options={TYPES} />
      </div>
      <Input label="Schema" name="schema" rows={16} initial={subject?.text} required />
    </Action>
  )
}

export const useVersion = (name: string, version: string | number | undefined) =>
  useLoad<SchemaVersion>(version ? withQuery('subject/version', { name, version }) : null, { once: true })

export const Delete = (subject: Subject) => (
  <DialogButton label="Delete…" title={`Delete from ${subject.name}`} style="quiet">
    <DeleteDialog {...subject} />
  </DialogButton>
)

function DeleteDialog({ name, versions }: Subject) {
  const [chosen, choose] = useState(String(versions.at(-1)))
  const isWhole = chosen === 'all' || versions.length === 1
  const loaded = useVersion(name, isWhole ? versions.at(-1) : chosen)
  const run = async () => {
    const target = isWhole ? { versions: versions.join() } : { version: chosen }
    await call('DELETE', withQuery('subject', { name, ...target, schemaId: loaded.data!.id }))
    if (isWhole) go(link('schemas'))
    else change({ left: undefined, right: undefined })
    return isWhole ? `Subject ${name} is deleted.` : `Version ${chosen} of ${name} is deleted.`
  }
  const options = { ...Object.fromEntries(versions.map((each) => [each, `Version ${each}`])), all: 'All versions' }
  return (
    <ActionDialog title={`Delete from ${name}`} confirm="Delete" isDestructive isBlocked={!loaded.data} run={run}>
      <Select label="What to delete" name="version" options={options} initial={chosen} onChange={choose} />
      <Show loaded={loaded}>
        {({ version, id }) => (
          <p>
            {isWhole ? `Deletes the subject, up to version ${version}` : `Deletes version ${version}`} with schema {id}.
            Records that were written with a deleted version can still be decoded. Producers that do not register their
            schemas can fail.
          </p>
        )}
      </Show>
    </ActionDialog>
  )
}
