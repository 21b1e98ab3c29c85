import { API_KEY } from '../../../../protocol/api/index.ts'
import type { Offsets } from '../../../../protocol/offsets.ts'
import { isInternalTopic } from '../../../api/internal-topics.ts'
import type {
  Commit,
  Link as Connection,
  Cursor,
  Exchange,
  Facts,
  Listing,
  Member,
  Place,
} from '../../../api/witness/facts.ts'
import type { FileRange } from '../../../base/chunks.ts'
import type { RequestHeader } from '../../../base/request.ts'
import type { TopicImage } from '../../../metadata/image.ts'
import type { Client, Link } from './clients.ts'
import { ConsumeWitness } from './consume-witness.ts'
import type { History } from './history.ts'
import type { PartitionHistory } from './partition-history.ts'
import { ProduceWitness } from './produce-witness.ts'

/** Listens to the witnesses of all nodes, and records the application's writes, fetches and commits in the history. */
export class RequestWitness implements Facts {
  readonly produces: ProduceWitness
  readonly #history: History
  readonly #consumes: ConsumeWitness
  readonly #links = new WeakMap<Connection, Link>()
  readonly #cursors = new WeakSet<Cursor>()
  readonly #learnGroups: () => void

  constructor(history: History, learnGroups: () => void) {
    this.#learnGroups = learnGroups
    this.#history = history
    this.produces = new ProduceWitness(history)
    this.#consumes = new ConsumeWitness(history)
  }

  requested(from: Connection, { apiKey }: RequestHeader, request: unknown): void {
    const link = apiKey === API_KEY.API_VERSIONS ? undefined : this.#linkOf(from)
    if (link === undefined) return
    const { client } = link
    link.lastRequestMs = this.#history.nowMs
    client.library ??= from.connection.library ?? from.connection.softwareName ?? null
    if (apiKey === API_KEY.PRODUCE) this.produces.requested(request as never, link)
    if (apiKey === API_KEY.FETCH) client.lastFetchMs = this.#history.nowMs
    if (apiKey === API_KEY.OFFSET_COMMIT || apiKey === API_KEY.TXN_OFFSET_COMMIT)
      this.#consumes.commitRequested(request as never)
    if (apiKey === API_KEY.SHARE_FETCH || apiKey === API_KEY.SHARE_ACKNOWLEDGE)
      this.#consumes.acknowledgementRequested(request as never)
  }

  /** A Produce response counts even if the recording is full, since its request would otherwise appear unanswered. */
  answered({ connection }: Connection, { incoming, request, response }: Exchange): void {
    if (incoming.header.apiKey !== API_KEY.PRODUCE || request === undefined) return
    this.produces.answered(request as never, ((connection.isOpen !== false && response) || undefined) as never)
  }

  listed(from: Connection, { name: topic, id: topicId }: TopicImage, listings: readonly Listing[]): void {
    for (const { index, offset } of listings)
      this.#at(from, { topic, topicId, index }, (partition) => partition.listed(offset))
  }

  fetching(from: Connection, cursor: Cursor, { isCommitted }: { isCommitted: boolean }): void {
    if (!this.#cursors.has(cursor)) this.#learnGroups()
    this.#cursors.add(cursor)
    this.#at(from, cursor, (partition, client) =>
      this.#consumes.fetching(partition, client, cursor.offset, isCommitted),
    )
  }

  delivered(from: Connection, cursor: Cursor, records: readonly (Buffer | FileRange)[]): void {
    this.#at(from, cursor, (partition, client) => this.#consumes.delivered(partition, client, cursor.offset, records))
  }

  shareFetching(from: Connection, { groupId, memberId }: Member, place: Place | undefined): void {
    const client = this.#linkOf(from)?.client
    if (client && place) this.#at(from, place, (partition) => this.#consumes.shareFetching(partition, client))
    else if (client) this.#consumes.sawShareConsumer(groupId, memberId, client)
  }

  acquired(from: Connection, _: Member, place: Place, { start, end }: Offsets): void {
    this.#at(from, place, (partition, client) => this.#consumes.acquired(partition, client, { from: start, to: end }))
  }

  acknowledged(from: Connection, { groupId }: Member): void {
    if (this.#linkOf(from)) this.#history.group(groupId).lastCommitMs = this.#history.nowMs
  }

  heard(from: Connection, { groupId, memberId }: Member): void {
    const link = this.#linkOf(from)
    if (link && memberId) this.#history.group(groupId).sawConsumer(link.client, memberId, this.#history.nowMs)
  }

  left(from: Connection, { groupId, memberId }: Member): void {
    if (this.#linkOf(from)) this.#history.groups.get(groupId)?.left(memberId)
  }

  lookedUp(from: Connection, groupId: string, place: Place, offset: number): void {
    if (offset >= 0) this.#at(from, place, (partition) => this.#consumes.lookedUp(partition, groupId, offset))
  }

  committed(from: Connection, place: Place, { groupId, memberId, offset, transactionalId }: Commit): void {
    const commit = { memberId, offset, isTransactional: transactionalId !== undefined, atMs: this.#history.nowMs }
    if (offset >= 0)
      this.#at(from, place, (partition, client) => this.#consumes.committed(partition, groupId, { ...commit, client }))
  }

  #at(from: Connection, place: Place, note: (partition: PartitionHistory, client: Client) => void): void {
    const link = this.#linkOf(from)
    if (link !== undefined && !isInternalTopic(place.topic)) note(this.#history.of(place), link.client)
  }

  /** Returns undefined for a connection that is not of the application, or if the recording is full. */
  #linkOf(from: Connection): Link | undefined {
    if (this.#history.isFull) return undefined
    const known = this.#links.get(from)
    if (known !== undefined || from.role !== 'application') return known
    const link = { client: this.#clientOf(from.clientId), lastRequestMs: this.#history.nowMs }
    this.#links.set(from, link)
    return link
  }

  #clientOf(clientId: string): Client {
    const { clients } = this.#history
    if (!clients.has(clientId)) {
      clients.set(clientId, {
        clientId,
        library: null,
        groupIds: new Set(),
        lastFetchMs: Number.NEGATIVE_INFINITY,
      })
      this.#history.countObject()
    }
    return clients.get(clientId)!
  }
}
