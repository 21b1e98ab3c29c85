import { useEffect, useRef, useState } from 'preact/hooks'
import type { Sample, ShownRecord, Written } from '../../answers.ts'
import { withQuery } from '../address.ts'
import { call, type Loaded, topicPath, useLoad } from '../api.ts'
import { counted } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { Checkbox, Input, Select, type Values } from '../parts/fields.tsx'
import { indentedText } from '../parts/json.ts'
import { Notice, Show } from '../parts/layout.tsx'
import {
  type Draft,
  type DraftPart,
  draftOf,
  emptyDraft,
  FORMATS,
  filledIn,
  formatOf,
  isComplete,
  type Part,
  recordOf,
  subjectIn,
} from './draft.ts'
import { subjectOf, useSubjects } from './subjects.tsx'
import { TargetTopic, targetOf, UncommittedNotice, useOrigin } from './target.tsx'

/**
 * The most recent content of the produce dialog for each topic. It is kept only in memory, and not in the browser's
 * storage, since records may be confidential.
 */
const lastDrafts = new Map<string, Draft>()

export const writtenText = ({ topic, partition, offset }: Written): string =>
  `Written to ${topic}, partition ${partition}, offset ${offset}.`

/** Holds the field values with which the produce dialog was opened. */
type Initial = { current: Draft | undefined }

async function produce(topic: string, initial: Initial, values: Values): Promise<string> {
  if (initial.current === undefined || values.valueFormat === undefined)
    throw new Error('Nothing was written, since the fields are not loaded.')
  const draft = filledIn(initial.current, values)
  const record = recordOf(draft, initial.current, values.tombstone !== undefined)
  return writtenText(await call<Written>('POST', topicPath(topic, '/records'), { record, acks: draft.acks }))
}

export function Produce({ topic, onDone }: { topic: string; onDone(): void }) {
  const initial: Initial = useRef(undefined)
  // The form cannot be shown until the schema registry's subjects are loaded. Poll them in the background, so that the
  // dialog opens without a delay.
  const subjects = useSubjects({ once: false })
  const run = async (values: Values) => {
    if (values.valueFormat) lastDrafts.set(topic, filledIn(initial.current!, values))
    const written = await produce(topic, initial, values)
    onDone()
    return written
  }
  const begin = (names: readonly string[]) => lastDrafts.get(topic) ?? emptyDraft(topic, names)
  return (
    <Action label="Produce" title={`Produce a record to ${topic}`} style="primary" isWide run={run}>
      <RecordFields topic={topic} loaded={subjects} begin={begin} initial={initial} />
    </Action>
  )
}

interface EditProps {
  readonly topic: string
  readonly place: string
  onDone(): void
}

export function EditAndProduce({ topic, place, onDone }: EditProps) {
  const initial: Initial = useRef(undefined)
  const run = async (values: Values) => {
    const written = await produce(targetOf(values.to), initial, values)
    onDone()
    return written
  }
  return (
    <Action label="Edit and produce" title="Produce a changed copy of this record" confirm="Produce" isWide run={run}>
      <EditFields topic={topic} place={place} initial={initial} />
    </Action>
  )
}

function EditFields({ topic, place, initial }: { topic: string; place: string; initial: Initial }) {
  const loaded = useLoad<ShownRecord>(withQuery(topicPath(topic, '/record'), { place, view: 'all' }), { once: true })
  const origin = useOrigin(topic, loaded.data)
  const subjects = useSubjects()
  const [chosen, choose] = useState<string | undefined>(undefined)
  return (
    <Show loaded={loaded}>
      {(record) => {
        if (!isComplete(record))
          return <Notice>This record is too large to edit here. Download it, and use odradek produce --json.</Notice>
        if (origin === undefined) return <p class="loading">Loading…</p>
        const begin = (names: readonly string[]) => draftOf(record, origin.topic, names)
        return (
          <>
            <TargetTopic {...origin} onChange={choose} />
            <UncommittedNotice records={[record]} />
            <RecordFields topic={chosen ?? origin.topic} loaded={subjects} begin={begin} initial={initial} />
          </>
        )
      }}
    </Show>
  )
}

interface RecordFieldsProps {
  readonly topic: string
  readonly loaded: Loaded<string[]>
  readonly initial: Initial
  begin(subjects: readonly string[]): Draft
}

function RecordFields({ topic, loaded: { data, error }, begin, initial }: RecordFieldsProps) {
  const subjects = data ?? (error && [])
  const first = useRef<Draft | undefined>(undefined)
  if (subjects === undefined) return <p class="loading">Loading…</p>
  first.current ??= begin(subjects)
  initial.current = first.current
  const draft = first.current
  return (
    <>
      {error && <Notice>The console cannot tell whether this topic has a schema. {error.message}</Notice>}
      <PartFields part="key" topic={topic} subjects={subjects} {...draft.key} />
      <PartFields part="value" topic={topic} subjects={subjects} {...draft.value} />
      <Input label="Headers" name="headers" rows={2} hint="name=value, one on each line" initial={draft.headers} />
      {draft.keptHeaders.length > 0 && (
        <Checkbox
          label={`Leave out ${counted(draft.keptHeaders.length, 'header')} that cannot be edited as a line of text`}
          name="dropHeaders"
        />
      )}
      <div class="row">
        <Input label="Partition" name="partition" type="number" min={0} hint="by the key" initial={draft.partition} />
        <Select label="Acks" name="acks" options={['all', 'leader']} initial={draft.acks} />
      </div>
      <Checkbox label="Tombstone: the value is null" name="tombstone" />
    </>
  )
}

interface PartFieldsProps extends DraftPart {
  readonly part: Part
  readonly topic: string
  readonly subjects: readonly string[]
}

/**
 * Shows the input fields for the text and the format of a key or value. If the user chooses a schema registry subject
 * as the format and has not typed anything yet, the text field is filled with an example.
 */
function PartFields({ part, topic, subjects, ...first }: PartFieldsProps) {
  const [format, setFormat] = useState(first.format)
  const [example, setExample] = useState<string | undefined>(undefined)
  const isTyped = useRef(first.text !== '' || first.original !== undefined)
  const subject = subjectIn(format)
  const sample = useLoad<Sample>(subject ? withQuery('subject/sample', { name: subject }) : null, { once: true })
  useEffect(() => {
    if (!isTyped.current) setExample(sample.data && indentedText(sample.data.json))
  }, [sample.data])
  const name = part === 'key' ? 'Key' : 'Value'
  const own = subjectOf(topic, part)
  const listed = new Set([...subjects.filter((each) => each === own), ...(subject ? [subject] : []), ...subjects])
  const options = {
    ...FORMATS,
    ...Object.fromEntries([...listed].map((each) => [formatOf(each), `Schema of ${each}`])),
  }
  const text = example ?? first.text
  const rows = part === 'value' ? 8 : Math.min(4, text.split('\n').length)
  return (
    <div class="part">
      <Input
        key={example}
        label={name}
        name={part}
        {...(rows > 1 && { rows })}
        hint={part === 'key' || first.original === null ? 'null' : ''}
        initial={text}
        onChange={(typed) => {
          isTyped.current = typed !== ''
        }}
      />
      <Select label={`${name} format`} name={`${part}Format`} options={options} initial={format} onChange={setFormat} />
      {format === 'text' && subjects.includes(own) && (
        <Notice>
          This topic has the subject {own}. Consumers that use its schema cannot decode a {part} that is plain text.
        </Notice>
      )}
    </div>
  )
}
