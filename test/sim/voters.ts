import { API_KEY, type ApiKey, type ApiOf } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { attempt, type ClusterClient } from './cluster-client.ts'
import { must } from './violation.ts'
import type { World } from './world.ts'

const METADATA_TOPIC = '__cluster_metadata'

/**
 * The error codes that the simulator accepts when it adds or removes a voter (KIP-853). Each code means that the
 * request succeeded, can be retried, or had nothing to change.
 */
const USUAL: readonly ErrorCode[] = [
  ErrorCode.NONE,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.NOT_CONTROLLER,
  ErrorCode.DUPLICATE_VOTER,
  ErrorCode.VOTER_NOT_FOUND,
]

interface Replica {
  readonly replicaId: number
  readonly replicaDirectoryId: string
}

/** Adds and removes voters of the metadata quorum (KIP-853), one at a time. The requests may be sent to any broker. */
export class Voters {
  readonly #world: World
  readonly #client: ClusterClient
  /**
   * If this run plans to destroy a voter's disk, this flag is true until that voter has been removed. Meanwhile, the
   * voter set is not changed at random, because such a change together with the lost disk could cost the quorum its
   * majority.
   */
  #awaitsLoss: boolean

  constructor(world: World, client: ClusterClient, { awaitsLoss }: { awaitsLoss: boolean }) {
    this.#world = world
    this.#client = client
    this.#awaitsLoss = awaitsLoss
  }

  change(): Promise<void> {
    return this.#awaitsLoss ? this.#removeLost() : this.#changeAny()
  }

  async #removeLost(): Promise<void> {
    const lost = this.#world.nodes.find(({ lostDirectoryId }) => lostDirectoryId !== undefined)
    if (lost === undefined) return
    const code = await this.#remove({ replicaId: lost.id, replicaDirectoryId: lost.lostDirectoryId! })
    this.#awaitsLoss = code !== ErrorCode.NONE && code !== ErrorCode.VOTER_NOT_FOUND
  }

  async #changeAny(): Promise<void> {
    const topics = [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }]
    const quorum = (await this.#ask(API_KEY.DESCRIBE_QUORUM, { topics }))?.topics[0]?.partitions[0]
    if (quorum === undefined || quorum.errorCode !== ErrorCode.NONE) return
    const { leaderId, currentVoters, observers } = quorum
    const added = this.#pick(observers.filter((observer) => !this.#isLost(observer)))
    // Half of the removals target the quorum's leader, because removing the leader is the most complex case.
    const leaders = currentVoters.filter(({ replicaId }) => replicaId === leaderId)
    const leavers = this.#client.random.below(2) === 0 && leaders.length > 0 ? leaders : currentVoters
    const removed = currentVoters.length > 1 ? this.#pick(leavers) : undefined
    if (added !== undefined && (removed === undefined || this.#client.random.below(2) === 0)) await this.#add(added)
    else if (removed !== undefined) await this.#remove(removed)
  }

  /**
   * Returns whether this replica has lost its disk, and so can never vote. The simulator must check for a lost disk
   * before adding a voter (KIP-853). The leader remembers observers for at least five minutes after their last fetch,
   * and so would accept the dead replica.
   */
  #isLost({ replicaDirectoryId }: Replica): boolean {
    return this.#world.nodes.some(({ lostDirectoryId }) => lostDirectoryId === replicaDirectoryId)
  }

  async #add({ replicaId: voterId, replicaDirectoryId: voterDirectoryId }: Replica): Promise<void> {
    const listeners = [{ name: 'CONTROLLER', host: `n${voterId}`, port: 9093 }]
    const body = { clusterId: null, timeoutMs: 3000, voterId, voterDirectoryId, listeners, ackWhenCommitted: true }
    this.#checkResult(`adds voter ${voterId}`, (await this.#ask(API_KEY.ADD_RAFT_VOTER, body))?.errorCode)
  }

  async #remove({ replicaId: voterId, replicaDirectoryId: voterDirectoryId }: Replica): Promise<number | undefined> {
    const body = { clusterId: null, voterId, voterDirectoryId }
    const code = (await this.#ask(API_KEY.REMOVE_RAFT_VOTER, body))?.errorCode
    this.#checkResult(`removes voter ${voterId}`, code)
    return code
  }

  /** Sends a request to a random broker. Returns the response, or undefined if none arrived. */
  #ask<Key extends ApiKey>(
    key: Key,
    body: ApiOf<Key>['request']['Input'],
  ): Promise<ApiOf<Key>['response']['T'] | undefined> {
    return attempt(() => this.#client.request(this.#client.anyBroker(), key, body))
  }

  #checkResult(what: string, code: number | undefined): void {
    const result = code === undefined ? 'no response' : errorName(code as ErrorCode)
    this.#world.trace.note('admin', `${what}: ${result}`)
    must(
      code === undefined || USUAL.includes(code as ErrorCode),
      'unexpected error for a voter change',
      () => `${what}: ${result}`,
    )
  }

  #pick<T>(from: readonly T[]): T | undefined {
    return from.length === 0 ? undefined : from[this.#client.random.below(from.length)]
  }
}
