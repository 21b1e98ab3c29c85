// Names the offsets that a restore cannot bring back.
import type { Offsets } from '../../../protocol/offsets.ts'
import { offsetRange } from '../../base/words.ts'
import { storedLog } from '../metadata/lineage.ts'
import type { Addition } from './additions.ts'
import type { Damage } from './damage.ts'
import { outside, type PartitionInDump } from './dumped-records.ts'
import type { FoundPartition } from './survey.ts'

export interface Losses {
  /** The offsets below the restored end that neither the store nor the dump has. */
  readonly lost: Offsets[]
  /** The store has lost or damaged something. Such a loss must be accepted. */
  readonly problems: string[]
  /** What had never reached the store, and what follows from a loss. */
  readonly notes: string[]
}

export function lossesOf(
  found: FoundPartition,
  dumped: PartitionInDump | undefined,
  additions: readonly Addition[],
  damage: readonly Damage[],
): Losses {
  const { catalog, flaws, flawOfEnd, end } = found
  const name = `${catalog.partition.topic}-${catalog.partition.partition}`
  const losses: Losses = { lost: [], problems: [], notes: [] }
  const where = dumped ? ' in the store and the dump' : ' in the store'
  const gaps = found.gaps.map((gap) => ({
    lost: outside(gap, dumped),
    reason: flaws.findLast(({ startOffset }) => startOffset <= gap.start)?.reason,
  }))
  for (const { lost: ranges, reason } of [...gaps, ...damage]) {
    for (const lost of ranges) {
      losses.lost.push(lost)
      losses.problems.push(
        `${name} lacks the ${offsetRange(lost.start, lost.end)}${reason ? `, since ${reason}` : where}`,
      )
    }
  }
  if (dumped !== undefined && dumped.start > end) {
    losses.lost.push({ start: end, end: dumped.start })
    losses[dumped.followsUploads ? 'problems' : 'notes'].push(
      `${name} lacks the ${offsetRange(end, dumped.start)}${where}`,
    )
  }
  for (const { start, open } of additions)
    for (const { producerId, currentTxnFirstOffset: first } of open.filter(({ isInDoubt }) => isInDoubt))
      losses.notes.push(
        `${name} may have lost the marker of producer ${producerId}, so its records in the ${offsetRange(first, start)} count as aborted`,
      )
  // An upload begins only when the one before it is complete, and its manifest comes last.
  const lastStart = storedLog(catalog)?.last.startOffset ?? -1
  const later = flaws.filter(({ startOffset }) => startOffset > lastStart)
  // A segment that begins below the log start and has lost objects is being deleted.
  const unexplained = later.find(
    ({ startOffset, hasManifest, isWhole }) =>
      startOffset > end || (hasManifest && (isWhole || startOffset >= found.start)),
  )
  const lacks = `${name} lacks its offsets from ${Math.max(end, dumped?.end ?? 0)} on`
  if (unexplained !== undefined) losses.problems.push(`${lacks}, since ${unexplained.reason}`)
  else if (later.length > 0) losses.notes.push(`${lacks}, whose upload was not complete: ${later.at(-1)!.reason}`)
  if (flawOfEnd !== undefined) losses.problems.push(`${name} does not know its open transactions, since ${flawOfEnd}`)
  return losses
}
