import { partitionKey } from '../../client/topic-partitions.ts'
import type { DumpedGroup } from '../manifest.ts'
import type { PartitionCopy } from './partition-copy.ts'

/**
 * Returns the groups as the dump stores them, and warns of each group whose offset lies outside the copied records.
 *
 * A read_uncommitted consumer may have committed an offset behind an open transaction, where the copy ends. After a
 * load that offset would be out of range, and the group could read the whole partition again. So it is lowered to the
 * end of the copy, unless the user has chosen that end with `--until`.
 */
export function fitGroups(
  groups: readonly DumpedGroup[],
  copies: readonly PartitionCopy[],
  hasUntil: boolean,
  warn: (text: string) => void,
  skipped: ReadonlySet<string> = new Set(),
): DumpedGroup[] {
  const byKey = new Map(copies.map((copy) => [partitionKey(copy), copy]))
  return groups.map((group) => {
    const warned = new Set<string>()
    const offsets = group.offsets.flatMap((position) => {
      const copy = byKey.get(partitionKey(position))
      // An earlier topic of the same name may have had more partitions.
      if (copy === undefined) return []
      const { start, end } = copy
      if ((position.offset >= start || skipped.has(position.topic)) && position.offset <= end) return position
      const isLowered = position.offset > end && !hasUntil
      const outcome = isLowered ? 'continue at that end' : 'follow their auto.offset.reset'
      if (!warned.has(outcome))
        warn(
          `group ${group.groupId} is at offset ${position.offset} of ${partitionKey(position)}, but the dump reaches ` +
            `from ${start} to ${end}: after a load, its consumers ${outcome}`,
        )
      warned.add(outcome)
      return isLowered ? { ...position, offset: end } : position
    })
    return { ...group, offsets }
  })
}
