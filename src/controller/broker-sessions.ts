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
 * Keeps the last heartbeat and metadata offset of each broker. This state is not stored in the metadata log, so a new
 * controller does not inherit it.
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
    this.#checkedMs = nowMs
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
   * Returns whether a broker's session is still running, even if the broker is fenced. Until the session expires, no
   * other process can register with the broker's id. This keeps a delayed request of an old process from replacing the
   * current registration.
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

  /** Returns whether a broker's last heartbeat has come through a proxy, whose end also closes that connection. */
  isProxied(brokerId: number): boolean {
    return this.#sessions.get(brokerId)?.connection?.isProxied ?? false
  }

  /** Ends the session of a broker that has shut down, so that a broker with the same id can register immediately. */
  endAfterShutdown(brokerId: number): void {
    const session = this.#sessions.get(brokerId)
    if (session) session.lastContactMs = Number.NEGATIVE_INFINITY
  }

  /**
   * Ends the session of a broker that a probe has found to be dead. `askedMs` is when the probe began. A broker that
   * has sent a heartbeat or registered again since then is alive after all. In that case the session is kept, and the
   * method returns false.
   */
  endStale({ id, epoch }: BrokerImage, askedMs: number): boolean {
    const session = this.#sessions.get(id)
    if (session?.epoch !== epoch || session.lastContactMs > askedMs) return false
    session.lastContactMs = Number.NEGATIVE_INFINITY
    return true
  }

  /**
   * Extends all broker sessions by the time that this process spent suspended, because no heartbeats could be read
   * during that time. Call this method every `intervalMs`, before checking for expired sessions. A call that is late by
   * a whole interval or more indicates a suspension.
   */
  discountSuspension(nowMs: number, intervalMs: number): void {
    const lateMs = nowMs - (this.#checkedMs ?? nowMs) - intervalMs
    this.#checkedMs = nowMs
    if (lateMs < intervalMs) return
    for (const session of this.#sessions.values())
      session.lastContactMs = Math.min(nowMs, session.lastContactMs + lateMs)
  }

  /**
   * Returns the next broker to fence: the one whose session expired first. Brokers are fenced one at a time, so that
   * each fencing sees the leader and ISR changes of the previous one.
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
   * Remembers the metadata offset at which a stopping broker's partitions got new leaders. The controlled shutdown can
   * finish once the other brokers have reached that offset.
   * @param moved true if the controller has just made more changes for this shutdown, so that `offset` must replace any
   *   offset remembered earlier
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
