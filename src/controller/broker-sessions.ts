import type { BrokerEpoch, Offset } from '../base/brand.ts'
import type { ClientConnection } from '../base/request.ts'
import { type BrokerImage, isActive, type MetadataImage } from '../metadata/image.ts'

interface Session {
  epoch: BrokerEpoch
  /** The time of the broker's last contact, on the monotonic clock. */
  lastContactMs: number
  /** The offset up to which the broker has applied the metadata log. */
  metadataOffset: Offset
  /**
   * The offset of the last metadata record written for the broker's controlled shutdown, or undefined if the shutdown
   * has not begun.
   */
  shutdownOffset: Offset | undefined
  /** The connection on which the broker's last heartbeat arrived. */
  connection: ClientConnection | undefined
}

/**
 * Keeps the last heartbeat and metadata offset of each broker. This state is not in the metadata log: a new controller
 * starts without it.
 */
export class BrokerSessions {
  readonly #sessions = new Map<number, Session>()
  readonly #registrationOffsets = new Map<number, Offset>()
  readonly #timeoutMs: number
  #checkedMs: number | undefined

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs
  }

  /**
   * Called when this node becomes the active controller. Starts a session for each unfenced broker, so that the broker
   * has one session timeout in which to contact this controller. `exceptBroker` is the id of a broker that is known to
   * have stopped, and gets no session.
   */
  activate(image: MetadataImage, nowMs: number, exceptBroker: number | undefined): void {
    for (const broker of image.cluster.brokers.values()) {
      if (!broker.fenced && broker.id !== exceptBroker) this.contact(broker.id, broker.epoch, nowMs)
    }
  }

  contact(
    brokerId: number,
    epoch: BrokerEpoch,
    nowMs: number,
    metadataOffset: Offset = -1,
    connection?: ClientConnection,
  ): void {
    const session = this.#sessions.get(brokerId)
    if (session?.epoch === epoch) {
      session.lastContactMs = nowMs
      session.connection = connection
      session.metadataOffset = Math.max(session.metadataOffset, metadataOffset)
    } else {
      this.#sessions.set(brokerId, {
        epoch,
        lastContactMs: nowMs,
        metadataOffset,
        shutdownOffset: undefined,
        connection,
      })
    }
  }

  /**
   * Returns whether a registered broker, fenced or not, has an unexpired session. While this method returns true, the
   * controller refuses to register another process under the broker's id. A delayed registration request therefore
   * cannot replace the current registration.
   */
  isLive({ id, epoch }: BrokerImage, nowMs: number): boolean {
    const session = this.#sessions.get(id)
    return session?.epoch === epoch && nowMs - session.lastContactMs < this.#timeoutMs
  }

  /**
   * Returns whether the connection on which a broker sent its last heartbeat is still open. That connection closes when
   * the broker's process ends.
   */
  isConnected(brokerId: number): boolean {
    return this.#sessions.get(brokerId)?.connection?.isOpen ?? false
  }

  /** Ends the session of a broker that has shut down: its id can register again at once. */
  endAfterShutdown(brokerId: number): void {
    const session = this.#sessions.get(brokerId)
    if (session) session.lastContactMs = Number.NEGATIVE_INFINITY
  }

  /**
   * Ends a broker's session after a check has found that the broker's process has ended. `askedMs` is the time at which
   * that check began. Does nothing and returns false if the broker has sent a heartbeat or registered again since then.
   */
  endStale({ id, epoch }: BrokerImage, askedMs: number): boolean {
    const session = this.#sessions.get(id)
    if (session?.epoch !== epoch || session.lastContactMs > askedMs) return false
    session.lastContactMs = Number.NEGATIVE_INFINITY
    return true
  }

  /**
   * Prevents broker sessions from expiring merely because this process was suspended. This method must be called every
   * `intervalMs`, before the check for expired sessions. If a call is late by `intervalMs` or more, heartbeats may be
   * waiting unread, so the method extends the sessions by the length of the delay.
   */
  discountSuspension(nowMs: number, intervalMs: number): void {
    const lateMs = nowMs - (this.#checkedMs ?? nowMs) - intervalMs
    this.#checkedMs = nowMs
    if (lateMs < intervalMs) return
    for (const session of this.#sessions.values())
      session.lastContactMs = Math.min(nowMs, session.lastContactMs + lateMs)
  }

  /**
   * Returns the next broker to fence: the unfenced broker whose session expired first. Only one broker is returned,
   * because fencing a broker changes the metadata that is needed to fence the next broker.
   */
  silentBroker(image: MetadataImage, nowMs: number): BrokerImage | undefined {
    const silent = [...image.cluster.brokers.values()].filter((broker) => !broker.fenced && !this.isLive(broker, nowMs))
    const lastContact = ({ id }: BrokerImage) => this.#sessions.get(id)?.lastContactMs ?? Number.NEGATIVE_INFINITY
    return silent.sort((one, other) => lastContact(one) - lastContact(other))[0]
  }

  setRegistrationOffset(brokerId: number, offset: Offset): void {
    this.#registrationOffsets.set(brokerId, offset)
  }

  /**
   * Returns the offset of a broker's registration record. If the broker registered before this controller became
   * active, that offset is unknown and `otherwise` is returned.
   */
  registrationOffset(brokerId: number, otherwise: Offset): Offset {
    return this.#registrationOffsets.get(brokerId) ?? otherwise
  }

  /**
   * Remembers the metadata log offset that the other brokers must reach before a broker can finish its controlled
   * shutdown. At that offset, they know the new leaders of the broker's partitions.
   *
   * @param moved whether the controller has just written records for the shutdown, such as leader changes. If not, an
   *   offset that was remembered earlier is kept.
   */
  setShutdownOffset(brokerId: number, offset: Offset, moved: boolean): void {
    const session = this.#sessions.get(brokerId)
    if (session && (moved || session.shutdownOffset === undefined)) session.shutdownOffset = offset
  }

  /** Returns whether all other active brokers have applied the records that moved leadership away from this broker. */
  isShutdownSeen(image: MetadataImage, brokerId: number): boolean {
    const offset = this.#sessions.get(brokerId)?.shutdownOffset
    if (offset === undefined) return false
    const active = [...image.cluster.brokers.keys()].filter((id) => id !== brokerId && isActive(image, id))
    return active.every((id) => (this.#sessions.get(id)?.metadataOffset ?? -1) >= offset)
  }
}
