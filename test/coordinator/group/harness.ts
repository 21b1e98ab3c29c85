import { OffsetCommitRequest, OffsetCommitResponse } from '../../../protocol/api/08-offset-commit.ts'
import { OffsetFetchRequest, OffsetFetchResponse } from '../../../protocol/api/09-offset-fetch.ts'
import { JoinGroupRequest, JoinGroupResponse } from '../../../protocol/api/11-join-group.ts'
import { HeartbeatRequest, HeartbeatResponse } from '../../../protocol/api/12-heartbeat.ts'
import { LeaveGroupRequest, LeaveGroupResponse } from '../../../protocol/api/13-leave-group.ts'
import { SyncGroupRequest, SyncGroupResponse } from '../../../protocol/api/14-sync-group.ts'
import { DescribeGroupsRequest, DescribeGroupsResponse } from '../../../protocol/api/15-describe-groups.ts'
import { ListGroupsRequest, ListGroupsResponse } from '../../../protocol/api/16-list-groups.ts'
import { TxnOffsetCommitRequest } from '../../../protocol/api/28-txn-offset-commit.ts'
import { DeleteGroupsRequest, DeleteGroupsResponse } from '../../../protocol/api/42-delete-groups.ts'
import { OffsetDeleteRequest, OffsetDeleteResponse } from '../../../protocol/api/47-offset-delete.ts'
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../protocol/api/68-consumer-group-heartbeat.ts'
import type { ErrorCode } from '../../../protocol/errors.ts'
import { batches } from '../../../protocol/records/batch.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import type { Message } from '../../../protocol/schema/message.ts'
import type { Fields } from '../../../protocol/schema/types.ts'
import { NO_STATE } from '../../../protocol/share/state.ts'
import { Reader } from '../../../protocol/wire/reader.ts'
import { Writer } from '../../../protocol/wire/writer.ts'
import { defaultsOf } from '../../../src/base/config.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { memoized } from '../../../src/base/memoized.ts'
import { type GroupConfig, groupConfig } from '../../../src/coordinator/group/config.ts'
import { GroupCoordinator, type GroupRequestContext } from '../../../src/coordinator/group/group-coordinator.ts'
import type { GroupEvent } from '../../../src/coordinator/group/group-event.ts'
import { topicHash } from '../../../src/coordinator/group/metadata-hash.ts'
import { groupRecordCodec } from '../../../src/coordinator/group/record-codec.ts'
import type { GroupRecord } from '../../../src/coordinator/group/records.ts'
import type { CommitResult } from '../../../src/coordinator/group/requests/transactions.ts'
import type { SharePorts } from '../../../src/coordinator/group/share/ports.ts'
import type { EndMarker } from '../../../src/coordinator/runtime/ports.ts'
import { groupConfigsOf } from '../../../src/metadata/group-config.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { MemoryLog } from '../memory-log.ts'

/** A stub of the share coordinator that reports success for every request and stores no state. */
const NO_SHARE_STATE: SharePorts = {
  states: { initialize: async () => NO_STATE, delete: async () => NO_STATE, summarize: async () => NO_STATE },
  endOffsets: async (partitions) => partitions.map(() => ({ errorCode: 0, offset: 0 })),
}

export const ORDERS_ID = 'b3JkZXJzb3JkZXJzb3JkZQ'
export const PAYMENTS_ID = 'cGF5bWVudHNwYXltZW50cw'

/** Lets a test see whether a promise has resolved, and with which value, without awaiting it. */
export interface Watched<T> {
  readonly promise: Promise<T>
  value: T | undefined
}

export interface HarnessOptions {
  config?: Partial<GroupConfig>
  log?: MemoryLog
  time?: ManualTime
  seed?: number
  heapBytes?: number
  /** Whether the coordinator leads partition 0 of the offsets topic, which stores all groups. The default is true. */
  isElected?: boolean
}

/**
 * A group coordinator with one partition of the offsets topic and a manual clock. Each request and response is encoded
 * and then decoded again, as if it had been sent over a connection.
 */
