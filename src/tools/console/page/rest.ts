const POLL_MS = 1500
/**
 * The pause between two polls, as a multiple of the response time. A large cluster that answers slowly is therefore
 * polled less often, which reduces its load.
 */
const REST_FACTOR = 20
const MAX_POLL_MS = 20_000

/**
 * Returns how long the page waits before it polls the server again. The slower the server responds, the longer the
 * wait. Only the faster of the last two responses is used, so that one outlier has no effect.
 */
export const restMs = (tookMs: number, tookBeforeMs: number): number =>
  Math.min(MAX_POLL_MS, Math.max(POLL_MS, REST_FACTOR * Math.min(tookMs, tookBeforeMs)))
