import { API_KEY } from '../../../../protocol/api/index.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import {
  coordinatorKey,
  idOf,
  NO_STATE,
  type ShareKey,
  type ShareStates,
  type StateRequests,
  type StateResult,
  stateResult,
} from '../../../../protocol/share/state.ts'
import { SHARE_STATE_TOPIC } from '../../../api/internal-topics.ts'
import { groupByTopic } from '../../../api/topics.ts'
import type { ShareCoordinator } from '../../../coordinator/share/share-coordinator.ts'
import { combineBatches } from '../../../coordinator/share/state-batches.ts'
import { type MetadataImage, NO_LEADER } from '../../../metadata/image.ts'
import type { BrokerClient } from '../broker-client.ts'
import type { Retries } from './retries.ts'

type Name = keyof StateRequests

const API_KEYS = {
  initialize: API_KEY.INITIALIZE_SHARE_GROUP_STATE,
  read: API_KEY.READ_SHARE_GROUP_STATE,
  write: API_KEY.WRITE_SHARE_GROUP_STATE,
  delete: API_KEY.DELETE_SHARE_GROUP_STATE,
  summarize: API_KEY.READ_SHARE_GROUP_STATE_SUMMARY,
} as const

/**
 * The request timeout. It is twice the default of share.coordinator.write.timeout.ms, which limits how long a
 * coordinator takes to answer.
 */
const TIMEOUT_MS = 10_000
/**
 * The maximum number of requests in flight to one broker. Further operations are queued, and later sent in one request
 * per share group.
 */
const MAX_IN_FLIGHT = 4
const MAX_PARTITIONS_IN_REQUEST = 500
/**
 * Queued writes for the same share partition are merged into one, up to this many state batches. This keeps the merged
 * write small enough for a single `__share_group_state` record.
 */
const MAX_MERGED_BATCHES = 5000

const NOT_READY: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
])
const UNAVAILABLE = stateResult(ErrorCode.COORDINATOR_NOT_AVAILABLE)
/** The result of a request that got no response. Such a request may still reach the coordinator later. */
const NO_RESPONSE = stateResult(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'The share coordinator did not respond.')

interface Waiting {
  readonly name: Name
  readonly key: ShareKey
  readonly request: object
  readonly resolve: (result: StateResult) => void
}

export interface ShareStateClientOptions {
  readonly nodeId: number
  readonly client: BrokerClient
  /** The coordinator on this broker. */
  readonly local: ShareCoordinator
  readonly retries: Retries
  image(): MetadataImage
  /** Creates `__share_group_state`. */
  createTopic(): Promise<unknown>
}

/**
 * Sends requests for the state of share partitions to the share coordinators. A request is retried if its coordinator
 * is moving to another broker.
 */
export class ShareStateClient implements ShareStates {
  readonly initialize = this.#caller('initialize')
  readonly read = this.#caller('read')
  readonly write = this.#caller('write')
  readonly delete = this.#caller('delete')
  readonly summarize = this.#caller('summarize')
  readonly #options: ShareStateClientOptions
  readonly #brokers = new Map<number, { waiting: Waiting[]; inFlight: number }>()
  #creating: Promise<unknown> | undefined

  constructor(options: ShareStateClientOptions) {
    this.#options = options
  }

