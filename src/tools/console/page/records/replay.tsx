import { useRef, useState } from 'preact/hooks'
import type { ShownRecord, Written } from '../../answers.ts'
import { type ApiError, call, topicPath } from '../api.ts'
import { count, counted } from '../format.ts'
import { ActionDialog, DialogButton, type Steps } from '../parts/action.tsx'
import type { Values } from '../parts/fields.tsx'
import { Notice } from '../parts/layout.tsx'
import { type Chosen, PlacementNote, usePlacements } from './placement.tsx'
import { MAY_BE_WRITTEN, writtenText } from './produce.tsx'
import { inLogOrder, placeOf, type TopicRef } from './search.ts'
import { subjectOf, useSubjects } from './subjects.tsx'
import { EACH_HOME, TargetTopic, targetOf, UncommittedNotice, useTargets } from './target.tsx'

interface ReplayProps {
  readonly topic: TopicRef
  readonly records: readonly ShownRecord[]
  readonly label: string
  readonly style?: string
  /**
   * Called when the replay ends, with the records that were produced successfully. It is called even if the replay
   * fails midway, so that a second attempt can skip the records that were already produced.
   */
  onWritten(records: readonly ShownRecord[], isComplete: boolean): void
}

/** Returns a text such as "3 to orders, 2 to payments". */
function countsText(topics: readonly string[], word: string): string {
  const counts = new Map<string, number>()
  for (const topic of topics) counts.set(topic, (counts.get(topic) ?? 0) + 1)
  return Array.from(counts, ([topic, total]) => `${count(total)} ${word} ${topic || 'an unknown topic'}`).join(', ')
}

const titleOf = ({ topic, records }: ReplayProps): string =>
  `Replay ${counted(records.length, 'record')} of ${topic.name}`

/** A button and a dialog that produce the given records again, one after the other, in the order of their offsets. */
export const Replay = (props: ReplayProps) => (
  <DialogButton label={props.label} title={titleOf(props)} style={props.style}>
    <ReplayDialog {...props} />
  </DialogButton>
)

function ReplayDialog(props: ReplayProps) {
  const { topic, records, onWritten } = props
  const targets = useTargets(topic.name)
  // A second attempt continues behind the records that the first has written.
  const written = useRef<Written[]>([]).current
  const ordered = inLogOrder(records)
  const [choice, setChoice] = useState<{ to?: string; partitions: Chosen }>({ partitions: [] })
  const homes = ordered.map((record) => targets?.homeOf(record) ?? '')
  const proposed = homes.includes('') ? '' : new Set(homes).size > 1 ? EACH_HOME : homes[0]!
  const target = choice.to ?? proposed
  const topicOf = (record: ShownRecord) => (target === EACH_HOME ? targets!.homeOf(record) : target)
  const byTopic = [...Map.groupBy(target === '' ? [] : ordered, topicOf)]
  const placements = usePlacements(
    byTopic.map(([to, some]) => [
      topicPath(topic.name, '/replay-placements'),
      { places: some.map(placeOf).join(), to, topicId: topic.id },
    ]),
  )
  const placed = byTopic.flatMap(([, some]) => some)
  const writeRest = async ({ signal, onProgress }: Steps) => {
    for (const record of ordered.slice(written.length)) {
      if (ordered.length > 1) onProgress(written.length, ordered.length)
      if (signal.aborted) return
      const [to, partition] = [topicOf(record), choice.partitions[placed.indexOf(record)]]
      const shown = { topicId: topic.id, toId: targets!.idOf(to), timestamp: String(record.timestamp) }
      // The request is not aborted, since only its answer tells whether the record was written.
      written.push(
        await call<Written>('POST', topicPath(topic.name, '/replay'), {
          place: placeOf(record),
          to,
          partition,
          ...shown,
        }),
      )
    }
  }
  const run = async (values: Values, steps: Steps) => {
    targetOf(values.to)
    const error = await writeRest(steps).catch((cause: ApiError) => cause)
    const next = ordered[written.length]
    onWritten(ordered.slice(0, written.length), next === undefined)
    if (next === undefined) return resultOf(written)
    if (error && ordered.length === 1) throw error
    const reason = error
      ? `The replay stopped at offset ${next.offset} of partition ${next.partition}: ${error.message}${error.isInDoubt ? ' That record may have been written.' : ''}`
      : 'The replay is cancelled.'
    throw new Error(
      `${count(written.length)} of ${count(ordered.length)} records were written, and the others stay selected. ${reason}`,
    )
  }
  return (
    <ActionDialog
      title={titleOf(props)}
      confirm="Replay"
      doubt={MAY_BE_WRITTEN}
      isBlocked={!targets || placements === undefined}
      run={run}
    >
      <p>Writes each record again with the same key, value and headers, and with the current time.</p>
      {targets ? (
        <>
          <TargetTopic topic={proposed} topics={targets.topics} onChange={(to) => setChoice({ to, partitions: [] })} />
          <ReplayNotes records={ordered} homes={homes} to={target} />
          <PlacementNote
            placements={placements}
            chosen={choice.partitions}
            onChoose={(partitions) => setChoice({ ...choice, partitions })}
          />
        </>
      ) : (
        <p class="loading">Loading…</p>
      )}
    </ActionDialog>
  )
}

function resultOf(written: readonly Written[]): string {
  if (written.length === 1) return writtenText(written[0]!)
  const topics = written.map((one) => one.topic)
  return new Set(topics).size === 1
    ? `Written to ${topics[0]}: ${counted(written.length, 'record')}.`
    : `Written: ${countsText(topics, 'to')}.`
}

function ReplayNotes({ records, homes, to }: Pick<ReplayProps, 'records'> & { homes: readonly string[]; to: string }) {
  const { data: subjects = [] } = useSubjects()
  const areMixed = new Set(homes).size > 1
  const undecoded = records.flatMap(({ value }, at) => {
    const subject = subjectOf(to === EACH_HOME ? homes[at]! : to, 'value')
    return value !== null && value.decoded === null && subjects.includes(subject) ? subject : []
  })
  return (
    <>
      {to === EACH_HOME && <p>{countsText(homes, 'to')}.</p>}
      {to !== EACH_HOME && areMixed && (
        <Notice>These records come from different topics: {countsText(homes, 'from')}.</Notice>
      )}
      <UncommittedNotice records={records} />
      {undecoded.length > 0 && (
        <Notice>
          That topic has the subject {[...new Set(undecoded)].join(' or ')}, but the console could not decode{' '}
          {counted(undecoded.length, 'value')} with a schema. Consumers may fail at such a value.
        </Notice>
      )}
    </>
  )
}
