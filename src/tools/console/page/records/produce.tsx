import type { ComponentChildren } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { Placement, Proposals, ShownRecord, Written } from '../../answers.ts'
import { withQuery } from '../address.ts'
import { call, type Loaded, topicPath, useLoad } from '../api.ts'
import { counted } from '../format.ts'
import { ActionDialog, DialogButton } from '../parts/action.tsx'
import { Checkbox, Input, numberOf, Select, type Values } from '../parts/fields.tsx'
import { Notice, Show } from '../parts/layout.tsx'
import {
  type Draft,
  type DraftPart,
  draftOf,
  emptyDraft,
  fieldsOf,
  filledIn,
  isComplete,
  keepsBytes,
  recordOf,
} from './draft.ts'
import { PartFields } from './part-fields.tsx'
import { PlacementNote, useKeyPlacement } from './placement.tsx'
import type { TopicRef } from './search.ts'
import { useSubjects } from './subjects.tsx'
import { TargetTopic, targetOf, UncommittedNotice, useTargets } from './target.tsx'
import { useViewFormats } from './view-formats.tsx'

/**
 * The most recent content of the produce dialog for each topic. It is kept only in memory, and not in the browser's
 * storage, since records may be confidential.
 */
const lastDrafts = new Map<string, Draft>()

export const writtenText = ({ topic, partition, offset }: Written): string =>
  `Written to ${topic}, partition ${partition}, offset ${offset}.`

export const MAY_BE_WRITTEN = 'The record may have been written.'

interface ProduceProps {
  readonly topic: TopicRef
  onDone(): void
}

export const Produce = (props: ProduceProps) => (
  <DialogButton label="Produce" title={`Produce a record to ${props.topic.name}`} style="primary">
    <ProduceDialog {...props} />
  </DialogButton>
)

const ProduceDialog = ({ topic, onDone }: ProduceProps) => (
  <RecordDialog
    title={`Produce a record to ${topic.name}`}
    to={topic}
    subjects={useSubjects()}
    formats={useLoad<Proposals>(topicPath(topic.name, '/formats'), { once: true })}
    begin={(_, proposals) => lastDrafts.get(topic.name) ?? emptyDraft(proposals)}
    // A partition was chosen for one key, and would not fit the next.
    onSubmit={(draft) => lastDrafts.set(topic.name, { ...draft, partition: undefined })}
    onDone={onDone}
  />
)

interface EditProps extends ProduceProps {
  readonly place: string
}

const EDIT = 'Produce a changed copy of this record'

export const EditAndProduce = (props: EditProps) => (
  <DialogButton label="Edit and produce" title={EDIT}>
    <EditDialog {...props} />
  </DialogButton>
)

function EditDialog({ topic, place, onDone }: EditProps) {
  const query = { place, topicId: topic.id, view: 'all', ...useViewFormats() }
  const loaded = useLoad<ShownRecord>(withQuery(topicPath(topic.name, '/record'), query), { once: true })
  const targets = useTargets(topic.name)
  const [chosen, choose] = useState<string | undefined>(undefined)
  const record = loaded.data && isComplete(loaded.data) ? loaded.data : undefined
  const home = record && targets?.homeOf(record)
  const to = chosen ?? home ?? ''
  const formats = useLoad<Proposals>(to ? topicPath(to, '/formats') : null, { once: true })
  const way = { source: topic.name, target: home ?? '' }
  return (
    <RecordDialog
      title={EDIT}
      to={{ name: to, id: targets?.idOf(to) }}
      subjects={useSubjects()}
      formats={formats}
      begin={record && targets && ((subjects, proposals) => draftOf(record, { ...way, subjects, proposals }))}
      keyPartition={record && targets?.partitionOf(record, to)}
      onDone={onDone}
    >
      <Show loaded={loaded}>
        {() => {
          if (!record)
            return <Notice>This record is too large to edit here. Download it, and use odradek produce --json.</Notice>
          if (!targets) return <p class="loading">Loading…</p>
          return (
            <>
              <TargetTopic topic={way.target} topics={targets.topics} onChange={choose} />
              <UncommittedNotice records={[record]} />
            </>
          )
        }}
      </Show>
    </RecordDialog>
  )
}

