import { useRef, useState } from 'preact/hooks'
import type { ShownRecord, Written } from '../../answers.ts'
import { type ApiError, call, topicPath } from '../api.ts'
import { count, counted } from '../format.ts'
import { Action } from '../parts/action.tsx'
import type { Values } from '../parts/fields.tsx'
import { Notice } from '../parts/layout.tsx'
import { writtenText } from './produce.tsx'
import { inLogOrder, placeOf } from './search.ts'
import { subjectOf, useSubjects } from './subjects.tsx'
import { EACH_HOME, TargetTopic, targetOf, UncommittedNotice, useTargets } from './target.tsx'

interface ReplayProps {
  readonly topic: string
  readonly records: readonly ShownRecord[]
  readonly label: string
  readonly style?: string
  /**
   * Called when the replay ends, with the records that were produced successfully. It is called even if the replay
   * fails midway, so that a second attempt can skip the records that were already produced.
   */
  onWritten(records: readonly ShownRecord[], isComplete: boolean): void
}

type HomeOf = { current: (record: ShownRecord) => string }

/** Returns a text such as "3 to orders, 2 to payments". */
function countsText(topics: readonly string[], word: string): string {
  const counts = new Map<string, number>()
  for (const topic of topics) counts.set(topic, (counts.get(topic) ?? 0) + 1)
  return Array.from(counts, ([topic, total]) => `${count(total)} ${word} ${topic || 'an unknown topic'}`).join(', ')
}

/** A button and a dialog that produce the given records again, one after the other, in the order of their offsets. */
export function Replay({ topic, records, label, style = '', onWritten }: ReplayProps) {
  const [doneCount, setDoneCount] = useState<number | undefined>(undefined)
  const homeOf: HomeOf = useRef(() => '')
  const run = async (values: Values) => {
    const chosen = targetOf(values.to)
    const ordered = inLogOrder(records)
    const written: Written[] = []
    try {
      for (const record of ordered) {
        setDoneCount(written.length)
        const to = chosen === EACH_HOME ? homeOf.current(record) : chosen
        written.push(await call<Written>('POST', topicPath(topic, '/replay'), { place: placeOf(record), to }))
      }
    } catch (error) {
      if (ordered.length === 1) throw error
      const { partition, offset } = ordered[written.length]!
      const doubt = (error as ApiError).isOutage ? ' That record may have been written.' : ''
      throw new Error(
        `${count(written.length)} of ${count(ordered.length)} records were written, and the others stay selected. ` +
          `The replay stopped at offset ${offset} of partition ${partition}: ${(error as Error).message}${doubt}`,
      )
    } finally {
      setDoneCount(undefined)
      onWritten(ordered.slice(0, written.length), written.length === ordered.length)
    }
    if (written.length === 1) return writtenText(written[0]!)
    if (chosen !== EACH_HOME) return `Written to ${chosen}: ${counted(written.length, 'record')}.`
    const topics = written.map((one) => one.topic)
    return `Written: ${countsText(topics, 'to')}.`
  }
  return (
    <Action
      label={label}
      title={`Replay ${counted(records.length, 'record')}`}
      confirm="Replay"
      style={style}
      run={run}
    >
      <p>Writes each record again with the same key, value and headers, and with the current time.</p>
      <ReplayFields topic={topic} records={records} homeOf={homeOf} />
      {doneCount !== undefined && records.length > 1 && (
        <progress aria-label="Replay" value={doneCount} max={records.length} />
      )}
    </Action>
  )
}

function ReplayFields({ topic, records, homeOf }: Pick<ReplayProps, 'topic' | 'records'> & { homeOf: HomeOf }) {
  const targets = useTargets(topic)
  const { data: subjects = [] } = useSubjects()
  // After a failure `records` has only those that are left, and the choice must stay.
  const proposed = useRef<string | undefined>(undefined)
  const [chosen, choose] = useState<string | undefined>(undefined)
  if (targets === undefined) return <p class="loading">Loading…</p>
  homeOf.current = targets.homeOf
  const homes = records.map(targets.homeOf)
  const areMixed = new Set(homes).size > 1
  proposed.current ??= homes.includes('') ? '' : areMixed ? EACH_HOME : homes[0]!
  const to = chosen ?? proposed.current
  const undecoded = records.flatMap(({ value }, at) => {
    const subject = subjectOf(to === EACH_HOME ? homes[at]! : to, 'value')
    return value !== null && value.decoded === null && subjects.includes(subject) ? subject : []
  })
  return (
    <>
      <TargetTopic topic={proposed.current} topics={targets.topics} onChange={choose} />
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
