import { ErrorCode, errorMessage } from '../../../protocol/errors.ts'
import { ACKNOWLEDGE_TYPE, DELIVERY_STATE, type OffsetRange } from '../../../protocol/share/state.ts'
import { type InFlightRecords, type Run, sizeOf } from './in-flight.ts'

/** This file validates the acknowledgements of share consumers. Its error messages are the same as in Apache Kafka. */

export interface AcknowledgementBatch extends OffsetRange {
  /** Either a single ACKNOWLEDGE_TYPE that applies to all offsets, or a type for each offset. */
  readonly acknowledgeTypes: readonly number[]
}

export interface Failure {
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

export const failure = (errorCode: ErrorCode, message = errorMessage(errorCode)): Failure => ({
  errorCode,
  errorMessage: message,
})

const invalidState = (message: string): Failure => failure(ErrorCode.INVALID_RECORD_STATE, message)

/**
 * Returns whether a request's acknowledgement batches are well-formed. They may use the type RENEW only if the request
 * is flagged as a lock renewal (`isRenewal`, KIP-1222).
 */
export function isWellFormed(batches: readonly AcknowledgementBatch[], isRenewal: boolean): boolean {
  const highest = isRenewal ? ACKNOWLEDGE_TYPE.RENEW : ACKNOWLEDGE_TYPE.REJECT
  return batches.every((batch, place) => {
    const types = batch.acknowledgeTypes
    const isInOrder = sizeOf(batch) > 0 && batch.firstOffset >= (batches[place - 1]?.lastOffset ?? -1)
    const hasTypes = types.length === 1 || types.length === sizeOf(batch)
    return isInOrder && hasTypes && types.every((type) => type >= 0 && type <= highest)
  })
}

/**
 * Checks that the member has acquired all the offsets that it acknowledges. Offsets below the share partition's start
 * offset are ignored.
 */
export function checkAcknowledgements(
  records: InFlightRecords,
  memberId: string,
  batches: readonly AcknowledgementBatch[],
  mayRenew: boolean,
): Failure | undefined {
  for (const [place, batch] of batches.entries()) {
    if (batch.lastOffset < records.startOffset) continue
    const problem =
      checkRange(records, batch) ??
      records
        .overlapping(batch)
        .map((run) => checkRun(run, memberId))
        .find(Boolean)
    if (problem) return problem
    if (batch.firstOffset === batches[place - 1]?.lastOffset) return notAcquired(false)
    if (!mayRenew && batch.acknowledgeTypes.includes(ACKNOWLEDGE_TYPE.RENEW)) {
      return invalidState('Renewing acquisition locks is not enabled for the group.')
    }
  }
  return undefined
}

function checkRange({ runs, endOffset }: InFlightRecords, batch: OffsetRange): Failure | undefined {
  if (runs.length === 0)
    return invalidState('Batch record not found. The request batch offsets are not found in the cache.')
  if (batch.lastOffset < endOffset) return undefined
  const which = batch.firstOffset >= endOffset ? 'first' : 'last'
  return failure(
    ErrorCode.INVALID_REQUEST,
    `Batch record not found. The ${which} offset in request is past acquired records.`,
  )
}

function checkRun(run: Run, memberId: string): Failure | undefined {
  const isWhole = sizeOf(run) === sizeOf(run.delivery)
  if (run.deliveryState !== DELIVERY_STATE.ACQUIRED || run.pending !== undefined) return notAcquired(isWhole)
  if (run.owner === memberId) return undefined
  return invalidState(`Member is not the owner of ${isWhole ? 'batch record' : 'offset'}`)
}

const notAcquired = (isWhole: boolean): Failure =>
  invalidState(
    isWhole
      ? 'The batch cannot be acknowledged. The batch is not in the acquired state.'
      : 'The offset cannot be acknowledged. The offset is not acquired.',
  )

/** Splits acknowledgement batches into offset ranges in which all offsets have the same acknowledge type. */
export function byType(batches: readonly AcknowledgementBatch[]): (OffsetRange & { readonly type: number })[] {
  const ranges = []
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    let from = 0
    for (let place = 1; place < types.length; place++) {
      if (types[place] === types[from]) continue
      ranges.push({ firstOffset: firstOffset + from, lastOffset: firstOffset + place - 1, type: types[from]! })
      from = place
    }
    ranges.push({ firstOffset: firstOffset + from, lastOffset, type: types[from]! })
  }
  return ranges
}