interface RecordDialogProps {
  readonly title: string
  /** The name is empty until the user has chosen a topic. */
  readonly to: { readonly name: string; readonly id: string | undefined }
  readonly subjects: Loaded<string[]>
  readonly formats: Loaded<Proposals>
  /** Returns the first content of the fields. Without it, the dialog has only its children. */
  readonly begin: ((subjects: readonly string[], proposals: Proposals | undefined) => Draft) | undefined
  /** The partition of the original key in `to`, if it is known. */
  readonly keyPartition?: number | undefined
  readonly children?: ComponentChildren
  onSubmit?(draft: Draft): void
  onDone(): void
}

function RecordDialog(props: RecordDialogProps) {
  const { title, to, formats, begin, children } = props
  const subjects = props.subjects.data ?? (props.subjects.error && [])
  const first = useRef<Draft | undefined>(undefined)
  const isWaiting = to.name !== '' && !formats.data && !formats.error
  if (subjects && !isWaiting) first.current ??= begin?.(subjects, formats.data)
  const initial = first.current
  const [key, setKey] = useState<DraftPart | undefined>(undefined)
  const [isTombstone, setTombstone] = useState(false)
  const placements = useKeyPlacement(to.name, initial && fieldsOf('key', key ?? initial.key, initial))
  const run = async (values: Values) => {
    const draft = filledIn(initial!, values)
    props.onSubmit?.(draft)
    const record = recordOf(draft, initial!, values.tombstone !== undefined)
    const body = { record, acks: draft.acks, mayDrop: values.mayDrop !== undefined, topicId: to.id }
    const written = await call<Written>('POST', topicPath(targetOf(to.name || undefined), '/records'), body)
    props.onDone()
    return writtenText(written)
  }
  return (
    <ActionDialog
      title={title}
      confirm="Produce"
      isWide
      isBlocked={!initial || (isTombstone && placements === undefined)}
      doubt={MAY_BE_WRITTEN}
      run={run}
      onInput={({ tombstone }) => setTombstone(tombstone !== undefined)}
    >
      {children}
      {initial ? (
        <RecordFields
          topic={to.name}
          draft={initial}
          subjects={subjects ?? []}
          formats={formats}
          error={props.subjects.error ?? (formats.data ? undefined : formats.error)}
          kept={keepsBytes(key ?? initial.key, initial.key) ? props.keyPartition : undefined}
          placements={placements}
          setKey={setKey}
        />
      ) : (
        begin && <Waiting loads={[formats, props.subjects]} />
      )}
    </ActionDialog>
  )
}

const Waiting = ({ loads }: { loads: readonly Loaded<unknown>[] }) =>
  loads.some(({ isLate }) => isLate) ? (
    <Notice>The schema registry or the broker is slow to tell the schema of this topic. The form waits for it.</Notice>
  ) : (
    <p class="loading">Loading…</p>
  )

interface RecordFieldsProps extends Pick<RecordDialogProps, 'formats'> {
  readonly topic: string
  readonly draft: Draft
  readonly subjects: readonly string[]
  readonly error: Error | undefined
  /** The partition that a copy keeps, since its key is unchanged. */
  readonly kept: number | undefined
  readonly placements: readonly Placement[] | undefined
  setKey(key: DraftPart): void
}

function RecordFields({ topic, draft, subjects, formats, error, kept, placements, setKey }: RecordFieldsProps) {
  const [typedPartition, setTypedPartition] = useState<string | undefined>(undefined)
  const partition = String(typedPartition ?? kept ?? '')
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
          label="Partition"
          name="partition"
          type="number"
          min={0}
          hint="by the key"
          text={partition}
          onChange={setTypedPartition}
        />
        <Select label="Acks" name="acks" options={['all', 'leader']} initial={draft.acks} />
      </div>
      <Checkbox label="Tombstone: the value is null" name="tombstone" />
      <PlacementNote
        placements={placements}
        chosen={[numberOf(partition)]}
        onChoose={([one]) => setTypedPartition(String(one))}
      />
    </>
  )
}
