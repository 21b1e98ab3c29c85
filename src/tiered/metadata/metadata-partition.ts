import { API_KEY } from '../../../protocol/api/index.ts'
import { DecodeError } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { decodeSegmentRecord, encodeSegmentRecord, type SegmentRecord } from '../../../protocol/tiered/index.ts'
import { NO_LEADER } from '../../metadata/image.ts'
import { problemOfTopicName, REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import { check, unavailable } from '../failures.ts'
import { REQUEST_MS, type TieringPorts } from '../ports.ts'
import type { StoredPartition } from '../store/segment-store.ts'
import { Catalog } from './catalog.ts'

const keyOf = ({ topic, topicId, partition }: StoredPartition): string => `${topic}:${topicId}:${partition}`

/** This broker's copy of one partition of `__remote_log_metadata`, which it reads from the leader when asked to. */
export class MetadataPartition {
  readonly topicId: string
  readonly #ports: TieringPorts
  readonly #index: number
  readonly #name: string
  readonly #catalogs = new Map<string, Catalog>()
  #position: { fetchOffset: number; lastFetchedEpoch: number } | undefined
  /** False until the copy has caught up once. A part of the records would list segments that are long deleted. */
  #isLoaded = false
  #last: Promise<unknown> = Promise.resolve()
  #next: Promise<void> | undefined

  constructor(ports: TieringPorts, topicId: string, index: number) {
    this.#ports = ports
    this.topicId = topicId
    this.#index = index
    this.#name = `${REMOTE_METADATA_TOPIC}-${index}`
  }

  catalogs(): Catalog[] {
    return this.#isLoaded ? [...this.#catalogs.values()] : []
  }

  catalog(partition: StoredPartition): Catalog | undefined {
    return this.#isLoaded ? this.#catalogOf(partition) : undefined
  }

  forget({ partition }: Catalog): void {
    this.#catalogs.delete(keyOf(partition))
  }

  #catalogOf(partition: StoredPartition): Catalog {
    const key = keyOf(partition)
    if (!this.#catalogs.has(key)) this.#catalogs.set(key, new Catalog(partition))
    return this.#catalogs.get(key)!
  }

  /** Replays all records that were committed before this call. Callers that arrive during a read share the next. */
  refresh(): Promise<void> {
    if (this.#next !== undefined) return this.#next
    this.#next = this.#last.then(() => {
      this.#next = undefined
      return this.#catchUp()
    })
    this.#last = Promise.allSettled([this.#next])
    return this.#next
  }

  /** Resolves when the records are committed and replayed. They may be committed although it rejects. */
  async append(added: readonly SegmentRecord[]): Promise<void> {
    const { cluster, environment } = this.#ports
    const timestamp = Math.floor(environment.clock.wallMs())
    const records = buildBatch({
      records: added.map((one) => ({ timestamp, key: null, value: encodeSegmentRecord(one) })),
    })
    const topicData = [
      { name: REMOTE_METADATA_TOPIC, topicId: this.topicId, partitionData: [{ index: this.#index, records }] },
    ]
    const request = { transactionalId: null, acks: -1, timeoutMs: REQUEST_MS / 2, topicData }
    const { responses } = await cluster.send(this.#leader.broker, API_KEY.PRODUCE, request)
    check(responses[0]!.partitionResponses[0]!.errorCode, this.#name)
    await this.refresh()
  }

  get #leader() {
    const partition = this.#ports.cluster.image().topics.byId.get(this.topicId)?.partitions.get(this.#index)
    if (partition === undefined || partition.leader === NO_LEADER) throw unavailable(`${this.#name} has no leader`)
    return {
      broker: partition.leader,
      topic: REMOTE_METADATA_TOPIC,
      partition: this.#index,
      leaderEpoch: partition.leaderEpoch,
    }
  }

  async #catchUp(): Promise<void> {
    // Unlike Fetch, ListOffsets fails while the high watermark of a new leader is behind.
    const end = await this.#listOffset('latest')
    this.#position ??= { fetchOffset: end && (await this.#listOffset('earliest')), lastFetchedEpoch: -1 }
    if (this.#position.fetchOffset > end) await this.#fetch()
    while (this.#position.fetchOffset < end) await this.#fetch()
    this.#isLoaded = true
  }

  async #listOffset(which: 'earliest' | 'latest'): Promise<number> {
    const { errorCode, offset } = await this.#ports.cluster.listOffset(this.#leader, which)
    check(errorCode, this.#name)
    return offset
  }

  async #fetch(): Promise<void> {
    const from = this.#position!
    const answer = await this.#ports.cluster.fetch(this.#leader, this.topicId, from)
    if (answer === undefined) {
      this.#isLoaded = false
      this.#position = undefined
      this.#catalogs.clear()
      throw unavailable(`${this.#name} has lost records; reading it anew`)
    }
    check(answer.errorCode, this.#name)
    for (const batch of batches(answer.records)) {
      batch.ensureValid()
      if (!batch.isControl) for (const { value } of readRecords(batch)) this.#replay(value ?? Buffer.alloc(0))
      this.#position = { fetchOffset: batch.nextOffset, lastFetchedEpoch: batch.partitionLeaderEpoch }
    }
    if (this.#position === from) throw unavailable(`the leader of ${this.#name} sends no records`)
  }

  #replay(value: Buffer): void {
    try {
      const record = decodeSegmentRecord(value)
      const { name: topic, id: topicId, partition } = record.remoteLogSegmentId.topicIdPartition
      // The name becomes a path in the store.
      if (problemOfTopicName(topic) !== undefined) throw new DecodeError('the topic name is not valid')
      this.#catalogOf({ topic, topicId, partition }).replay(record)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      this.#ports.logger.warn('skipped a record that describes no segment', { partition: this.#name })
    }
  }
}
