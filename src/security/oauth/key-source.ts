import type { Logger } from '../../base/logger.ts'
import { type ReadUrl, urlForLog } from '../../base/read-url.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import { decodeTextFile } from '../../base/text-file.ts'
import type { Clock, Timers } from '../../base/time.ts'

export interface KeySourceSettings {
  readonly url: URL
  readonly refreshMs: number
  readonly backoffMs: number
  readonly maxBackoffMs: number
}

export interface KeySourcePorts {
  readonly clock: Clock
  readonly timers: Timers
  readonly logger: Logger
  readonly readUrl: ReadUrl
}

/** How long an authentication waits for the issuer's signing keys to be refreshed before it uses the cached keys. */
const MAX_REFRESH_WAIT_MS = 1000
/**
 * A token with an unknown key id triggers a reload of the key set. Any client can send such tokens, so these reloads
 * are at least this far apart.
 */
const UNKNOWN_KEY_INTERVAL_MS = 5000
const FILE_REFRESH_MS = 1000

/**
 * Loads and caches the JSON Web Key Set with which OAuth tokens are verified. The keys are loaded on demand, and only
 * one load runs at a time. If a load fails, the old keys stay in use.
 */
export class KeySource<Keys> {
  readonly #settings: KeySourceSettings
  readonly #ports: KeySourcePorts
  readonly #parse: (json: unknown) => Keys
  #keys: Keys | undefined
  #reading: Promise<void> | undefined
  #nextReadMs = Number.NEGATIVE_INFINITY
  #unknownKeyMs = Number.NEGATIVE_INFINITY
  #failures = 0
  #problem = ''

  /** Creates the key source. `parse` converts the JSON to keys, and must throw if the JSON is not a key set. */
  constructor(settings: KeySourceSettings, ports: KeySourcePorts, parse: (json: unknown) => Keys) {
    this.#settings = settings
    this.#ports = ports
    this.#parse = parse
  }

  /** Returns the issuer's current signing keys. Rejects if no attempt to read them has succeeded yet. */
  async current(): Promise<Keys> {
    const { clock, timers } = this.#ports
    if (clock.monotonicMs() >= this.#nextReadMs) {
      const reading = this.#read()
      // If the last refresh of the keys failed, this one may fail too. So let the login use the cached keys instead
      // of waiting.
      const waitMs = this.#failures === 0 ? MAX_REFRESH_WAIT_MS : 0
      await (this.#keys === undefined ? reading : new Scheduler(timers).atMost(waitMs, reading))
    }
    if (this.#keys === undefined) throw new Error(this.#problem)
    return this.#keys
  }

  /**
   * Reloads the key set after a token has named an unknown key id, because the issuer may have published a new key.
   * These reloads are rate-limited.
   */
  async afterUnknownKey(): Promise<Keys> {
    const nowMs = this.#ports.clock.monotonicMs()
    if (nowMs - this.#unknownKeyMs >= UNKNOWN_KEY_INTERVAL_MS) {
      this.#unknownKeyMs = nowMs
      void this.#read()
    }
    await this.#reading
    return this.#keys!
  }

  #read(): Promise<void> {
    this.#reading ??= this.#load().finally(() => {
      this.#reading = undefined
    })
    return this.#reading
  }

  async #load(): Promise<void> {
    const { url, refreshMs, backoffMs, maxBackoffMs } = this.#settings
    const { clock, logger, readUrl } = this.#ports
    try {
      this.#keys = this.#keysIn(decodeTextFile(await readUrl(url)))
      this.#failures = 0
      this.#nextReadMs = clock.monotonicMs() + (url.protocol === 'file:' ? FILE_REFRESH_MS : refreshMs)
    } catch (error) {
      this.#problem = `the keys at ${urlForLog(url)} cannot be read: ${(error as Error).message}`
      // Logins keep working with the old keys, so a failed refresh would go unnoticed without this warning. If there
      // are no keys yet, no warning is needed: every login fails, and the reason is logged then.
      if (this.#keys !== undefined && this.#failures === 0) logger.warn(`${this.#problem}; the old keys stay in use`)
      this.#nextReadMs = clock.monotonicMs() + Math.min(maxBackoffMs, backoffMs * 2 ** Math.min(this.#failures++, 30))
    }
  }

  #keysIn(text: string): Keys {
    try {
      return this.#parse(JSON.parse(text))
    } catch (cause) {
      // Do not reuse the error message of JSON.parse. It quotes the input, which could be a private key.
      throw new Error('it is not a JSON Web Key Set such as {"keys":[...]}', { cause })
    }
  }
}
