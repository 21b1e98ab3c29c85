import { API_KEY } from '../../protocol/api/index.ts'
import { errorName } from '../../protocol/errors.ts'
import { batches } from '../../protocol/records/batch.ts'
import { readRecords } from '../../protocol/records/record.ts'
import type { Peer } from '../../src/net/peer.ts'
import { expect, isRecord, numberOf, recordOf } from './content.ts'
import type { SoakPartition } from './producer.ts'

const FETCH_VERSION = 12
const LATEST = -1
const EARLIEST = -2

export async function offsetAt(peer: Peer, { topic, index, name }: SoakPartition, timestamp: number): Promise<number> {
  const { topics } = await peer.send(API_KEY.LIST_OFFSETS, {
    replicaId: -1,
    isolationLevel: 0,
    topics: [{ name: topic, partitions: [{ partitionIndex: index, timestamp: BigInt(timestamp) }] }],
  })
  const { errorCode, offset } = topics[0]!.partitions[0]!
  expect(errorCode === 0, () => `${name}: ListOffsets for ${timestamp} failed with ${errorName(errorCode)}`)
  return offset
}

/**
 * Checks a partition's log against what the producer sent, starting at the batch with the base offset `from`. Each
 * acknowledged batch must be there exactly once, unchanged, in order and at its acknowledged offset. Unacknowledged
 * batches may or may not be there. Nothing else is allowed.
 * Returns the log end offset and the serial number of the last record.
 */
export async function verifyFrom(
  peer: Peer,
  partition: SoakPartition,
  from: number,
  lastNumber: number,
  firstTimestamp: number,
): Promise<{ end: number; lastNumber: number }> {
  const { name, salt, idempotent, sent, acknowledged } = partition
  const start = await offsetAt(peer, partition, EARLIEST)
  expect(start === 0, () => `${name}: the log starts at ${start} instead of 0`)
  const end = await offsetAt(peer, partition, LATEST)
  expect(
    end >= partition.acknowledgedEnd,
    () => `${name}: the log ends at ${end}, but offset ${partition.acknowledgedEnd - 1} was acknowledged`,
  )
  const found = new Map<number, number>()
  let last = lastNumber
  let position = from
  while (position < end) {
    const data = await fetch(peer, partition, position)
    const before = position
    for (const batch of batches(data)) {
      if (batch.nextOffset <= position) continue
      expect(
        batch.baseOffset === position,
        () => `${name}: expected a batch at offset ${position}, found one at ${batch.baseOffset}`,
      )
      expect(batch.verifyCrc(), () => `${name}: the batch at offset ${position} has a wrong CRC`)
      let first = -1
      for (const record of readRecords(batch)) {
        const number = numberOf(record)
        const expected = idempotent || first >= 0 ? last + 1 : undefined
        expect(
          expected === undefined ? number > last : number === expected,
          () => `${name}: offset ${record.offset} has record ${number} instead of ${expected ?? `one after ${last}`}`,
        )
        expect(
          isRecord(record, recordOf(salt, number, firstTimestamp)),
          () => `${name}: record ${number} at offset ${record.offset} differs from the one sent`,
        )
        if (first < 0) first = number
        last = number
      }
      expect(
        sent.get(first) === batch.recordCount,
        () =>
          `${name}: the batch at offset ${position} has ${batch.recordCount} records, sent were ${sent.get(first) ?? 'none'}`,
      )
      found.set(first, position)
      position = batch.nextOffset
    }
    expect(
      position > before,
      () => `${name}: Fetch returns nothing at offset ${before}, although the log ends at ${end}`,
    )
  }
  expect(position === end, () => `${name}: the last batch ends at ${position}, but the log at ${end}`)
  for (const [first, offset] of acknowledged) {
    if (offset < from) continue
    expect(
      found.get(first) === offset,
      () => `${name}: record ${first} was acknowledged at offset ${offset}, but found at ${found.get(first) ?? 'none'}`,
    )
  }
  return { end, lastNumber: last }
}

async function fetch(peer: Peer, { topic, index, name }: SoakPartition, fetchOffset: number): Promise<Buffer> {
  const partitions = [{ partition: index, fetchOffset, partitionMaxBytes: 1 << 20 }]
  const body = {
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 1 << 20,
    topics: [{ topic, partitions }],
    forgottenTopicsData: [],
  }
  const { responses } = await peer.send(API_KEY.FETCH, body, { version: FETCH_VERSION })
  const answer = responses[0]!.partitions[0]!
  expect(answer.errorCode === 0, () => `${name}: Fetch at ${fetchOffset} failed with ${errorName(answer.errorCode)}`)
  return answer.records ?? Buffer.alloc(0)
}
