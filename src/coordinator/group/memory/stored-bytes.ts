import { type Timeline, TimelineMap } from '../../runtime/timeline.ts'
import type { GroupRecord, OffsetRecord } from '../records.ts'
import type { BytesByGroup } from './bytes-by-group.ts'
import { bytesOfRecord } from './estimates.ts'

type RecordOfGroup = Exclude<GroupRecord, OffsetRecord>

/**
 * Estimates the memory used by the groups in one partition of `__consumer_offsets`. The estimate is based on the latest
 * record of each key, and leaves out committed offsets.
 */
export class StoredBytes {
  readonly #byKey: TimelineMap<string, number>
  readonly #bytes: BytesByGroup

  constructor(timeline: Timeline, bytes: BytesByGroup) {
    this.#byKey = new TimelineMap(timeline)
    this.#bytes = bytes
  }

  replay(record: RecordOfGroup): void {
    const key = keyOf(record)
    const bytes = bytesOfRecord(record)
    this.#bytes.add(record.groupId, bytes - (this.#byKey.get(key) ?? 0))
    if (bytes > 0) this.#byKey.set(key, bytes)
    else this.#byKey.delete(key)
  }

  /** Returns by how many bytes the estimated memory would change if these records were applied. */
  growthOf(records: readonly RecordOfGroup[]): number {
    const latest = new Map(records.map((record) => [keyOf(record), record]))
    let bytes = 0
    for (const [key, record] of latest) {
      // A member must be able to give up partitions even at the memory limit, so updates to its current assignment do
      // not count against the limit. The member's partitions were already counted as part of the target assignment.
      if ('part' in record && record.part === 'member assignment') continue
      bytes += bytesOfRecord(record) - (this.#byKey.get(key) ?? 0)
    }
    return bytes
  }
}

function keyOf(record: RecordOfGroup): string {
  const rest = 'memberId' in record ? record.memberId : 'regex' in record ? record.regex : ''
  return JSON.stringify([record.type, 'part' in record ? record.part : '', record.groupId, rest])
}
