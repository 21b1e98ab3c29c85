import { decodeProducerSnapshot } from '../../../../protocol/checkpoint/producer-snapshot.ts'
import { DecodeError } from '../../../../protocol/errors.ts'
import { isUnreadable } from '../../../base/disk.ts'
import type { LogState } from '../log-state.ts'

/** Returns the producer snapshot at `offset`, if there is one. A damaged one is removed. */
export function intactSnapshot(
  { producers: { snapshots }, environment }: LogState,
  offset: number,
): Buffer | undefined {
  if (snapshots.latest(offset) !== offset) return undefined
  try {
    const bytes = snapshots.read(offset)
    decodeProducerSnapshot(bytes)
    return bytes
  } catch (error) {
    if (!(error instanceof DecodeError || isUnreadable(error))) throw error
    snapshots.removeUnreadable(offset, error, environment.logger)
    return undefined
  }
}
