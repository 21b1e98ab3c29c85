import { API_KEY } from '../../../protocol/api/index.ts'
import { apisOf } from '../../../protocol/kafka-releases.ts'
import { type OldVersionUse, RECENT_MS } from '../../../protocol/observations.ts'
import { BoundedMap } from '../../base/bounded.ts'
import type { Logger } from '../../base/logger.ts'
import { clientKey, clientText } from '../../clients/identity.ts'
import { apiName } from '../witness/failure.ts'

const MAX_USES = 200
/** A client that makes up its ids must not fill the log. */
const MAX_LINES = 100

/** Logs once that a client uses a version of an API that Apache Kafka 4 has removed (ADR 3), and keeps it for `doctor`. */
export class OldVersions {
  readonly #logger: Logger
  /** By API key. */
  readonly #oldest: number[] = []
  readonly #uses = new BoundedMap<string, OldVersionUse>(MAX_USES)
  readonly #logged = new Set<string>()

  /** @param isReleaseNamed whether odradek.as.version is set, so that all served versions are wanted */
  constructor(logger: Logger, isReleaseNamed: boolean) {
    this.#logger = logger
    if (!isReleaseNamed) for (const [name, [oldest]] of apisOf('4.0')) this.#oldest[API_KEY[name]] = oldest
  }

  served(client: Pick<OldVersionUse, 'clientId' | 'host'>, apiKey: number, version: number, nowMs: number): void {
    if (version >= (this.#oldest[apiKey] ?? 0)) return
    const { clientId, host } = client
    const [key, api] = [`${apiKey} ${clientKey(client)}`, apiName(apiKey)]
    this.#uses.set(key, { clientId, host, api, version, lastMs: nowMs })
    if (this.#logged.has(key) || this.#logged.size >= MAX_LINES) return
    this.#logged.add(key)
    this.#logger.info(
      `${clientText(clientId)} sends ${api} v${version}, which Apache Kafka 4 refuses. Upgrade it, or name your release with --as-version`,
      { host },
    )
  }

  recent(nowMs: number): OldVersionUse[] {
    return [...this.#uses.values()].filter(({ lastMs }) => nowMs - lastMs <= RECENT_MS)
  }

  clear(): void {
    this.#uses.clear()
  }
}
