import { ErrorCode } from '../../../protocol/errors.ts'
import { SESSION_LIMITS } from '../../../protocol/share/limits.ts'
import { idOf, type PartitionId, SESSION_EPOCH } from '../../../protocol/share/state.ts'
import type { ClientConnection } from '../../base/request.ts'

const MAX_EPOCH = 2 ** 31 - 1

export interface SessionPartition extends PartitionId {
  /**
   * Whether the next response must include this partition even if it has no records. That is the case if the partition
   * is new in the session or has had an error.
   */
  isUnreported: boolean
  /** Whether its topic has existed during the session. */
  wasKnown?: boolean
}

/**
 * A share session, which remembers the partitions that a group member fetches from this broker. The member's requests
 * then need to list only the partitions to add or remove.
 */
export class ShareSession {
  readonly groupId: string
  readonly memberId: string
  readonly connection: ClientConnection
  readonly partitions = new Map<string, SessionPartition>()
  /**
   * The partitions in which the member has acquired records, as ids made by `idOf`. If the member replaces this session
   * with a new one, the set carries over.
   */
  readonly acquiredIn: Set<string>
  /** The epoch that the next request must have. */
  epoch = 1
  isClosed = false

  constructor(groupId: string, memberId: string, connection: ClientConnection, replaced?: ShareSession) {
    this.acquiredIn = replaced?.acquiredIn ?? new Set()
    this.groupId = groupId
    this.memberId = memberId
    this.connection = connection
  }
}

/**
 * Holds the share sessions of this broker. A session ends when the member asks to close the session, or when the
 * connection that opened the session closes.
 */
export class ShareSessions {
  /** The open sessions, by group id and then by member id. */
  readonly #groups = new Map<string, Map<string, ShareSession>>()
  readonly #watched = new WeakSet<ClientConnection>()
  readonly #maxSize: number
  readonly #onClosed: (session: ShareSession) => Promise<void>
  /** Returns the factor by which a small heap lowers the broker's limits. */
  readonly #scale: () => number
  #size = 0
  /** The number of partitions in all open sessions. */
  #partitionCount = 0

  constructor(maxSize: number, onClosed: (session: ShareSession) => Promise<void>, scale = () => 1) {
    this.#scale = scale
    this.#maxSize = maxSize
    this.#onClosed = onClosed
  }

  get partitionCount(): number {
    return this.#partitionCount
  }

  get size(): number {
    return this.#size
  }

  hasGroup(groupId: string): boolean {
    return this.#groups.has(groupId)
  }

  /** Opens a share session, replacing any that the member already has. The member keeps the records it has acquired. */
  open(groupId: string, memberId: string, connection: ClientConnection): ShareSession | ErrorCode {
    if (connection.isOpen === false) return ErrorCode.SHARE_SESSION_NOT_FOUND
    const members = this.#groups.get(groupId) ?? new Map<string, ShareSession>()
    const old = members.get(memberId)
    if (!old && this.#size >= this.#maxSize) return ErrorCode.SHARE_SESSION_LIMIT_REACHED
    if (old) old.isClosed = true
    else this.#size++
    this.#partitionCount -= old?.partitions.size ?? 0
    const session = new ShareSession(groupId, memberId, connection, old)
    this.#groups.set(groupId, members.set(memberId, session))
    if (!this.#watched.has(connection)) connection.whenClosed?.(() => this.#closeAllOf(connection))
    this.#watched.add(connection)
    return session
  }

  /**
   * Returns the existing share session that a request continues or closes, or an error code. This method is not used
   * for requests that open a session.
   */
  resume(groupId: string, memberId: string, epoch: number): ShareSession | ErrorCode {
    const session = this.#groups.get(groupId)?.get(memberId)
    if (!session) return ErrorCode.SHARE_SESSION_NOT_FOUND
    if (epoch === SESSION_EPOCH.CLOSE) return session
    if (epoch !== session.epoch) return ErrorCode.INVALID_SHARE_SESSION_EPOCH
    session.epoch = epoch === MAX_EPOCH ? 1 : epoch + 1
    return session
  }

  /**
   * Adds partitions to a session and removes others. Returns the partitions to fetch, in a rotating order so that no
   * partition is starved. Returns undefined if the session has exceeded a limit and must be closed.
   */
  update(
    session: ShareSession,
    added: readonly PartitionId[],
    forgotten: readonly PartitionId[],
    exists: (id: PartitionId) => boolean,
  ): SessionPartition[] | undefined {
    if (session.isClosed) return []
    const { partitions } = session
    const ofOthers = this.#partitionCount - partitions.size
    for (const { topicId, partition } of added) {
      const id = idOf({ topicId, partition })
      if (!partitions.has(id)) partitions.set(id, { topicId, partition, isUnreported: true })
    }
    for (const partition of forgotten) partitions.delete(idOf(partition))
    const all = [...partitions.values()]
    const scale = this.#scale()
    const keptUnknown = ofOthers < scale * SESSION_LIMITS.unknownOfBroker ? SESSION_LIMITS.unknownOfSession : 0
    if (added.length > 0 && all.length > keptUnknown) {
      for (const id of all.filter((one) => !exists(one)).slice(keptUnknown)) partitions.delete(idOf(id))
    }
    const fits =
      partitions.size <=
      Math.min(SESSION_LIMITS.partitionsOfSession, scale * SESSION_LIMITS.partitionsOfBroker - ofOthers)
    // Empty an oversized session right away, so that its partitions stop counting towards the broker-wide limit.
    if (!fits) partitions.clear()
    this.#partitionCount = ofOthers + partitions.size
    if (!fits) return undefined
    const first = (session.epoch - 1) % all.length
    return first > 0 ? [...all.slice(first), ...all.slice(0, first)] : all
  }

  /** Closes a session. Resolves when the records that its member has acquired are released. */
  async close(session: ShareSession): Promise<void> {
    if (session.isClosed) return
    session.isClosed = true
    const members = this.#groups.get(session.groupId)!
    members.delete(session.memberId)
    if (members.size === 0) this.#groups.delete(session.groupId)
    this.#size--
    this.#partitionCount -= session.partitions.size
    await this.#onClosed(session)
  }

  #closeAllOf(connection: ClientConnection): void {
    for (const members of this.#groups.values()) {
      for (const session of members.values()) if (session.connection === connection) void this.close(session)
    }
  }
}
