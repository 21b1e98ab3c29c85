import { setTimeout as sleep } from 'node:timers/promises'
import { SlabPool } from '../../../base/slabs.ts'
import { formatHostPort } from '../../../net/listener.ts'
import type { Client } from '../../../tools/client/client.ts'
import { isPassing } from '../../../tools/client/retry.ts'
import { CommandError } from '../common/command-error.ts'
import type { Bootstrap } from '../common/options.ts'
import { withClient } from '../common/with-client.ts'

const CLIENT_ID = 'odradek-dump'
const RETRY_MS = 200

/**
 * The cluster from which `odradek dump` copies data. The copying continues if a broker fails, even if that broker is
 * the bootstrap server.
 */
export class Source {
  readonly #bootstrap: Bootstrap
  /**
   * The broker addresses learned from the cluster's metadata. They serve as additional bootstrap servers when
   * reconnecting.
   */
  readonly #brokers = new Set<string>()
  /**
   * How long `odradek dump` keeps retrying without progress. It is undefined until the first connection succeeds, so a
   * failure to connect at the start is not retried.
   */
  #timeoutMs: number | undefined
  /** When the current streak of failures began. It is reset to undefined whenever the dump makes progress. */
  #failingSinceMs: number | undefined

  constructor(bootstrap: Bootstrap) {
    // A pool lets Fetch responses reuse buffers, which saves time on allocation and garbage collection.
    this.#bootstrap = { ...bootstrap, slabs: new SlabPool() }
  }

  /**
   * Resets the retry timeout. Call this whenever records have been copied, so that a dump gives up only when it stops
   * making progress.
   */
  progressed(): void {
    this.#failingSinceMs = undefined
  }

  /**
   * Calls `step` with a connected client. If a connection fails or a leader moves, retries `step` with a new client.
   * Throws a CommandError if the dump makes no progress for the length of the client's timeout.
   */
  async run<T>(step: (client: Client) => Promise<T>): Promise<T> {
    for (this.progressed(); ; await sleep(RETRY_MS)) {
      let isConnected = false
      const attempt = (client: Client) => {
        isConnected = true
        return step(client).finally(() => this.#remember(client))
      }
      try {
        const servers = [this.#bootstrap.servers, ...this.#brokers].join()
        return await withClient({ ...this.#bootstrap, servers }, attempt, CLIENT_ID)
      } catch (error) {
        // Give up on a permanent error. Also give up if no connection has ever succeeded (`#timeoutMs` is still unset),
        // because the address or the credentials are then probably wrong.
        if (this.#timeoutMs === undefined || (isConnected && !isPassing(error as Error))) throw error
        this.#failingSinceMs ??= performance.now()
        if (performance.now() - this.#failingSinceMs < this.#timeoutMs) continue
        throw new CommandError(
          `The dump has made no progress for ${this.#timeoutMs / 1000} s. ${(error as Error).message}`,
        )
      }
    }
  }

  #remember({ brokers, timeoutMs }: Client): void {
    this.#timeoutMs = timeoutMs
    for (const address of brokers.values()) this.#brokers.add(formatHostPort(address))
  }
}
