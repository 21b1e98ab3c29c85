export const BREAKPOINTS_KEY = 'odradek.breakpoints'

/**
 * What happens to a client that is connected but silent. With `off` it times out as on Apache Kafka, with `suggest` the
 * log then names the flag, and with `on` it keeps its session and its transaction.
 */
export const BREAKPOINTS = ['off', 'suggest', 'on'] as const
export type Breakpoints = (typeof BREAKPOINTS)[number]

export const SUGGESTION = 'If it stands at a breakpoint, start the broker with --breakpoints'
