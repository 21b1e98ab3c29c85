import { useState } from 'preact/hooks'
import type { ShownRecord, Written } from '../../answers.ts'
import { withQuery } from '../address.ts'
import { type ApiError, call, topicPath, useLoad } from '../api.ts'
import { count, counted } from '../format.ts'
import { Action } from '../parts/action.tsx'
import type { Values } from '../parts/fields.tsx'
import { Notice } from '../parts/layout.tsx'
import { writtenText } from './produce.tsx'
import { inLogOrder, placeOf } from './search.ts'
import { subjectOf, useSubjects } from './subjects.tsx'
import { TargetTopic, targetOf, UncommittedNotice, useOrigin } from './target.tsx'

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

/** A button and a dialog that produce the given records again, one after the other, in the order of their offsets. */
export function Replay({ topic, records, label, style = '', onWritten }: ReplayProps) {
  const [doneCount, setDoneCount] = useState<number | undefined>(undefined)
  const run = async (values: Values) => {
    const to = targetOf(values.to)
    const ordered = inLogOrder(records)
    const written: Written[] = []
    try {
      for (const record of ordered) {
        setDoneCount(written.length)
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
    return written.length === 1 ? writtenText(written[0]!) : `Written to ${to}: ${counted(written.length, 'record')}.`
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
      <ReplayFields topic={topic} records={records} />
      {doneCount !== undefined && records.length > 1 && (
        <progress aria-label="Replay" value={doneCount} max={records.length} />
      )}
    </Action>
  )
}

function ReplayFields({ topic, records }: Pick<ReplayProps, 'topic' | 'records'>) {
  // The form suggests replaying dead letters to their original topic, which is named in a record header. `records` has
  // no headers, so load the first record in full.
  const [first] = useState(records[0]!)
  const whole = useLoad<ShownRecord>(withQuery(topicPath(topic, '/record'), { place: placeOf(first) }), { once: true })
  const origin = useOrigin(topic, whole.data ?? (whole.error && first))
  const { data: subjects = [] } = useSubjects()
  const [chosen, choose] = useState<string | undefined>(undefined)
  if (origin === undefined) return <p class="loading">Loading…</p>
  const subject = subjectOf(chosen ?? origin.topic, 'value')
  const undecoded = records.filter(({ value }) => value !== null && value.decoded === null).length
  return (
    <>
      <TargetTopic {...origin} onChange={choose} />
      <UncommittedNotice records={records} />
      {undecoded > 0 && subjects.includes(subject) && (
        <Notice>
          That topic has the subject {subject}, but the console could not decode {counted(undecoded, 'value')} with a
          schema. Consumers may fail at such a value.
        </Notice>
      )}
    </>
  )
}
