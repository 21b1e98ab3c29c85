import { randomBytes } from 'node:crypto'
import { API_KEY } from '../../protocol/api/index.ts'
import { errorName } from '../../protocol/errors.ts'
import { batches } from '../../protocol/records/batch.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import type { Wire } from '../api/harness.ts'
import { expect, mix } from './content.ts'

/**
 * The size of each record's value. It is not a multiple of the memory page size, so that a truncation of the log falls
 * in the middle of a page.
 */
const VALUE_BYTES = 50_000
const NOISE = randomBytes(2 * VALUE_BYTES)
/** The number of distinct record keys. The keys repeat in a cycle, so that compaction has records to remove. */
export const KEYS = 400
/**
 * The position of the magic byte in a record batch. Batches are compared only from here on, because the broker rewrites
 * two of the earlier fields: the base offset and the leader epoch.
 */
const MAGIC_POSITION = 16

let topicsCreated = 0

/**
 * A test topic with one partition. The content of each batch is computed from its offset, so that a reader can verify
 * every byte that it receives.
 */
export class CheckedTopic {
  readonly name: string
  /** The offset that the next batch gets. */
  endOffset = 0
  /**
   * The seed of the batches' content. A test that makes a broker truncate its log changes the seed, so that the new
   * batches differ from the truncated batches at the same offsets.
   */
  salt = ++topicsCreated
  readonly #createdMs = Date.now()

  constructor(kind: string) {
    this.name = `${kind}-${this.salt}`
  }

  /** Appends `count` batches through a connection to the leader. */
  async append(wire: Wire, count: number, acks = 1): Promise<void> {
    for (const end = this.endOffset + count; this.endOffset < end; this.endOffset++) {
      const records = this.#batchAt(this.endOffset, this.salt)
      const topicData = [{ name: this.name, partitionData: [{ index: 0, records }] }]
      const { responses } = await wire.send(API_KEY.PRODUCE, 11, { acks, timeoutMs: 60_000, topicData })
      const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!
      expect(baseOffset === this.endOffset, () => `${this.name}: append at ${baseOffset}: ${errorName(errorCode)}`)
    }
  }

  /**
   * Fetches up to `count` whole batches, and checks that they have the bytes that `append` wrote.
   *
   * @param saltAt returns the seed that generated the batch at an offset. If omitted, the seed is `this.salt`.
   */
  async check(wire: Wire, fetchOffset: number, count: number, saltAt?: (offset: number) => number) {
    // The expected bytes of each batch are generated from `salt`. Read it now, because a test may change `salt` while
    // the Fetch is in flight.
    const { salt } = this
    const maxBytes = count * this.#batchAt(0, salt).length
    const topics = [{ topic: this.name, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: maxBytes }] }]
    const body = { maxWaitMs: 0, minBytes: 1, maxBytes, topics, forgottenTopicsData: [] }
    const { records } = (await wire.send(API_KEY.FETCH, 12, body)).responses[0]!.partitions[0]!
    let nextOffset = fetchOffset
    let checkedBytes = 0
    for (const { baseOffset, bytes } of batches(records!)) {
      const expected = this.#batchAt(baseOffset, saltAt?.(baseOffset) ?? salt)
      const isRight =
        baseOffset >= nextOffset && bytes.subarray(MAGIC_POSITION).equals(expected.subarray(MAGIC_POSITION))
      expect(isRight, () => `${this.name}: the batch at offset ${baseOffset} has wrong bytes`)
      nextOffset = baseOffset + 1
      checkedBytes += bytes.length
    }
    // The response may end with an incomplete batch, because the broker limits the memory that Fetch responses use.
    const rest = records!.subarray(checkedBytes)
    if (rest.length > MAGIC_POSITION) {
      const offset = Number(rest.readBigInt64BE(0))
      const expected = this.#batchAt(offset, saltAt?.(offset) ?? salt).subarray(MAGIC_POSITION, rest.length)
      expect(
        rest.subarray(MAGIC_POSITION).equals(expected),
        () => `${this.name}: wrong bytes after offset ${nextOffset}`,
      )
    }
    return { nextOffset, bytes: records!.length }
  }

  #batchAt(offset: number, salt: number): Buffer {
    const start = mix(salt, offset) % VALUE_BYTES
    const key = Buffer.from(String(offset % KEYS).padStart(3, '0'))
    return buildBatch({
      records: [{ timestamp: this.#createdMs, key, value: NOISE.subarray(start, start + VALUE_BYTES) }],
    })
  }
}
