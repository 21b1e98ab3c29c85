import type { ShareFetchResponse } from '../../../protocol/api/78-share-fetch.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import type { Leader } from '../cluster-client.ts'
import type { World } from '../world.ts'
import { ACKNOWLEDGEMENT, type Deliveries, type Delivery } from './deliveries.ts'
import type { GroupMember } from './group.ts'
import { SHARE_PROTOCOL, splitItem } from './protocols.ts'

const { ACCEPT, RELEASE, REJECT } = ACKNOWLEDGEMENT
/**
 * The acknowledge types from which a member picks one at random. If the member picks `undefined`, it sends no
 * acknowledgement and lets the record's lock expire.
 */
const OUTCOMES = [ACCEPT, ACCEPT, ACCEPT, ACCEPT, ACCEPT, ACCEPT, REJECT, RELEASE, RELEASE, undefined]
const TOPIC = SHARE_PROTOCOL.topics[0]!

type Acknowledgement = Delivery & { readonly type: number }

/** A share session with one broker. */
interface Session {
  epoch: number
  partitions: readonly number[]
  /** The acknowledgements to send with the next request. */
  pending: Acknowledgement[]
}

/**
 * The consumer side of one member of the share group. It fetches records from the member's partitions, and acknowledges
 * them with randomly chosen acknowledge types.
 */
export class ShareConsumer {
  readonly #world: World
  readonly #member: GroupMember
  readonly #deliveries: Deliveries
  /** The share sessions, by broker id. */
  readonly #sessions = new Map<number, Session>()

  constructor(world: World, member: GroupMember, deliveries: Deliveries) {
    this.#world = world
    this.#member = member
    this.#deliveries = deliveries
  }