export class Harness {
  readonly log: MemoryLog
  readonly time: ManualTime
  readonly coordinator: GroupCoordinator
  readonly topics = new Map([
    ['orders', { topicId: ORDERS_ID, partitions: 3 }],
    ['payments', { topicId: PAYMENTS_ID, partitions: 1 }],
  ])
  /** Group configs that apply to every group in the test. */
  readonly groupConfigs = new Map<string, string>()
  readonly events: GroupEvent[] = []
  #names = new Map<string, string>()
  #revision = 0
  #recordsSeen = 0

  constructor({
    config = {},
    log = new MemoryLog(),
    time = new ManualTime(),
    seed = 1,
    heapBytes = 2 ** 32,
    isElected = true,
  }: HarnessOptions) {
    this.log = log
    this.time = time
    this.#recordsSeen = this.allRecords().length
    // As in a real broker, the hash of a topic's metadata is computed only once and then cached.
    const hashOf = memoized((key: string) => {
      const [topicId, name, partitions] = JSON.parse(key)
      return topicHash(topicId, name, new Array(partitions).fill([]))
    })
    const values = { ...defaultsOf(groupConfig), 'offsets.topic.num.partitions': 1, ...config }
    this.coordinator = new GroupCoordinator({
      config: values,
      log,
      shares: NO_SHARE_STATE,
      shortcuts: () => true,
      clients: { hasGone: () => true },
      limitBytes: () => heapBytes / 4,
      topics: {
        topicIdOf: (name) => this.topics.get(name)?.topicId,
        topicNameOf: (id) => this.#nameOf(id),
        partitionCountOf: (name) => this.topics.get(name)?.partitions ?? 0,
        names: () => this.topics.keys(),
        hashOf: (name) => {
          const topic = this.topics.get(name)
          return topic && hashOf(JSON.stringify([topic.topicId, name, topic.partitions]))
        },
        revision: () => this.#revision,
        offset: () => this.#revision,
        configsOfGroup: () => groupConfigsOf(this.groupConfigs, values),
      },
      clock: time,
      timers: time,
      random: new SeededRandom(seed),
      logger: silentLogger,
      onEvent: (event) => this.events.push(event),
    })
    if (isElected) void this.coordinator.leadership.onElection(0, 0)
  }

  #nameOf(id: string): string | undefined {
    if (this.topics.get(this.#names.get(id) ?? '')?.topicId !== id) {
      this.#names = new Map([...this.topics].map(([name, { topicId }]) => [topicId, name]))
    }
    return this.#names.get(id)
  }

  static async start(options: HarnessOptions = {}): Promise<Harness> {
    const harness = new Harness(options)
    await harness.time.settle()
    return harness
  }

  /** Returns a new coordinator on the same log, as after a restart. */
  async restart(options: HarnessOptions = {}): Promise<Harness> {
    this.coordinator.shutdown()
    await this.time.settle()
    return Harness.start({ log: this.log, time: this.time, seed: 2, ...options })
  }

  /** Creates a topic, or changes its number of partitions. */
  setTopic(name: string, partitions: number): string {
    const topicId = this.topics.get(name)?.topicId ?? Buffer.from(name.padEnd(16)).toString('base64url')
    this.topics.set(name, { topicId, partitions })
    this.#revision++
    this.coordinator.onTopicsCreated()
    return topicId
  }

