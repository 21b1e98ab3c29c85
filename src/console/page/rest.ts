const POLL_MS = 1500
/**
 * The wait before a page reloads its data is the duration of a recent request multiplied by this factor. A page
 * therefore does not keep a large cluster busy with slow requests.
 */
const REST_FACTOR = 20
const MAX_POLL_MS = 20_000

/**
 * Returns how long to wait before reloading a route's data, based on the durations of its last two requests. A single
 * slow response, as during an election, does not lengthen the wait.
 */
export const restMs = (tookMs: number, tookBeforeMs: number): number =>
  Math.min(MAX_POLL_MS, Math.max(POLL_MS, REST_FACTOR * Math.min(tookMs, tookBeforeMs)))
