import { API_KEY, type ApiKey, apiByKey } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { ownError } from '../../api/witness/first-error.ts'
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
  /** The number of each error code, by API key. */
  readonly #errors = new Map<number, Map<number, number>>()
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

  /** Counts the error codes of a response. As in Apache Kafka, each partition counts, and so does NONE. */
  readonly countErrors = (apiKey: number, response: unknown): void => {
    if (!this.#errors.has(apiKey)) this.#errors.set(apiKey, new Map([[ErrorCode.NONE, 0]]))
    countCodes(response, this.#errors.get(apiKey)!)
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
      QUANTILES.map((quantile) => ({ value: times.quantile(Number(quantile), nowMs), labels: { request, quantile } })),
    )
    const counts = all.map(({ request, times }) => ({ value: times.count, labels: { request } }))
    const errors = [...this.#errors].flatMap(([apiKey, codes]) => {
      const request = apiByKey(apiKey as ApiKey).name
      return Array.from(codes, ([code, value]) => ({ value, labels: { request, error: errorName(code) } }))
    })
    return [
      counter(`${REQUESTS}_errors_total`, 'Error codes in responses.', errors),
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

function countCodes(part: unknown, counts: Map<number, number>): void {
  if (typeof part !== 'object' || part === null || ArrayBuffer.isView(part)) return
  if (Array.isArray(part)) {
    if (typeof part[0] === 'object') for (const element of part) countCodes(element, counts)
    return
  }
  const fields = part as { readonly [name: string]: unknown }
  const code = ownError(fields)
  if (code !== ErrorCode.NONE || 'errorCode' in fields) counts.set(code, (counts.get(code) ?? 0) + 1)
  // Records may be ranges of open files, which are no plain data.
  for (const name in fields) if (name !== 'records') countCodes(fields[name], counts)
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