  /**
   * Sends ConsumerGroupHeartbeat. A joining member (epoch 0) subscribes to the topic `orders` unless `input` says
   * otherwise.
   */
  beat(
    memberId: string,
    memberEpoch: number,
    input: Partial<typeof ConsumerGroupHeartbeatRequest.Input> = {},
    mayDescribe = (_topic: string) => true,
  ) {
    const first = memberEpoch === 0 && {
      rebalanceTimeoutMs: 20_000,
      subscribedTopicNames: ['orders'],
      topicPartitions: [],
    }
    const request = { groupId: 'g', memberId, memberEpoch, ...first, ...input }
    return this.#call(
      ConsumerGroupHeartbeatRequest,
      ConsumerGroupHeartbeatResponse,
      1,
      request,
      'client',
      (decoded, context) => this.coordinator.consumers.heartbeat(decoded, context, mayDescribe),
    )
  }

  join(version: number, input: Partial<typeof JoinGroupRequest.Input>, clientId = 'client') {
    const request = {
      groupId: 'g',
      sessionTimeoutMs: 10_000,
      rebalanceTimeoutMs: 60_000,
      memberId: '',
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata: subscription('orders') }],
      ...input,
    }
    const { coordinator } = this
    return this.#call(JoinGroupRequest, JoinGroupResponse, version, request, clientId, (decoded, context) =>
      coordinator.membership.joinGroup(decoded, context),
    )
  }

  sync(version: number, input: Partial<typeof SyncGroupRequest.Input>) {
    const names = version >= 5 ? { protocolType: 'consumer', protocolName: 'range' } : {}
    const request = { groupId: 'g', generationId: 1, memberId: '', assignments: [], ...names, ...input }
    return this.#call(SyncGroupRequest, SyncGroupResponse, version, request, 'client', (decoded, context) =>
      this.coordinator.membership.syncGroup(decoded, context),
    )
  }

  heartbeat(version: number, input: Partial<typeof HeartbeatRequest.Input>) {
    const request = { groupId: 'g', generationId: 1, memberId: '', ...input }
    return this.#call(HeartbeatRequest, HeartbeatResponse, version, request, 'client', (decoded) =>
      this.coordinator.membership.heartbeat(decoded),
    )
  }

  leave(version: number, input: Partial<typeof LeaveGroupRequest.Input>) {
    return this.#call(
      LeaveGroupRequest,
      LeaveGroupResponse,
      version,
      { groupId: 'g', ...input },
      'client',
      (decoded, context) => this.coordinator.membership.leaveGroup(decoded, context),
    )
  }

  commit(version: number, input: typeof OffsetCommitRequest.Input) {
    return this.#call(OffsetCommitRequest, OffsetCommitResponse, version, input, 'client', (decoded, context) =>
      this.coordinator.offsets.commitOffsets(decoded, context),
    )
  }

  /** Sends TxnOffsetCommit. By default the producer id is 7 and the group is `g`. */
  commitInTransaction(version: number, input: Partial<typeof TxnOffsetCommitRequest.Input>): Watched<CommitResult[]> {
    const producer = { transactionalId: 'mine', producerId: 7n, producerEpoch: 0 }
    const request = throughBytes(TxnOffsetCommitRequest, version, { groupId: 'g', topics: [], ...producer, ...input })
    const context = { apiVersion: version, clientId: 'client', clientHost: '/127.0.0.1', now: this.time.wallMs() }
    return watched(this.coordinator.transactions.commitOffsets(request, context))
  }

  endTransaction(isCommit: boolean, marker: Partial<EndMarker> = {}): Watched<ErrorCode> {
    const producer = { producerId: 7, producerEpoch: 0, coordinatorEpoch: 0, transactionVersion: 0 }
    return watched(this.coordinator.transactions.end(0, { ...producer, isCommit, ...marker }))
  }

  fetch(version: number, input: typeof OffsetFetchRequest.Input) {
    return this.#call(OffsetFetchRequest, OffsetFetchResponse, version, input, 'client', (decoded, context) =>
      this.coordinator.offsets.fetchOffsets(decoded, context),
    )
  }

  describe(version: number, ...groups: string[]) {
    return this.#call(
      DescribeGroupsRequest,
      DescribeGroupsResponse,
      version,
      { groups },
      'client',
      (decoded, context) => this.coordinator.admin.describeGroups(decoded, context),
    )
  }

  list(version: number, input: typeof ListGroupsRequest.Input = {}) {
    return this.#call(ListGroupsRequest, ListGroupsResponse, version, input, 'client', (decoded) =>
      this.coordinator.admin.listGroups(decoded),
    )
  }

  delete(...groupsNames: string[]) {
    return this.#call(DeleteGroupsRequest, DeleteGroupsResponse, 2, { groupsNames }, 'client', (decoded) =>
      this.coordinator.admin.deleteGroups(decoded),
    )
  }

  offsetDelete(input: typeof OffsetDeleteRequest.Input) {
    return this.#call(OffsetDeleteRequest, OffsetDeleteResponse, 0, input, 'client', (decoded) =>
      this.coordinator.offsets.deleteOffsets(decoded),
    )
  }

  /** Runs pending work without advancing the clock. Returns the response, or undefined if the request still waits. */
  async now<T>(watched: Watched<T>): Promise<T | undefined> {
    await this.time.settle()
    return watched.value
  }

  /** Returns the records appended since the last call. */
  newRecords(): GroupRecord[] {
    const all = this.allRecords()
    const fresh = all.slice(this.#recordsSeen)
    this.#recordsSeen = all.length
    return fresh
  }

  allRecords(): GroupRecord[] {
    return (this.log.batches.get(0) ?? [])
      .flatMap((buffer) => [...batches(buffer)])
      .filter((batch) => !batch.isControl)
      .flatMap((batch) => [...readRecords(batch)])
      .flatMap(({ key, value }) => groupRecordCodec.decode(key!, value) ?? [])
  }

  /**
   * Brings a group with these members to the state Stable. The first member is the leader. The assignment of each
   * member is just the bytes of its name.
   */
  async stable(...memberNames: string[]): Promise<{ ids: string[]; generationId: number }> {
    const joins = memberNames.map((name) => this.join(3, {}, name))
    await this.time.run(0)
    const ids = joins.map(({ value }) => value!.memberId)
    const { generationId, leader } = joins[0]!.value!
    const assignments = ids.map((memberId, i) => ({ memberId, assignment: Buffer.from(memberNames[i]!) }))
    for (const memberId of ids) {
      this.sync(2, { memberId, generationId, assignments: memberId === leader ? assignments : [] })
    }
    await this.time.settle()
    return { ids, generationId }
  }

  #call<Q extends Fields, S extends Fields>(
    request: Message<Q>,
    response: Message<S>,
    apiVersion: number,
    input: Message<Q>['Input'],
    clientId: string,
    handle: (decoded: Message<Q>['T'], context: GroupRequestContext) => Promise<Message<S>['Input']>,
  ): Watched<Message<S>['T']> {
    const context = { apiVersion, clientId, clientHost: '/127.0.0.1', now: this.time.wallMs() }
    const promise = handle(throughBytes(request, apiVersion, input), context).then((answer) =>
      throughBytes(response, apiVersion, answer),
    )
    return watched(promise)
  }
}

