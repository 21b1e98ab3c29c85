import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { until } from '../../../test/soak/waiting.ts'
import { Connection } from '../../connection.ts'
import { createTopic } from '../../workload.ts'

const TIMEOUT_MS = 30_000
/**
 * The pause before a failed request is retried. Apache Kafka's Java producer uses the same pause after the error
 * CONCURRENT_TRANSACTIONS.
 */
const RETRY_MS = 20
const NODE_IDS = [1, 2, 3]
const KEY_TYPE = { group: 0, transaction: 1, share: 2 } as const

/**
 * The node id of each coordinator and of the partition leader. Components that talk to each other run on different
 * nodes, to keep the comparison fair. If they shared a node, Odradek would bypass the simulated network delay, but
 * Apache Kafka would not.
 */
const NODE_OF = { group: 1, transaction: 2, share: 2, leader: 3 } as const

/** Gives the clients of one measurement access to a cluster of Odradek or of Apache Kafka. */
export class Cluster {
  /**
   * The number of requests that got an error, such as a timeout. CONCURRENT_TRANSACTIONS is not counted, because it
   * occurs in normal operation.
   */
  failures = 0
  readonly #bootstrap: readonly string[]
  readonly #connections: Connection[] = []
  static #names = 0

  /** @param bootstrap the addresses of nodes 1, 2 and 3 */
  constructor(bootstrap: readonly string[]) {
    this.#bootstrap = bootstrap
  }

  connect(role: keyof typeof NODE_OF): Promise<Connection> {
    return this.#open(this.addressOf(role))
  }

  async connectToCoordinatorOf(groupId: string): Promise<Connection> {
    const any = await this.connect('group')
    const find = () => any.call(API_KEY.FIND_COORDINATOR, 2, { key: groupId, keyType: KEY_TYPE.group })
    const { host, port } = await this.untilAccepted(find)
    return this.#open(`${host}:${port}`)
  }

  async #open(address: string): Promise<Connection> {
    const [connection] = await Connection.openMany(address, 1)
    this.#connections.push(connection!)
    return connection!
  }

  addressOf(role: keyof typeof NODE_OF): string {
    return this.#bootstrap[NODE_OF[role] - 1]!
  }

  /** Creates a topic of one partition with a replica on each node. */
  async createTopic(): Promise<{ name: string; topicId: string }> {
    const name = `topic-${Cluster.#names++}`
    const followers = NODE_IDS.filter((id) => id !== NODE_OF.leader)
    await createTopic(this.addressOf('leader'), name, 1, [NODE_OF.leader, ...followers])
    const request = { topics: [{ name }], allowAutoTopicCreation: false }
    const { topics } = await (await this.connect('leader')).call(API_KEY.METADATA, 12, request)
    return { name, topicId: topics[0]!.topicId }
  }

  /**
   * Generates `count` group ids or transactional ids that share a coordinator node. Candidate ids are looked up with
   * FindCoordinator until enough of them map to that node.
   * @param role the type of coordinator
   * @param suffix appended to an id to form its FindCoordinator key. For share groups, this is `:topicId:partition`.
   */
  async namesAt(role: keyof typeof KEY_TYPE, count: number, suffix = ''): Promise<string[]> {
    const connection = await this.connect(role)
    const names: string[] = []
    const findMore = async () => {
      const candidates = Array.from({ length: 3 * count }, () => `${role}-${Cluster.#names++}`)
      const request = { keyType: KEY_TYPE[role], coordinatorKeys: candidates.map((name) => name + suffix) }
      const { coordinators } = await connection.call(API_KEY.FIND_COORDINATOR, 6, request)
      return names.push(...candidates.filter((_, at) => coordinators[at]!.nodeId === NODE_OF[role]))
    }
    await until(TIMEOUT_MS, `node ${NODE_OF[role]} was no ${role} coordinator`, findMore, (found) => found >= count)
    return names.slice(0, count)
  }

  /** Repeats a request until it succeeds. `send` returns the part of the response that has the error code. */
  async untilAccepted<T extends { errorCode: number }>(send: () => Promise<T>): Promise<T> {
    const deadlineMs = performance.now() + TIMEOUT_MS
    for (;;) {
      const result = await send()
      if (result.errorCode === ErrorCode.NONE) return result
      const name = errorName(result.errorCode)
      if (performance.now() > deadlineMs) throw new Error(`a request still fails with ${name} after ${TIMEOUT_MS} ms`)
      if (result.errorCode !== ErrorCode.CONCURRENT_TRANSACTIONS) this.failures++
      await sleep(RETRY_MS)
    }
  }

  close(): void {
    for (const connection of this.#connections) connection.close()
  }
}