  /** Fetches and acknowledges records in a loop. @throws KilledError when the member's process is killed */
  async run(): Promise<void> {
    const { process } = this.#member
    const { client } = process
    for (;;) {
      await process.sleep(100 + client.random.below(900))
      const partitions = this.#member.active.map((item) => splitItem(item)[1])
      const leaders = partitions.map((partition) => client.leader(TOPIC, partition))
      let isOutdated = leaders.includes(undefined)
      for (const [id, leader] of new Map(leaders.flatMap((one) => (one ? [[one.id, one] as const] : [])))) {
        const led = partitions.filter((_, index) => leaders[index]?.id === id)
        if (!(await this.#poll(leader, led))) isOutdated = true
      }
      if (isOutdated) await client.refresh()
    }
  }

  /**
   * Fetches once from a broker that leads `partitions`, and handles the fetched records. Returns false if an error
   * occurred.
   */
  async #poll(leader: Leader, partitions: readonly number[]): Promise<boolean> {
    const session = this.#sessions.get(leader.id) ?? { epoch: 0, partitions: [], pending: [] }
    this.#sessions.delete(leader.id)
    const askedMs = this.#world.time.monotonicMs()
    const current = partitions.filter((partition) => this.#leads(leader.id, partition))
    const fetched = await this.#fetch(leader, session, partitions)
    if (fetched === undefined) return false
    const { random } = this.#member.process.client
    for (const delivery of fetched.flatMap(deliveriesIn)) {
      this.#deliveries.acquired(delivery, current.includes(delivery.partition) ? askedMs : undefined)
      const type = OUTCOMES[random.below(OUTCOMES.length)]
      if (type !== undefined) session.pending.push({ ...delivery, type })
    }
    if (session.pending.length > 0 && random.below(2) === 0 && !(await this.#acknowledge(leader, session))) return false
    this.#sessions.set(leader.id, session)
    return fetched.every(({ errorCode }) => errorCode === ErrorCode.NONE)
  }

  /** Returns whether a broker is the partition's current leader, and has already applied the metadata that says so. */
  #leads(brokerId: number, partition: number): boolean {
    const { nodes, newestImage } = this.#world
    const { loader, broker } = nodes.find(({ id }) => id === brokerId)!.components ?? {}
    const [newest, own] = [newestImage, loader?.image].map((image) =>
      image?.topics.byName.get(TOPIC)?.partitions.get(partition),
    )
    const isApplied = broker?.publisher.appliedOffset === loader?.image.offset
    return isApplied && newest?.leader === brokerId && own?.leaderEpoch === newest.leaderEpoch
  }

  async #fetch({ address, topicId }: Leader, session: Session, partitions: readonly number[]) {
    const { process } = this.#member
    const forgotten = session.partitions.filter((partition) => !partitions.includes(partition))
    session.partitions = partitions
    session.pending = session.pending.filter(({ partition }) => partitions.includes(partition))
    const { sent, fields } = this.#nextRequest(session, topicId, partitions)
    const maxRecords = 1 + process.client.random.below(20)
    const request = {
      ...fields,
      maxWaitMs: 200,
      minBytes: 1,
      maxRecords,
      batchSize: maxRecords,
      shareAcquireMode: process.client.random.below(2),
      forgottenTopicsData: forgotten.length > 0 ? [{ topicId, partitions: forgotten }] : [],
    }
    const answer = await process.attempt(() => process.client.request(address, API_KEY.SHARE_FETCH, request))
    if (answer?.errorCode !== ErrorCode.NONE) return undefined
    const results = answer.responses.flatMap((topic) => topic.partitions)
    for (const { partitionIndex, acknowledgeErrorCode } of results)
      this.#settle(sent, partitionIndex, acknowledgeErrorCode)
    return results
  }

  async #acknowledge({ address, topicId }: Leader, session: Session): Promise<boolean> {
    const { process } = this.#member
    const partitions = [...new Set(session.pending.map(({ partition }) => partition))]
    const { sent, fields } = this.#nextRequest(session, topicId, partitions)
    const answer = await process.attempt(() => process.client.request(address, API_KEY.SHARE_ACKNOWLEDGE, fields))
    if (answer?.errorCode !== ErrorCode.NONE) return false
    const results = answer.responses.flatMap((topic) => topic.partitions)
    for (const { partitionIndex, errorCode } of results) this.#settle(sent, partitionIndex, errorCode)
    return true
  }

  /** Returns the fields that ShareFetch and ShareAcknowledge have in common, including the pending acknowledgements. */
  #nextRequest(session: Session, topicId: string, partitions: readonly number[]) {
    const sent = session.pending.splice(0).sort((one, other) => one.offset - other.offset)
    for (const one of sent) this.#deliveries.sent(one, one.type)
    const entries = partitions.map((partitionIndex) => ({
      partitionIndex,
      acknowledgementBatches: sent
        .filter(({ partition }) => partition === partitionIndex)
        .map(({ offset, type }) => ({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [type] })),
    }))
    const member = { groupId: SHARE_PROTOCOL.groupId, memberId: this.#member.process.client.name }
    return {
      sent,
      fields: { ...member, shareSessionEpoch: session.epoch++, topics: [{ topicId, partitions: entries }] },
    }
  }

  #settle(sent: readonly Acknowledgement[], partition: number, errorCode: number): void {
    const own = sent.filter((one) => one.partition === partition)
    if (own.length === 0) return
    const list = own.map(({ offset, type, count }) => `${offset}=${type}#${count}`)
    this.#member.process.note(`acknowledges ${list} of partition ${partition}: ${errorName(errorCode)}`)
    if (errorCode !== ErrorCode.NONE) return
    for (const one of own) this.#deliveries.confirmed(one, one.type, this.#world.time.monotonicMs())
  }
}

type FetchedPartition = ShareFetchResponse['responses'][number]['partitions'][number]

const deliveriesIn = ({ partitionIndex: partition, acquiredRecords }: FetchedPartition): Delivery[] =>
  acquiredRecords.flatMap(({ firstOffset, lastOffset, deliveryCount: count }) =>
    Array.from({ length: lastOffset - firstOffset + 1 }, (_, index) => ({
      partition,
      offset: firstOffset + index,
      count,
    })),
  )