function watched<T>(promise: Promise<T>): Watched<T> {
  const watched: Watched<T> = { promise, value: undefined }
  void promise.then((value) => {
    watched.value = value
  })
  return watched
}

function throughBytes<F extends Fields>(
  message: Message<F>,
  version: number,
  input: Message<F>['Input'],
): Message<F>['T'] {
  const writer = new Writer()
  message.encode(writer, version, input)
  return message.decode(new Reader(writer.finishContiguous()), version)
}

/** Returns a ConsumerProtocolSubscription v0 without user data. */
export function subscription(...topics: string[]): Buffer {
  const writer = new Writer()
  writer.int16(0)
  writer.int32(topics.length)
  for (const topic of topics) {
    writer.int16(topic.length)
    writer.raw(Buffer.from(topic))
  }
  writer.int32(-1)
  return writer.finishContiguous()
}

/** Builds the entry for one partition in an OffsetCommit request. */
export const commitOf = (partitionIndex: number, committedOffset: number, committedMetadata: string | null = null) => ({
  partitionIndex,
  committedOffset,
  committedMetadata,
})

/** Summarizes a group record as a short string that tests can compare. */
export function summaryOf(record: GroupRecord): string {
  if (record.type === 'offset') {
    const { groupId, topic, partition, value } = record
    return `offset ${groupId} ${topic}-${partition} ${value ? value.offset : 'deleted'}`
  }
  if (record.type !== 'group') {
    const { groupId, part, value } = record
    return `${record.type} ${groupId} ${part}${'memberId' in record ? ` ${record.memberId}` : ''}${value ? '' : ' deleted'}`
  }
  const { groupId, value } = record
  if (!value) return `group ${groupId} deleted`
  const members = value.members.map((member) => `${member.clientId}:${member.assignment}`)
  return `group ${groupId} gen=${value.generation} type=${value.protocolType} [${members}]`
}
