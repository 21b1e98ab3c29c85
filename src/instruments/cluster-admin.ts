import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { isInternalTopic } from '../api/topics.ts'
import type { Timers } from '../base/time.ts'
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import type { BrokerPart } from '../node/broker/broker-part.ts'
import type { TopicToCreate } from '../node/config/config-sources.ts'
import type { NodeComponents } from '../node/node-components.ts'
import type { Partition } from '../replica/partition.ts'
import type { GroupState, Message, WaitOptions } from './controls.ts'
import { committedMessages } from './messages.ts'
import { checkWaitOptions, waitFor } from './wait-for.ts'

/** Limit for the deletion and for the creation of all topics. */
const WITHIN_MS = 5000

export interface ClusterAdminOptions {
  readonly timers: Timers
  /** Topics that `reset` creates again. */
  topics(): readonly TopicToCreate[]
  /** Those that are running. */
  nodes(): readonly NodeComponents[]
}

/** What a broker or a cluster holds: topics with their records, groups and transactions. */
export class ClusterAdmin {
  readonly #options: ClusterAdminOptions

  constructor(options: ClusterAdminOptions) {
    this.#options = options
  }

  /** Those that are running, at least one. */
  get brokers(): readonly BrokerPart[] {
    const brokers = this.#options.nodes().flatMap(({ broker }) => broker ?? [])
    if (brokers.length === 0) throw new Error('no broker is running')
    return brokers
  }

  get image(): MetadataImage {
    const [node] = this.#options.nodes()
    if (node === undefined) throw new Error('no broker is running')
    return node.loader.image
  }

  #topic(name: string): TopicImage | undefined {
    return this.image.topics.byName.get(name)
  }

  #unknownTopic(name: string): Error {
    const names = [...this.image.topics.byName.keys()].filter((one) => !isInternalTopic(one))
    return new RangeError(`there is no topic ${name}: ${names.join(', ') || 'there are none'}`)
  }

  /** Returns all committed records of a topic, in the order of their timestamps. */
  async messages(topic: string): Promise<Message[]> {
    const known = this.#topic(topic)
    if (known === undefined) throw this.#unknownTopic(topic)
    await this.transactionsEnded()
    const led = await Promise.all([...known.partitions.keys()].map((partition) => this.leaderOf(topic, partition)))
    const all = (await Promise.all(led.map(({ partition }) => committedMessages(partition)))).flat()
    return all.sort((one, other) => one.timestamp.getTime() - other.timestamp.getTime())
  }

  /** Returns the broker that leads a partition, and its replica, when there is a leader. */
  leaderOf(topic: string, index: number): Promise<{ readonly broker: BrokerPart; readonly partition: Partition }> {
    const look = () => {
      for (const broker of this.brokers) {
        const partition = broker.replicas.partition(topic, index)
        if (partition?.check(-1, true) === ErrorCode.NONE) return { broker, partition }
      }
      return undefined
    }
    return waitFor(this.#options.timers, look, () => `${topic}-${index} has no leader`, {})
  }

  /** Resolves when the partitions know the end of each transaction that a client has committed or aborted. */
  async transactionsEnded(options: WaitOptions = {}): Promise<void> {
    const isEnding = ({ transactions }: BrokerPart) => {
      const ending = transactions.list({ states: ['PrepareCommit', 'PrepareAbort'], producerIds: [], openForMs: -1 })
      return typeof ending !== 'number' && ending.length > 0
    }
    const look = () => (this.brokers.some(isEnding) ? undefined : true)
    await waitFor(this.#options.timers, look, () => 'a transaction has not ended', options)
  }

  /** Resolves with the records of a topic when it has at least `count`. */
  async waitForMessages(topic: string, count: number, options: WaitOptions = {}): Promise<Message[]> {
    checkWaitOptions(options)
    if (!Number.isInteger(count)) throw new TypeError(`waitForMessages needs a number of records, got ${count}`)
    let found = 0
    const look = async () => {
      const messages = this.#topic(topic) === undefined ? [] : await this.messages(topic)
      found = messages.length
      return found >= count ? messages : undefined
    }
    return waitFor(this.#options.timers, look, () => `topic ${topic} has ${found} of ${count} records`, options)
  }

  /** Resolves when all members of a group have their partitions. */
  async waitForGroup(groupId: string, options: WaitOptions & { readonly members?: number } = {}): Promise<GroupState> {
    checkWaitOptions(options, ['timeoutMs', 'members'])
    const { members = 1 } = options
    let last: GroupState = { groupId, state: 'Dead', members: [] }
    const look = async () => {
      last = (await this.#group(groupId)) ?? last
      return last.state === 'Stable' && last.members.length >= members ? last : undefined
    }
    const seen = () => `group ${groupId} is ${last.state} with ${last.members.length} of ${members} members`
    return waitFor(this.#options.timers, look, seen, options)
  }

  /** Returns what the coordinator of a group says; undefined while there is none. */
  async #group(groupId: string): Promise<GroupState | undefined> {
    const described = await Promise.all(this.brokers.map((broker) => describeGroup(broker, groupId)))
    return described.find((group) => group !== undefined)
  }

  /** Deletes all topics, groups and open transactions, and creates the given topics, or those of the start. */
  async reset(topics = this.#options.topics()): Promise<void> {
    const before = topics.map(({ name }) => this.#topic(name)?.id)
    await Promise.all(this.brokers.map(abortTransactions))
    // Otherwise their markers could get into the new topics. Without a leader they end with the old ones.
    await this.transactionsEnded({ timeoutMs: 1000 }).catch(() => {})
    await Promise.all([this.#deleteTopics(), ...this.brokers.map(deleteGroups)])
    await this.brokers[0]!.createTopics(topics)
    const isReset = (image: MetadataImage) =>
      topics.every(({ name }, i) => ![undefined, before[i]].includes(image.topics.byName.get(name)?.id))
    await Promise.all(
      this.#options.nodes().map(async ({ watch, broker }) => {
        await watch.until(isReset, WITHIN_MS)
        await broker?.settled()
      }),
    )
  }

  /** Makes a replica the leader, and the one that is preferred from now on. */
  async moveLeader(topic: string, index: number, nodeId: number): Promise<void> {
    const partitions = this.#topic(topic)?.partitions
    if (partitions === undefined) throw this.#unknownTopic(topic)
    const image = partitions.get(index)
    if (image === undefined)
      throw new RangeError(`there is no partition ${topic}-${index}: ${topic} has ${[...partitions.keys()].join(', ')}`)
    if (!image.replicas.includes(nodeId))
      throw new RangeError(
        `${topic}-${index} has its replicas on the nodes ${image.replicas.join(', ')}, not on ${nodeId}`,
      )
    const { broker } = await this.#controller()
    const replicas = [nodeId, ...image.replicas.filter((id) => id !== nodeId)]
    const { responses } = await broker!.call(API_KEY.ALTER_PARTITION_REASSIGNMENTS, {
      timeoutMs: WITHIN_MS,
      allowReplicationFactorChange: false,
      topics: [{ name: topic, partitions: [{ partitionIndex: index, replicas }] }],
    })
    const what = `${topic}-${index} could not move to node ${nodeId}`
    expectNone(responses[0]?.partitions[0]?.errorCode ?? ErrorCode.NONE, what)
    const topicPartitions = [{ topic, partitions: [index] }]
    const elected = await broker!.call(API_KEY.ELECT_LEADERS, {
      electionType: 0,
      topicPartitions,
      timeoutMs: WITHIN_MS,
    })
    const code = elected.replicaElectionResults[0]?.partitionResult[0]?.errorCode ?? ErrorCode.NONE
    if (code !== ErrorCode.ELECTION_NOT_NEEDED) expectNone(code, what)
    await Promise.all(
      this.#options.nodes().map(async (node) => {
        const isMoved = ({ topics }: MetadataImage) =>
          topics.byName.get(topic)?.partitions.get(index)?.leader === nodeId
        await node.watch.until(isMoved, WITHIN_MS)
        await node.broker?.settled()
      }),
    )
  }

  #controller(): Promise<NodeComponents> {
    const active = () => this.#options.nodes().find(({ controller }) => controller?.role.isActive)
    return waitFor(this.#options.timers, active, () => 'there is no active controller', {})
  }

  async #deleteTopics(): Promise<void> {
    const { loader, broker } = await this.#controller()
    const names = [...loader.image.topics.byName.keys()].filter((name) => !isInternalTopic(name))
    if (names.length === 0) return
    const topics = names.map((name) => ({ name, topicId: ZERO_UUID }))
    const request = { topics, topicNames: [], timeoutMs: WITHIN_MS }
    const { responses } = await broker!.call(API_KEY.DELETE_TOPICS, request)
    for (const { name, errorCode } of responses) expectNone(errorCode, `topic ${name} could not be deleted`)
  }
}

async function describeGroup(broker: BrokerPart, groupId: string): Promise<GroupState | undefined> {
  const request = { groups: [groupId], includeAuthorizedOperations: false }
  const { errorCode, groupState, members } = (await broker.call(API_KEY.DESCRIBE_GROUPS, request)).groups[0]!
  if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.GROUP_ID_NOT_FOUND) return undefined
  return { groupId, state: groupState, members: members.map(({ memberId, clientId }) => ({ memberId, clientId })) }
}

