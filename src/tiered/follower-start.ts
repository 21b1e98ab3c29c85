import { API_KEY } from '../../protocol/api/index.ts'
import { decodeLeaderEpochCheckpoint } from '../../protocol/checkpoint/leader-epoch-checkpoint.ts'
import { DecodeError } from '../../protocol/errors.ts'
import { ObjectStoreError } from '../base/object-store.ts'
import type { Log } from '../log/log.ts'
import type { RemoteHistory } from '../log/operations/remote/remote-part.ts'
import type { TieringContext } from './context.ts'
import { check, unavailable } from './failures.ts'
import type { Catalog, RemoteSegment } from './metadata/catalog.ts'
import { piecesFrom } from './metadata/lineage.ts'
import { loadSnapshot } from './scrub/verify.ts'
import { damaged } from './verified-batches.ts'

const TIMESTAMP_OF_START = { log: -2n, local: -4n }
/** How many segments are tried if the store has lost or damaged their indexes. */
const MAX_ATTEMPTS = 3

export interface Leadership {
  readonly leader: number
  readonly leaderEpoch: number
}

export async function startOfLeader(
  { cluster, brokerId: replicaId }: TieringContext,
  { topic, partition }: Log,
  { leader, leaderEpoch }: Leadership,
  which: keyof typeof TIMESTAMP_OF_START,
): Promise<number> {
  const partitions = [
    { partitionIndex: partition, currentLeaderEpoch: leaderEpoch, timestamp: TIMESTAMP_OF_START[which] },
  ]
  const request = { replicaId, isolationLevel: 0, topics: [{ name: topic, partitions }] }
  const answer = (await cluster.send(leader, API_KEY.LIST_OFFSETS, request)).topics[0]!.partitions[0]!
  check(answer.errorCode, `${topic}-${partition}`)
  return answer.offset
}

/** Finds an uploaded segment of the leader's log, behind which the leader has all records on its disk. */
export class FollowerStart {
  readonly #context: TieringContext
  readonly #log: Log
  readonly #led: Leadership

  constructor(context: TieringContext, log: Log, { leader, leaderEpoch }: Leadership) {
    this.#context = context
    this.#log = log
    this.#led = { leader, leaderEpoch }
  }

  async find(): Promise<RemoteHistory> {
    const { metadata, config } = this.#context
    const log = this.#log
    const localStart = await startOfLeader(this.#context, log, this.#led, 'local')
    const catalog = await metadata.current(log)
    const logStartOffset = await startOfLeader(this.#context, log, this.#led, 'log')
    if (logStartOffset >= localStart)
      return { logStartOffset, offset: logStartOffset, epochs: [], producerSnapshot: undefined }
    const candidates = catalog.finished.filter(({ endOffset }) => endOffset + 1 >= localStart)
    if (config['follower.fetch.last.tiered.offset.enable'] && log.sizeBytes === 0) candidates.reverse()
    const failures: ObjectStoreError[] = []
    for (const segment of candidates) {
      if (!(await this.#isOfLeader(segment))) continue
      try {
        const history = { ...(await this.#stateAfter(segment)), logStartOffset }
        ensureComplete(catalog, segment, history, localStart)
        return history
      } catch (error) {
        if (!(error instanceof ObjectStoreError) || error.isPassing) throw error
        if (failures.push(error) === MAX_ATTEMPTS) break
      }
    }
    throw failures[0] ?? unavailable(`no segment in tiered storage reaches the leader's local start at ${localStart}`)
  }

  async #isOfLeader({ topic, partition, leaderEpochs, endOffset }: RemoteSegment): Promise<boolean> {
    const { cluster, brokerId: replicaId } = this.#context
    const leaderEpoch = leaderEpochs.at(-1)?.epoch ?? -1
    const topics = [{ topic, partitions: [{ partition, currentLeaderEpoch: this.#led.leaderEpoch, leaderEpoch }] }]
    const response = await cluster.send(this.#led.leader, API_KEY.OFFSET_FOR_LEADER_EPOCH, { replicaId, topics })
    const answer = response.topics[0]!.partitions[0]!
    check(answer.errorCode, `${topic}-${partition}`)
    return answer.leaderEpoch === leaderEpoch && answer.endOffset > endOffset
  }

  async #stateAfter(segment: RemoteSegment): Promise<Omit<RemoteHistory, 'logStartOffset'>> {
    const { store } = this.#context
    const [checkpoint, producerSnapshot] = await Promise.all([
      store.index(segment, 'leaderEpoch'),
      loadSnapshot(this.#context, segment),
    ])
    try {
      const epochs = decodeLeaderEpochCheckpoint(checkpoint!.toString())
      const ascend = epochs.every(
        ({ epoch, startOffset }, i) =>
          epoch > (epochs[i - 1]?.epoch ?? -1) && startOffset >= (epochs[i - 1]?.startOffset ?? 0),
      )
      if (!ascend) throw new DecodeError('the leader epochs are out of order')
      return { offset: segment.endOffset + 1, epochs, producerSnapshot }
    } catch (error) {
      throw error instanceof DecodeError
        ? damaged(segment, `has a damaged index in ${store.name}: ${error.message}`)
        : error
    }
  }
}

/**
 * The stored leader epochs have no checksum. They must lead to a segment for each offset, except where the leader has
 * neither a segment nor the records.
 */
function ensureComplete(catalog: Catalog, segment: RemoteSegment, history: RemoteHistory, localStart: number): void {
  let offset = Math.max(history.logStartOffset, history.epochs[0]?.startOffset ?? 0)
  for (const { start, end } of piecesFrom(catalog, history.epochs, offset)) {
    if (start > offset && (start > localStart || !catalog.holding(offset).next().done)) break
    offset = end
    if (offset >= history.offset) return
  }
  throw damaged(segment, `has leader epochs that fit no segment at offset ${offset}`)
}
