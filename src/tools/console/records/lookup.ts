// Finds records by their partition and offset.
import { ErrorCode } from '../../../../protocol/errors.ts'
import { type LazyRecord, lazyRecords, withHeaders } from '../../../../protocol/records/lazy-record.ts'
import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import { HttpError } from '../../../http/routes.ts'
import type { Client } from '../../client/client.ts'
import { ClientError } from '../../client/client-error.ts'
import { type ReadBatch, readBatches } from '../../client/read-batches.ts'
import { type LedPartition, partitionText } from '../../client/topic-partitions.ts'
import type { BatchReader } from './batch-reader.ts'
import { RECORDS_PER_STEP } from './pace.ts'

/**
 * The size limits for a record that the user downloads or produces again. The limits are needed because the console
 * must decode the whole record in memory at once.
 */
const WHOLE_RECORD = { bytes: 16 * 1024 * 1024, headers: 50_000 }

export interface FoundRecord extends ReadBatch {
  readonly partition: number
  readonly record: LazyRecord
}

export const isCommitted = ({ transaction }: ReadBatch): boolean => transaction === null || transaction === 'committed'

/**
 * Yields the records at the given partitions and offsets, in that order. Throws an HttpError with status 404 if a
 * record does not exist.
 */
export async function* recordsAt(
  client: Client,
  reader: BatchReader,
  places: readonly (LedPartition & { readonly offset: number })[],
): AsyncGenerator<FoundRecord> {
  let lastBatch: { partition: number; records: Map<number, FoundRecord> } | undefined
  for (const place of places) {
    const { partition, offset } = place
    if (lastBatch?.partition !== partition || !lastBatch.records.has(offset)) {
      const wanted = new Set(places.flatMap((each) => (each.partition === partition ? each.offset : [])))
      lastBatch = { partition, records: await wantedInBatch(client, reader, place, wanted) }
    }
    const found = lastBatch.records.get(offset)
    if (found === undefined) throw new HttpError(404, `${partitionText(place)} has no record at offset ${offset}.`)
    yield found
  }
}

/** Fetches the batch that contains `place.offset`, and returns the batch's records whose offsets are in `wanted`. */
async function wantedInBatch(
  client: Client,
  reader: BatchReader,
  place: LedPartition & { readonly offset: number },
  wanted: ReadonlySet<number>,
): Promise<Map<number, FoundRecord>> {
  const found = new Map<number, FoundRecord>()
  const [read] = await readBatches(client, place, place.offset, 1).catch((error) => {
    if (error instanceof ClientError && error.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return []
    throw error
  })
  if (read === undefined || read.batch.isControl) return found
  const { batch, transaction } = read
  let count = 0
  for (const record of lazyRecords(batch, await reader.recordBytes(batch))) {
    if (wanted.has(record.offset)) found.set(record.offset, { partition: place.partition, record, transaction, batch })
    if (found.size === wanted.size) break
    if (++count % RECORDS_PER_STEP === 0) await reader.pace.rest()
  }
  return found
}

/**
 * Returns the record with all of its headers decoded. Throws an HttpError with status 413 if the record has too many
 * bytes or headers to be decoded at once.
 */
export function wholeRecord(found: FoundRecord): DecodedRecord {
  checkSize(found)
  return withHeaders(found.record)
}

/** Throws an HttpError with status 413 if a record has too many bytes or headers to be decoded all at once. */
export function checkSize({ partition, record }: FoundRecord): void {
  const { bytes, headers } = WHOLE_RECORD
  if (record.sizeInBytes <= bytes && record.headerCount <= headers) return
  throw new HttpError(
    413,
    `The record at ${partition}:${record.offset} has more than ${bytes} bytes or ${headers} headers, which is the limit ` +
      'of the console. Read it with odradek consume --json.',
  )
}
