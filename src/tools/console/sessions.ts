import { createHash } from 'node:crypto'
import { BoundedMap } from '../../base/bounded.ts'
import type { HostPort } from '../../base/network.ts'
import type { System } from '../../base/ports.ts'
import type { Timer } from '../../base/time.ts'
import { CONSOLE_CLIENT_ID } from '../../clients/identity.ts'
import type { Login } from '../../http/guards.ts'
import { HttpError } from '../../http/routes.ts'
import { isScram, type ScramMechanism } from '../../metadata/scram.ts'
import type { ClientSecurity } from '../../net/connector.ts'
import { VERSION } from '../../node/version.ts'
import { saslClient } from '../../security/sasl-client.ts'
import { Client, type ClientOptions } from '../client/client.ts'
import type { KnownBroker } from '../client/servers.ts'

const MAX_SESSIONS = 200
/**
 * The lifetime of the console's Kafka clients. After this time the console must connect and log in again. That makes
 * a password change on another cluster end a user's reads, and keeps an idle console from holding connections.
 */
const SESSION_MS = 60_000
const TIMEOUT_MS = 10_000

/** The settings with which the console connects to its cluster. */
export interface Target {
  readonly system: System
  readonly servers: readonly HostPort[]
  /**
   * The TLS and SASL settings for connecting to the cluster. If console users log in with their own Kafka credentials,
   * those replace the credentials given here.
   */
  readonly security: ClientSecurity
  /**
   * The SASL mechanisms to try, in order, with the name and password that a console user enters. An empty list turns
   * off per-user logins, and everyone shares the console's own credentials.
   */
  readonly mechanisms: readonly string[]
  /** Returns whether the cluster has a password of this user for a SCRAM mechanism, if the console can know that. */
  readonly hasScram?: (user: string, mechanism: ScramMechanism) => boolean
  readonly timeoutMs?: number | undefined
  /** Whether a broker shares the process with the console. */
  readonly isBesideBroker?: boolean
  readonly metadataVersion?: ClientOptions['metadataVersion']
}

export const isPasswordMechanism = (mechanism: string): boolean => mechanism === 'PLAIN' || isScram(mechanism)

export const isWrongLogin = (error: unknown): boolean => error instanceof HttpError && error.status === 401

/**
 * Returns whether a login failed because the console has reached its session limit. The brokers are not at fault in
 * that case.
 */
export const isOverloaded = (error: unknown): boolean => error instanceof HttpError && error.status === 429

/** Returns a key that identifies a login without containing its password. */
export const keyOf = (login: Login | undefined): string =>
  login === undefined ? '' : createHash('sha256').update(`${login.user}:${login.password}`).digest('hex')

/**
 * Caches the console's Kafka clients. Each login has one client for requests to brokers, and a separate client for
 * requests to the controller. A client is replaced when its connection ends.
 */
export class Sessions {
  readonly #target: Target
  readonly #current = new Map<string, Promise<Client>>()
  /** All open Kafka clients. When a client is replaced, it stays open for a while so that its requests can finish. */
  readonly #open = new Map<Client, Timer>()
  readonly #knownBrokers = new Map<number, KnownBroker>()
  /** The mechanism with which each login has last succeeded. A try with another one is a failed login in the broker's log. */
  readonly #mechanisms = new BoundedMap<string, string>(MAX_SESSIONS)
  #isClosed = false

  constructor(target: Target) {
    this.#target = target
  }

  /**
   * Returns the Kafka client for a login.
   *
   * @param version identifies the current state of the user's access rights. When the rights change, the caller passes
   *   a different value, and gets a newly logged-in client instead of the cached one.
   * @throws HttpError if the credentials are wrong, if too many users are logged in, or if no broker answers
   */
  async clientOf(
    login: Login | undefined,
    purpose: 'brokers' | 'controller' = 'brokers',
    version = '',
  ): Promise<Client> {
    const key = purpose + keyOf(login) + version
    const known = this.#current.get(key)
    if (known !== undefined) return known
    if (this.#current.size >= MAX_SESSIONS) throw new HttpError(429, 'The console has too many logins at a time.')
    const session = this.#connect(login)
    this.#current.set(key, session)
    const forget = () => this.#current.get(key) === session && this.#current.delete(key)
    try {
      const client = await session
      this.#keep(client, forget)
      return client
    } catch (error) {
      forget()
      throw error
    }
  }

  /**
   * Logs in anew, to learn whether a password still holds. If it does not, its cached clients are not used again.
   * @throws HttpError as `clientOf` does
   */
  async verify(login: Login | undefined): Promise<void> {
    if (login === undefined && this.#target.security.login === undefined) return
    try {
      await (await this.#connect(login)).close()
    } catch (error) {
      for (const key of this.#current.keys()) if (key.includes(keyOf(login))) this.#current.delete(key)
      throw error
    }
  }

  /** Returns the mechanism with which this login has last succeeded. */
  mechanismOf(login: Login | undefined): string | undefined {
    return this.#mechanisms.get(keyOf(login))
  }

  /** Takes over a mechanism that other sessions have found. */
  setMechanism(login: Login | undefined, mechanism: string): void {
    this.#mechanisms.set(keyOf(login), mechanism)
  }

  /** Orders the mechanisms so that a right password most likely passes at the first try. */
  #mechanismsFor(login: Login): string[] {
    const { mechanisms, hasScram } = this.#target
    const rankOf = (mechanism: string): number => {
      if (mechanism === this.mechanismOf(login)) return 0
      if (hasScram === undefined || !isScram(mechanism)) return 2
      return hasScram(login.user, mechanism) ? 1 : 3
    }
    return mechanisms.toSorted((one, other) => rankOf(one) - rankOf(other))
  }

  #keep(client: Client, forget: () => void): void {
    const { timers } = this.#target.system
    if (this.#isClosed) return void client.close()
    const retire = () => {
      if (!this.#open.has(client)) return
      forget()
      this.#open.get(client)!.cancel()
      this.#open.set(
        client,
        timers.after(client.timeoutMs, () => this.#end(client)),
      )
    }
    this.#open.set(client, timers.after(SESSION_MS, retire))
    client.onClose(retire)
  }

  #end(client: Client): Promise<void> {
    this.#open.get(client)?.cancel()
    this.#open.delete(client)
    return client.close()
  }

  async #connect(login: Login | undefined): Promise<Client> {
    const { system, servers, security, isBesideBroker, metadataVersion, timeoutMs = TIMEOUT_MS } = this.#target
    const logins = login
      ? this.#mechanismsFor(login).map((mechanism) => saslClient({ mechanism, ...login }, system.random))
      : []
    const options = {
      clientId: CONSOLE_CLIENT_ID,
      software: { name: 'odradek', version: VERSION },
      timeoutMs,
      isBesideBroker,
      metadataVersion,
      knownBrokers: this.#knownBrokers,
    }
    for (const each of login ? logins : [security.login]) {
      let isRefused = false
      // This callback is called not only when the broker refuses the login, but also when a TLS handshake fails. A
      // failed handshake must not be reported as wrong credentials.
      const onRefused = (_reason: string, code: 'ETLS' | 'EAUTH') => {
        isRefused ||= code === 'EAUTH'
      }
      try {
        const client = await Client.connect(system, servers, {
          ...options,
          security: { ...security, login: each, onRefused },
        })
        if (login) this.setMechanism(login, each!.mechanism)
        return client
      } catch (error) {
        if (!login || !isRefused) throw new HttpError(503, (error as Error).message)
      }
    }
    throw new HttpError(401, 'The user or the password is wrong.')
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all([...this.#open.keys()].map((client) => this.#end(client)))
  }
}
