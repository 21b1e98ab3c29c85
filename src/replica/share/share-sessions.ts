import { ErrorCode } from '../../../protocol/errors.ts'
import { idOf, type PartitionId, SESSION_EPOCH } from '../../../protocol/share/state.ts'
import type { ClientConnection } from '../../base/request.ts'

const MAX_EPOCH = 2 ** 31 - 1
/** A session keeps this many partitions that do not exist. The client may know of them before this broker does. */
const MAX_UNKNOWN_PARTITIONS = 1000

export interface SessionPartition extends PartitionId {
  /** Whether the next response must name it even without records: it is new, or has had an error. */
  isUnreported: boolean
}

/** The partitions that a member fetches from this broker. A request names only those that change. */
export class ShareSession {
  readonly groupId: string
  readonly memberId: string
  readonly connection: ClientConnection
  readonly partitions = new Map<string, SessionPartition>()
  /** That of the next request. */
  epoch = 1
  isClosed = false

  constructor(groupId: string, memberId: string, connection: ClientConnection) {
    this.groupId = groupId
    this.memberId = memberId
    this.connection = connection
  }

  /** Returns the partitions to fetch, a different one first each time so that none is left waiting. */
  update(
    added: readonly PartitionId[],
    forgotten: readonly PartitionId[],
    exists: (id: PartitionId) => boolean,
  ): SessionPartition[] {
    for (const { topicId, partition } of added) {
      const id = idOf({ topicId, partition })
      if (!this.partitions.has(id)) this.partitions.set(id, { topicId, partition, isUnreported: true })
    }
    for (const partition of forgotten) this.partitions.delete(idOf(partition))
    const all = [...this.partitions.values()]
    if (all.length > MAX_UNKNOWN_PARTITIONS) {
      for (const id of all.filter((one) => !exists(one)).slice(MAX_UNKNOWN_PARTITIONS)) this.partitions.delete(idOf(id))
    }
    const first = (this.epoch - 1) % all.length
    return first > 0 ? [...all.slice(first), ...all.slice(0, first)] : all
  }
}

/** The share sessions of this broker. A session ends by a request of its member, or with its connection. */
export class ShareSessions {
  /** By group id, then by member id. */
  readonly #groups = new Map<string, Map<string, ShareSession>>()
  readonly #watched = new WeakSet<ClientConnection>()
  readonly #maxSize: number
  readonly #onClosed: (session: ShareSession) => Promise<void>
  #size = 0

  constructor(maxSize: number, onClosed: (session: ShareSession) => Promise<void>) {
    this.#maxSize = maxSize
    this.#onClosed = onClosed
  }

  get size(): number {
    return this.#size
  }

  hasGroup(groupId: string): boolean {
    return this.#groups.has(groupId)
  }

  /** Replaces an earlier session of the member, which keeps its locks. */
  open(groupId: string, memberId: string, connection: ClientConnection): ShareSession | ErrorCode {
    if (connection.isOpen === false) return ErrorCode.SHARE_SESSION_NOT_FOUND
    const members = this.#groups.get(groupId) ?? new Map<string, ShareSession>()
    const old = members.get(memberId)
    if (!old && this.#size >= this.#maxSize) return ErrorCode.SHARE_SESSION_LIMIT_REACHED
    if (old) old.isClosed = true
    else this.#size++
    const session = new ShareSession(groupId, memberId, connection)
    this.#groups.set(groupId, members.set(memberId, session))
    if (!this.#watched.has(connection)) connection.whenClosed?.(() => this.#closeAllOf(connection))
    this.#watched.add(connection)
    return session
  }

  /** Returns the session of a request whose epoch is not OPEN. */
  resume(groupId: string, memberId: string, epoch: number): ShareSession | ErrorCode {
    const session = this.#groups.get(groupId)?.get(memberId)
    if (!session) return ErrorCode.SHARE_SESSION_NOT_FOUND
    if (epoch === SESSION_EPOCH.CLOSE) return session
    if (epoch !== session.epoch) return ErrorCode.INVALID_SHARE_SESSION_EPOCH
    session.epoch = epoch === MAX_EPOCH ? 1 : epoch + 1
    return session
  }

  /** Resolves when the records of the member are given back. */
  async close(session: ShareSession): Promise<void> {
    if (session.isClosed) return
    session.isClosed = true
    const members = this.#groups.get(session.groupId)!
    members.delete(session.memberId)
    if (members.size === 0) this.#groups.delete(session.groupId)
    this.#size--
    await this.#onClosed(session)
  }

  #closeAllOf(connection: ClientConnection): void {
    for (const members of this.#groups.values()) {
      for (const session of members.values()) if (session.connection === connection) void this.close(session)
    }
  }
}
