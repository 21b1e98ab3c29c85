import { API_KEY, type ApiKey, type ApiOf } from '../../../protocol/api/index.ts'
import type { Referral } from '../../api/referral.ts'
import type { Logger } from '../../base/logger.ts'
import { NetworkError } from '../../base/network.ts'
import type { Timer, Timers } from '../../base/time.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { NetServer } from '../../net/server.ts'
import type { BrokerClient } from './broker-client.ts'

const ANSWER_MS = 2000
const RETRY_MS = 1000
/** A broker that has caught up may soon lead again. */
const CAUGHT_UP_MS = 50

export interface ClientReferralOptions {
  readonly nodeId: number
  readonly isEnabled: boolean
  /** Name of the inter-broker listener. */
  readonly listener: string
  readonly timers: Timers
  readonly logger: Logger
  readonly client: Pick<BrokerClient, 'send' | 'close'>
  readonly server: Pick<NetServer, 'connections' | 'closePorts' | 'reopenPorts' | 'divert' | 'destroyConnections'>
  /** Whether a listener has logins, or the broker an authorizer. */
  decidesAccess(): boolean
  image(): MetadataImage
}

/**
 * Sends clients on while this broker's metadata is outdated (ADR 36). It gets their answers from another broker. While
 * none answers, it closes its ports, so that clients try their next address. So does a broker that would decide logins
 * or rights, since its users and ACLs are outdated too.
 */
export class ClientReferral implements Referral {
  readonly listener: string
  readonly #options: ClientReferralOptions
  readonly #conditions = new Set<() => boolean>()
  #preferredId: number | undefined
  /** Defined while the ports are closed. */
  #retry: Timer | undefined
  #refusesAll = false
  #isClosed = false

  constructor(options: ClientReferralOptions) {
    this.#options = options
    this.listener = options.listener
  }

  get isActive(): boolean {
    if (this.#conditions.size === 0) return false
    for (const isOutdated of this.#conditions) if (!isOutdated()) this.#conditions.delete(isOutdated)
    return this.#conditions.size > 0
  }

  /** @param informedId a broker that is known to have newer metadata */
  referWhile(isOutdated: () => boolean, cause: string, informedId?: number): void {
    const { isEnabled, logger, server } = this.#options
    if (!isEnabled) return
    if (!this.isActive) logger.warn(`sending clients to other brokers until this one has caught up: ${cause}`)
    this.#conditions.add(isOutdated)
    this.#preferredId = informedId
    if (this.#options.decidesAccess()) this.#refuseAll()
    // Their requests wait for records, followers or members that will not come.
    for (const connection of [...server.connections]) if (connection.isHeldUp) connection.destroy()
  }

  #refuseAll(): void {
    const { server } = this.#options
    this.#refusesAll = true
    server.closePorts()
    // A port that the operating system has chosen stays open.
    server.divert((socket) => socket.destroy())
    server.destroyConnections()
    if (this.#retry === undefined) this.#reopenLater(CAUGHT_UP_MS)
  }

  async ask<Key extends ApiKey>(key: Key, body: ApiOf<Key>['request']['Input']): Promise<unknown> {
    const answer = await this.#firstAnswer(key, body)
    if (answer === undefined && this.isActive && this.#retry === undefined && !this.#isClosed) {
      this.#options.logger.warn('no other broker answers: closing the ports for clients until one does')
      this.#options.server.closePorts()
      this.#reopenLater()
    }
    return answer
  }

  close(): void {
    this.#isClosed = true
    this.#retry?.cancel()
    this.#options.client.close()
  }

  async #firstAnswer<Key extends ApiKey>(key: Key, body: ApiOf<Key>['request']['Input']): Promise<unknown> {
    const { client, image, nodeId } = this.#options
    const others = [...image().cluster.brokers.values()].filter(({ id }) => id !== nodeId)
    const rankOf = ({ id, fenced }: (typeof others)[number]) => (id === this.#preferredId ? 0 : fenced ? 2 : 1)
    for (const { id } of others.sort((one, other) => rankOf(one) - rankOf(other))) {
      const answer = await client.send(id, key, body, ANSWER_MS).catch(() => undefined)
      if (answer === undefined) continue
      this.#preferredId = id
      return answer
    }
    return undefined
  }

  #reopenLater(delayMs = RETRY_MS): void {
    if (!this.#isClosed) this.#retry = this.#options.timers.after(delayMs, () => void this.#maybeReopen())
  }

  async #maybeReopen(): Promise<void> {
    const { server, logger } = this.#options
    const probe = { topics: [], allowAutoTopicCreation: false }
    if (this.isActive && this.#refusesAll) return this.#reopenLater(CAUGHT_UP_MS)
    if (this.isActive && !(await this.#firstAnswer(API_KEY.METADATA, probe))) return this.#reopenLater()
    try {
      await server.reopenPorts()
      this.#retry = undefined
      // It may have become outdated again meanwhile.
      if (this.isActive && this.#refusesAll) return this.#refuseAll()
      this.#refusesAll = false
      server.divert(undefined)
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      logger.error(`cannot open a port again: ${error.message}`)
      this.#reopenLater()
    }
  }
}
