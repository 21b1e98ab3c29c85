import { useRef, useState } from 'preact/hooks'
import type { ShownRecord, Written } from '../../answers.ts'
import { type ApiError, call, topicPath } from '../api.ts'
import { count, counted } from '../format.ts'
import { ActionDialog, DialogButton, type Steps } from '../parts/action.tsx'
import type { Values } from '../parts/fields.tsx'
import { Notice } from '../parts/layout.tsx'
import { MAY_BE_WRITTEN, writtenText } from './produce.tsx'
import { inLogOrder, placeOf, type TopicRef } from './search.ts'
import { subjectOf, useSubjects } from './subjects.tsx'
import { EACH_HOME, type Targets, TargetTopic, targetOf, UncommittedNotice, useTargets } from './target.tsx'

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
  const writeRest = async (chosen: string, { signal, onProgress }: Steps) => {
    for (const record of ordered.slice(written.length)) {
      if (ordered.length > 1) onProgress(written.length, ordered.length)
      if (signal.aborted) return
      const to = chosen === EACH_HOME ? targets!.homeOf(record) : chosen
      const shown = { topicId: topic.id, toId: targets!.idOf(to), timestamp: String(record.timestamp) }
      // The request is not aborted, since only its answer tells whether the record was written.
      written.push(
        await call<Written>('POST', topicPath(topic.name, '/replay'), { place: placeOf(record), to, ...shown }),
      )
    }
  }
  const run = async (values: Values, steps: Steps) => {
    const chosen = targetOf(values.to)
    const error = await writeRest(chosen, steps).catch((cause: ApiError) => cause)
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
    <ActionDialog title={titleOf(props)} confirm="Replay" doubt={MAY_BE_WRITTEN} isBlocked={!targets} run={run}>
      <p>Writes each record again with the same key, value and headers, and with the current time.</p>
      {targets ? <ReplayFields targets={targets} records={records} /> : <p class="loading">Loading…</p>}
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

function ReplayFields({ targets, records }: Pick<ReplayProps, 'records'> & { targets: Targets }) {
  const { data: subjects = [] } = useSubjects()
  const [chosen, choose] = useState<string | undefined>(undefined)
  const homes = records.map(targets.homeOf)
  const areMixed = new Set(homes).size > 1
  const proposed = homes.includes('') ? '' : areMixed ? EACH_HOME : homes[0]!
  const to = chosen ?? proposed
  const undecoded = records.flatMap(({ value }, at) => {
    const subject = subjectOf(to === EACH_HOME ? homes[at]! : to, 'value')
    return value !== null && value.decoded === null && subjects.includes(subject) ? subject : []
  })
  return (
    <>
      <TargetTopic topic={proposed} topics={targets.topics} onChange={choose} />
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
