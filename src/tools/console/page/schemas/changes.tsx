// The buttons and dialogs with which the user registers and deletes schemas.
import type { Registered, Subject } from '../../answers.ts'
import { change, go, link, withQuery } from '../address.ts'
import { call } from '../api.ts'
import { Action } from '../parts/action.tsx'
import { Input, Select, type Values } from '../parts/fields.tsx'

const TYPES = { '': 'Detect from the schema', AVRO: 'Avro', JSON: 'JSON Schema', PROTOBUF: 'Protobuf' }

/**
 * A dialog that registers a schema. If `subject` is given, the schema becomes a new version of that subject. Otherwise
 * the user enters the name of a subject.
 */
export function Register({ subject }: { subject?: { readonly name: string; readonly text: string } }) {
  const run = async ({ name = subject?.name, schema, type }: Values) => {
    const { version, id, isNew } = await call<Registered>('POST', 'subject', { name, schema, type })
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

export function Delete({ name, versions }: Subject) {
  const run = async ({ version }: Values) => {
    const isWhole = version === 'all' || versions.length === 1
    await call('DELETE', withQuery('subject', { name, version: isWhole ? undefined : version }))
    if (isWhole) go(link('schemas'))
    else change({ left: undefined, right: undefined })
    return isWhole ? `Subject ${name} is deleted.` : `Version ${version} of ${name} is deleted.`
  }
  const options = { ...Object.fromEntries(versions.map((each) => [each, `Version ${each}`])), all: 'All versions' }
  return (
    <Action label="Delete…" title={`Delete from ${name}`} confirm="Delete" style="quiet" isDestructive run={run}>
      <Select label="What to delete" name="version" options={options} initial={versions.at(-1)} />
      <p>
        Records that were written with a deleted version can still be decoded. Producers that do not register their
        schemas can fail.
      </p>
    </Action>
  )
}
