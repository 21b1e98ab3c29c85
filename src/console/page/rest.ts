const POLL_MS = 1500
/**
 * After a request, a page pauses for the request's duration times this factor. Slow requests are thus repeated less
 * often, which reduces the load on a large cluster.
 */
const REST_FACTOR = 20
const MAX_POLL_MS = 20_000

/**
 * Returns how long to wait before reloading a route's data. The wait depends on the faster of the last two requests, so
 * a single slow response does not lengthen it.
 */
export const restMs = (tookMs: number, tookBeforeMs: number): number =>
  Math.min(MAX_POLL_MS, Math.max(POLL_MS, REST_FACTOR * Math.min(tookMs, tookBeforeMs)))