/** Deletes the groups that this broker coordinates. */
async function deleteGroups(broker: BrokerPart): Promise<void> {
  const { groups } = await broker.call(API_KEY.LIST_GROUPS, { statesFilter: [], typesFilter: [] })
  const groupsNames = groups.map(({ groupId }) => groupId)
  if (groupsNames.length === 0) return
  await Promise.all(groupsNames.map((groupId) => removeMembers(broker, groupId)))
  const { results } = await broker.call(API_KEY.DELETE_GROUPS, { groupsNames })
  for (const { groupId, errorCode } of results) {
    // A group without offsets ends with its last member.
    if (errorCode !== ErrorCode.GROUP_ID_NOT_FOUND) expectNone(errorCode, `group ${groupId} could not be deleted`)
  }
}

async function removeMembers(broker: BrokerPart, groupId: string): Promise<void> {
  const { members = [] } = (await describeGroup(broker, groupId)) ?? {}
  if (members.length === 0) return
  const leaving = members.map(({ memberId }) => ({ memberId, groupInstanceId: null, reason: 'the broker was reset' }))
  await broker.call(API_KEY.LEAVE_GROUP, { groupId, members: leaving })
}

/** Ends the open transactions that this broker coordinates. */
async function abortTransactions({ transactions }: BrokerPart): Promise<void> {
  const open = transactions.list({ states: ['Ongoing'], producerIds: [], openForMs: -1 })
  if (typeof open === 'number') return
  await Promise.all(
    open.map(({ transactionalId, producerId, producerEpoch }) =>
      transactions.endTransaction({ transactionalId, producerId, producerEpoch, isCommit: false, clientVersion: 0 }),
    ),
  )
}

function expectNone(code: number, what: string): void {
  if (code !== ErrorCode.NONE) throw new Error(`${what}: ${errorName(code)}`)
}