  #caller<N extends Name>(name: N) {
    return (key: ShareKey, request: StateRequests[N]): Promise<StateResult> =>
      this.#options.retries.run(
        () => this.#attempt(name, key, request),
        (result) => this.#isWorthRetrying(name, key, result),
      )
  }

  #isWorthRetrying(name: Name, { topicId }: ShareKey, result: StateResult): boolean {
    // Do not retry 'initialize' or 'delete' after a missing response. The first request might still arrive after the
    // retry, and erase the progress that the share group has made since.
    if (result === NO_RESPONSE) return name !== 'initialize' && name !== 'delete'
    if (result.errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return NOT_READY.has(result.errorCode)
    // The coordinator has answered UNKNOWN_TOPIC_OR_PARTITION. If this broker knows the topic, the coordinator's
    // metadata may just be lagging, so retry.
    return this.#options.image().topics.byId.has(topicId)
  }

  async #attempt<N extends Name>(name: N, key: ShareKey, request: StateRequests[N]): Promise<StateResult> {
    const { nodeId, local, image, createTopic } = this.#options
    if (!image().topics.byName.has(SHARE_STATE_TOPIC)) {
      if (name === 'summarize') return NO_STATE
      this.#creating ??= createTopic().finally(() => {
        this.#creating = undefined
      })
      await this.#creating
    }
    const partition = local.partitionFor(coordinatorKey(key))
    const leader = image().topics.byName.get(SHARE_STATE_TOPIC)?.partitions.get(partition)?.leader ?? NO_LEADER
    if (leader === NO_LEADER) return UNAVAILABLE
    if (leader === nodeId) return local.handle(name, key, request)
    const broker = this.#brokers.getOrInsertComputed(leader, () => ({ waiting: [], inFlight: 0 }))
    return new Promise((resolve) => {
      broker.waiting.push({ name, key, request, resolve })
      if (broker.inFlight < MAX_IN_FLIGHT) void this.#sendAll(leader, broker)
    })
  }

  async #sendAll(brokerId: number, broker: { waiting: Waiting[]; inFlight: number }): Promise<void> {
    broker.inFlight++
    while (broker.waiting.length > 0) {
      const [batch, rest] = nextBatch(broker.waiting)
      broker.waiting = rest
      const results = await this.#send(brokerId, batch).catch(() => undefined)
      for (const { key, resolve } of batch) resolve(results?.get(idOf(key)) ?? NO_RESPONSE)
      // If the request got no response, fail all operations that are queued for the same broker. Otherwise each of them
      // would wait for a timeout of its own.
      if (!results) for (const { resolve } of broker.waiting.splice(0)) resolve(UNAVAILABLE)
    }
    broker.inFlight--
  }

  async #send(brokerId: number, batch: readonly Waiting[]): Promise<Map<string, StateResult>> {
    const { name, key } = batch[0]!
    const byTopic = groupByTopic(batch.map(({ key, request }) => ({ ...key, ...request, topic: '' })))
    const body = { groupId: key.groupId, topics: byTopic.map(({ topicId, items }) => ({ topicId, partitions: items })) }
    // The cast is needed because the queue mixes the requests of five APIs.
    const { results } = await this.#options.client.sendAlone(brokerId, API_KEYS[name], body as never, TIMEOUT_MS)
    return new Map(
      results.flatMap(({ topicId, partitions }) =>
        partitions.map(({ partition, ...fields }) => [
          idOf({ topicId, partition }),
          { ...NO_STATE, ...fields } as StateResult,
        ]),
      ),
    )
  }
}

/**
 * Picks the queued operations to send in the next request: those with the same API and group as the first in the queue.
 * A request has at most one entry per partition, because the response identifies its results only by partition.
 */
function nextBatch(waiting: readonly Waiting[]): [batch: Waiting[], rest: Waiting[]] {
  const first = waiting[0]!
  const batch = new Map<string, Waiting>()
  const rest = waiting.filter((one) => {
    const fits =
      batch.size < MAX_PARTITIONS_IN_REQUEST && one.name === first.name && one.key.groupId === first.key.groupId
    const earlier = batch.get(idOf(one.key))
    const next = fits && (earlier ? mergeWrites(earlier, one) : one)
    if (next) batch.set(idOf(one.key), next)
    return !next
  })
  return [[...batch.values()], rest]
}

/**
 * Merges two queued writes of one share partition's state, to save a round trip to the share coordinator. Returns
 * undefined if the writes cannot be merged.
 */
function mergeWrites(earlier: Waiting, later: Waiting): Waiting | undefined {
  if (later.name !== 'write') return undefined
  const [one, other] = [earlier.request, later.request] as [StateRequests['write'], StateRequests['write']]
  if (one.stateEpoch !== other.stateEpoch || one.leaderEpoch !== other.leaderEpoch) return undefined
  if (one.stateBatches.length + other.stateBatches.length > MAX_MERGED_BATCHES) return undefined
  // The write with the higher start offset counts as the newer write. Arrival order is unreliable, because the second
  // write may be a retry of an old one.
  const newest = one.startOffset > other.startOffset ? one : other
  const stateBatches = combineBatches([...one.stateBatches, ...other.stateBatches], newest.startOffset)
  const resolve = (result: StateResult) => {
    earlier.resolve(result)
    later.resolve(result)
  }
  return { ...later, request: { ...newest, stateBatches }, resolve }
}
