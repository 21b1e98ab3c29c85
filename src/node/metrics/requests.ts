import { API_KEY, type ApiKey, apiByKey } from '../../../protocol/api/index.ts'
import { counter, DurationHistogram, gauge, type Metric, QUANTILES } from '../../base/metrics.ts'
import type { Dispatch, IncomingRequest } from '../../base/request.ts'
import type { Clock } from '../../base/time.ts'

const REQUESTS = 'kafka_network_requestmetrics'
/** Matches the client ids with which followers fetch. */
export const FOLLOWER = /^broker-\d+-fetcher/

interface Counts {
  readonly request: string
  readonly byVersion: number[]
  readonly times: DurationHistogram
}

/** Counts requests by API and version, and measures the time until their response is ready. */
export class RequestMetrics {
  readonly #clock: Clock
  readonly #counts = new Map<number, Counts>()
  readonly #followers = newCounts('FetchFollower')
  readonly #consumers = newCounts('FetchConsumer')

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Wraps a dispatch function to measure its requests. */
  measured(dispatch: Dispatch): Dispatch {
    return async (request) => {
      const startMs = this.#clock.monotonicMs()
      try {
        return await dispatch(request)
      } finally {
        this.#record(request, startMs)
      }
    }
  }

  metrics(): Metric[] {
    const nowMs = this.#clock.monotonicMs()
    const all = [...this.#counts.values(), this.#followers, this.#consumers].filter(({ times }) => times.count > 0)
    const requests = all.flatMap(({ request, byVersion }) =>
      byVersion.flatMap((value, version) =>
        value === undefined ? [] : [{ value, labels: { request, version: String(version) } }],
      ),
    )
    const quantiles = all.flatMap(({ request, times }) =>
      QUANTILES.map((part) => ({ value: times.quantile(part, nowMs), labels: { request, quantile: String(part) } })),
    )
    const counts = all.map(({ request, times }) => ({ value: times.count, labels: { request } }))
    return [
      counter(`${REQUESTS}_requests_total`, 'Requests by API and version.', requests),
      gauge(`${REQUESTS}_totaltimems`, 'Milliseconds from a request to its response.', quantiles),
      counter(`${REQUESTS}_totaltimems_count`, 'Requests by API.', counts),
    ]
  }

  #record({ header }: IncomingRequest, startMs: number): void {
    const { apiKey, apiVersion, clientId } = header
    const nowMs = this.#clock.monotonicMs()
    let counts = this.#counts.get(apiKey)
    if (counts === undefined) {
      // Unknown API keys are not counted, because a client could send arbitrary keys, and each would create a new time
      // series.
      const api = apiByKey(apiKey as ApiKey)
      if (api === undefined) return
      counts = newCounts(api.name)
      this.#counts.set(apiKey, counts)
    }
    add(counts, apiVersion, nowMs, startMs)
    if (apiKey === API_KEY.FETCH)
      add(FOLLOWER.test(clientId ?? '') ? this.#followers : this.#consumers, apiVersion, nowMs, startMs)
  }
}

const newCounts = (request: string): Counts => ({ request, byVersion: [], times: new DurationHistogram() })

/**
 * The highest API version that gets its own request counter. Without a limit, a client could create thousands of
 * counters by sending invalid versions.
 */
const MAX_VERSION = 100

function add({ byVersion, times }: Counts, version: number, nowMs: number, startMs: number): void {
  if (version >= 0 && version <= MAX_VERSION) byVersion[version] = (byVersion[version] ?? 0) + 1
  times.record(nowMs - startMs, nowMs)
}
