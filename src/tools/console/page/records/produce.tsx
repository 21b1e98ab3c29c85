import { useRef, useState } from 'preact/hooks'
import type { Proposals, ShownRecord, Written } from '../../answers.ts'
import { withQuery } from '../address.ts'
import { call, type Loaded, topicPath, useAbout, useLoad } from '../api.ts'
import { counted } from '../format.ts'
import { Action } from '../parts/action.tsx'
import { Checkbox, Input, Select, type Values } from '../parts/fields.tsx'
import { Notice, Show } from '../parts/layout.tsx'
import { type Draft, type DraftPart, draftOf, emptyDraft, filledIn, isComplete, keepsBytes, recordOf } from './draft.ts'
import { PartFields } from './part-fields.tsx'
import { useSubjects } from './subjects.tsx'
import { TargetTopic, targetOf, UncommittedNotice, useTargets } from './target.tsx'
import { useViewFormats } from './view-formats.tsx'

/**
 * The most recent content of the produce dialog for each topic. It is kept only in memory, and not in the browser's
 * storage, since records may be confidential.
 */
const lastDrafts = new Map<string, Draft>()

/** Each load of the proposed formats reads the newest records of the topic. */
const PROPOSALS_MS = 10_000

export const writtenText = ({ topic, partition, offset }: Written): string =>
  `Written to ${topic}, partition ${partition}, offset ${offset}.`

/** Holds the field values with which the produce dialog was opened. */
type Initial = { current: Draft | undefined }

type Begin = (subjects: readonly string[], proposals: Proposals | undefined) => Draft

async function produce(topic: string, initial: Initial, values: Values): Promise<string> {
  if (initial.current === undefined || values.valueFormat === undefined)
    throw new Error('Nothing was written, since the fields are not loaded.')
  const draft = filledIn(initial.current, values)
  const record = recordOf(draft, initial.current, values.tombstone !== undefined)
  const body = { record, acks: draft.acks, mayDrop: values.mayDrop !== undefined }
  return writtenText(await call<Written>('POST', topicPath(topic, '/records'), body))
}

export function Produce({ topic, onDone }: { topic: string; onDone(): void }) {
  const initial: Initial = useRef(undefined)
  // The form cannot be shown until the subjects and the formats are loaded. Poll them in the background, so that the
  // dialog opens without a delay.
  const subjects = useSubjects({ once: false })
  const formats = useLoad<Proposals>(useAbout().isReadOnly ? null : topicPath(topic, '/formats'), {
    leastMs: PROPOSALS_MS,
  })
  const run = async (values: Values) => {
    if (values.valueFormat) lastDrafts.set(topic, filledIn(initial.current!, values))
    const written = await produce(topic, initial, values)
    onDone()
    return written
  }
  const begin: Begin = (_, proposals) => lastDrafts.get(topic) ?? emptyDraft(proposals)
  return (
    <Action label="Produce" title={`Produce a record to ${topic}`} style="primary" isWide run={run}>
      <RecordFields topic={topic} loaded={subjects} formats={formats} begin={begin} initial={initial} />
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
  const query = { place, view: 'all', ...useViewFormats() }
  const loaded = useLoad<ShownRecord>(withQuery(topicPath(topic, '/record'), query), { once: true })
  const targets = useTargets(topic)
  const subjects = useSubjects()
  const [chosen, choose] = useState<string | undefined>(undefined)
  const home = loaded.data && targets?.homeOf(loaded.data)
  const to = chosen ?? home
  const formats = useLoad<Proposals>(to ? topicPath(to, '/formats') : null, { once: true })
  return (
    <Show loaded={loaded}>
      {(record) => {
        if (!isComplete(record))
          return <Notice>This record is too large to edit here. Download it, and use odradek produce --json.</Notice>
        if (!targets || home === undefined || to === undefined) return <p class="loading">Loading…</p>
        return (
          <>
            <TargetTopic topic={home} topics={targets.topics} onChange={choose} />
            <UncommittedNotice records={[record]} />
            <RecordFields
              topic={to}
              loaded={subjects}
              formats={formats}
              begin={(names, proposals) => draftOf(record, { source: topic, target: home, subjects: names, proposals })}
              initial={initial}
              keyPartition={targets.partitionOf(record, to)}
            />
          </>
        )
      }}
    </Show>
  )
}

interface RecordFieldsProps {
  readonly topic: string
  readonly loaded: Loaded<string[]>
  readonly formats: Loaded<Proposals>
  readonly initial: Initial
  /** The partition of the original key in `topic`, if it is known. */
  readonly keyPartition?: number | undefined
  readonly begin: Begin
}

function RecordFields({ topic, loaded, formats, begin, initial, keyPartition }: RecordFieldsProps) {
  const subjects = loaded.data ?? (loaded.error && [])
  const error = loaded.error ?? (formats.data ? undefined : formats.error)
  const first = useRef<Draft | undefined>(undefined)
  const [key, setKey] = useState<DraftPart | undefined>(undefined)
  const [typedPartition, setTypedPartition] = useState<string | undefined>(undefined)
  const isWaiting = first.current === undefined && topic !== '' && !formats.data && !formats.error
  if (subjects === undefined || isWaiting) return <p class="loading">Loading…</p>
  first.current ??= begin(subjects, formats.data)
  initial.current = first.current
  const draft = first.current
  const kept = keepsBytes(key ?? draft.key, draft.key) ? keyPartition : undefined
  return (
    <>
      {error && <Notice>The console cannot tell whether this topic has a schema. {error.message}</Notice>}
      <PartFields
        part="key"
        topic={topic}
        subjects={subjects}
        proposal={formats.data?.key}
        first={draft.key}
        onChange={setKey}
      />
      <PartFields part="value" topic={topic} subjects={subjects} proposal={formats.data?.value} first={draft.value} />
      {[draft.key, draft.value].some(({ original }) => original?.decoded?.hidesData) && (
        <>
          <Notice>
            This record has data that its schema does not show. The copy keeps it, or says what it would drop.
          </Notice>
          <Checkbox label="Allow the edit to drop data" name="mayDrop" />
        </>
      )}
      <Input label="Headers" name="headers" rows={2} hint="name=value, one on each line" initial={draft.headers} />
      {draft.keptHeaders.length > 0 && (
        <Checkbox
          label={`Leave out ${counted(draft.keptHeaders.length, 'header')} that cannot be edited as a line of text`}
          name="dropHeaders"
        />
      )}
      <div class="row">
        <Input
          key={kept}
          label="Partition"
          name="partition"
          type="number"
          min={0}
          hint="by the key"
          initial={typedPartition ?? kept ?? draft.partition}
          onChange={setTypedPartition}
        />
        <Select label="Acks" name="acks" options={['all', 'leader']} initial={draft.acks} />
      </div>
      <Checkbox label="Tombstone: the value is null" name="tombstone" />
    </>
  )
}
