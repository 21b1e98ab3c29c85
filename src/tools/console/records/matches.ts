import type { LedPartition } from '../../client/topic-partitions.ts'
import { toRecordJson } from '../../records/record-json.ts'
import type { Matches } from '../answers.ts'
import type { Call } from '../endpoint.ts'
import { isCommitted, wholeRecord } from './lookup.ts'
import type { Sink } from './partition-scan.ts'
import { pour, type Scope } from './search.ts'

/** An answer ends with the line that exceeds this length, so a download of any size needs little memory. */
const MAX_LENGTH = 1024 * 1024

/** Counts the next matches of a search. With `hasLines`, it also returns the committed ones whole. */
export async function nextMatches(
  call: Call,
  partitions: readonly LedPartition[],
  wanted: Scope,
  hasLines: boolean,
): Promise<Matches> {
  const taken = { count: 0, uncommitted: 0, lines: '' }
  const sink: Sink = {
    add(found) {
      taken.count++
      if (!isCommitted(found)) taken.uncommitted++
      else if (hasLines)
        taken.lines += `${JSON.stringify(toRecordJson(call.topic, found.partition, wholeRecord(found)))}\n`
    },
    get isFull() {
      return taken.lines.length > MAX_LENGTH
    },
  }
  const { step } = await pour(call, partitions, wanted, sink, { needsAll: true })
  return { ...step, ...taken }
}
