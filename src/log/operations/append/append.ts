import type { BatchView } from '../../../../protocol/records/batch.ts'
import { parseMarker } from '../../../../protocol/records/control.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import type { LogState } from '../../state/log-state.ts'
import { firstOffset } from '../../state/producers/producer-entry.ts'
import type { AppendOrigin, ProducerState } from '../../state/producers/producer-state.ts'
import type { Verification } from '../../state/producers/verifications.ts'
import type { LeaderEpochs } from '../../state/side-files/leader-epochs.ts'
import { findForgotten } from './forgotten-batch.ts'
import type { CheckRunner } from './validator.ts'

export interface LeaderAppend extends ProducerChecks {
  leaderEpoch: number
  /** The wall-clock time of the append. */
  nowMs: number
  /** Version of the Produce request, if the batch comes from a client. */
  version?: number | undefined
  runCheck?: CheckRunner | undefined
}

/** The inputs, besides the batch itself, that are needed to check a batch's producer id, epoch and sequence numbers. */
export interface ProducerChecks {
  origin: Exclude<AppendOrigin, 'replication'>
  /** For a transaction marker: its transaction version (KIP-1228). Default: 0. */
  transactionVersion?: number | undefined
  /**
   * The token from `startVerification`, which proves that the coordinator has verified the transaction. The first batch
   * of a transaction needs a valid token. Pass null if there is no token, or omit the field to turn the check off.
   */
  verification?: Verification | null | undefined
}

export interface AppendInfo {
  /** The offset of the first appended record, or -1 if an old producer sent an empty message set. */
  firstOffset: number
  lastOffset: number
  /**
   * The append time to report to the producer. It is the broker's time if the topic uses LogAppendTime, the timestamp
   * of the original batch if this batch is a duplicate, and -1 otherwise.
   */
  logAppendTimeMs: number
  logStartOffset: number
  /** True if the batch is a duplicate of one that is already in the log. In that case nothing was appended. */
  duplicate: boolean
  sizeBytes: number
}

export const appended = (
  logStartOffset: number,
  firstOffset: number,
  lastOffset: number,
  { logAppendTimeMs = -1, duplicate = false, sizeBytes = 0 }: Partial<AppendInfo> = {},
): AppendInfo => ({ firstOffset, lastOffset, logAppendTimeMs, logStartOffset, duplicate, sizeBytes })

/** Records in `epochs` where each leader epoch in these batches begins. Returns the total size of the batches. */
export function noteEpochs(epochs: LeaderEpochs, batches: readonly BatchView[]): number {
  let bytes = 0
  for (const batch of batches) {
    bytes += batch.sizeInBytes
    if (batch.magic < 2) epochs.clear()
    // If this epoch is lower than the latest cached one, `assign` drops the higher epochs to keep the cache in order.
    else if (batch.partitionLeaderEpoch >= 0) epochs.assign(batch.partitionLeaderEpoch, batch.baseOffset)
  }
  return bytes
}

/**
 * Validates the producer ids, epochs and sequence numbers of batches before they are appended. If a client resends a
 * batch that is already in the log, returns the result of the original append; otherwise returns undefined.
 */
export function checkProducers(
  log: LogState,
  batches: readonly BatchView[],
  { origin, verification, transactionVersion = 0 }: ProducerChecks,
): AppendInfo | undefined {
  const { producers, logStartOffset } = log
  for (const batch of batches) {
    if (!batch.hasProducerId) continue
    if (origin === 'client') {
      const known = producers.findDuplicate(batch) ?? findForgotten(log, batch)
      if (known !== undefined) {
        const more = { duplicate: true, logAppendTimeMs: known.timestamp }
        return appended(logStartOffset, firstOffset(known), known.lastOffset, more)
      }
    }
    producers.check(batch, origin)
    if (verification !== undefined) producers.checkVerified(batch, verification ?? undefined)
    if (batch.isControl) checkMarker(producers, batch, transactionVersion)
  }
  return undefined
}

function checkMarker(producers: ProducerState, batch: BatchView, transactionVersion: number): void {
  const marker = parseMarker(readRecords(batch).next().value!)
  if (marker !== null) producers.checkMarker(batch, marker.coordinatorEpoch, transactionVersion)
}
