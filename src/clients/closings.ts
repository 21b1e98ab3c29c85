// Tells the end of a client's process from a connection that a living client has closed.
import { API_KEY } from '../../protocol/api/index.ts'
import type { Library } from '../base/request.ts'

/** A closed connection, and those that its client has closed just before or after it. */
export interface Closing {
  /** The number of the newest connection at that time. Later ones are of a successor, and take no part. */
  readonly lastNumber: number
  connections: number
  /** How many of them have fetched. */
  fetchers: number
}

/** The end of the conversation on one connection. */
export interface Conversation {
  fetches: boolean
  lastApiKey: number
  /** The time of the last request, or of the answer for which a member has waited. */
  lastActiveMs: number
  /** The silence before the last request. */
  lastGapMs: number
  /** The number of heartbeats since the last JoinGroup. */
  heartbeats: number
  /** Whether the last answer about its membership was an error, such as REBALANCE_IN_PROGRESS. */
  mustRejoin: boolean
  endMs: number
}

interface Circumstances {
  readonly closing: Closing
  /** Whether a connection with the same host and client id has outlasted this one. */
  readonly hasOthers: boolean
  readonly isReading: boolean
  readonly isPlatformatic1: boolean
}

/** Between kafka-go's heartbeat interval of 3 s and its timeout of 5 s. */
const KAFKA_GO_TIMEOUT_MS = 4500
/** Between Platformatic's heartbeat intervals of 3 s and 5 s, and its request timeout of 30 s. */
const PLATFORMATIC_TIMEOUT_MS = 8000
/** No connection counts as idle sooner. librdkafka closes one up to 2 s before its limit. */
const MIN_IDLE_MS = 2500
/** The end of a process closes its connections at once, but a proxy or a busy machine spreads that out. */
const USUAL_SPREAD_MS = 250
export const MAX_SPREAD_MS = 2000

/** A longer gap counts only if no request came in it, and one of the two was busy fetching, and so was not idle. */
export const areTogether = (first: Conversation, second: Conversation): boolean =>
  second.endMs - first.endMs <= USUAL_SPREAD_MS ||
  (second.lastActiveMs - first.endMs <= USUAL_SPREAD_MS &&
    [first, second].some((talk) => talk.fetches && silenceMs(talk) <= MIN_IDLE_MS))

export function isEndOfProcess(
  talk: Conversation,
  library: Library | undefined,
  circumstances: Circumstances,
): boolean {
  const { closing, hasOthers, isReading, isPlatformatic1 } = circumstances
  // These keep a connection when it is idle, and when a request times out.
  if (library === 'kafkajs' || (library === 'Platformatic' && isPlatformatic1)) return true
  if (library === 'kafka-go') return !mayHaveEndedGeneration(talk)
  // Version 2 closes only a connection that is idle, or whose request has timed out.
  if (library === 'Platformatic' && !mayHaveIdled(talk) && longestSilenceMs(talk) < PLATFORMATIC_TIMEOUT_MS) return true
  if (library === undefined && talk.mustRejoin) return false
  // The others close one connection at a time, except for those that are idle. A process takes all of its own with it,
  // but what stays open may be of another process.
  if (talk.fetches) return !hasOthers || closing.connections > 1
  if (isReading && closing.fetchers > 0) return true
  return !mayHaveIdled(talk) && (!hasOthers || (!isReading && closing.connections > 1))
}

const silenceMs = ({ lastActiveMs, endMs }: Conversation): number => endMs - lastActiveMs
const longestSilenceMs = (talk: Conversation): number => Math.max(silenceMs(talk), talk.lastGapMs)

/** A connection that has lasted from one heartbeat to the next is never idle for long enough. */
const mayHaveIdled = (talk: Conversation): boolean => talk.heartbeats < 2 && silenceMs(talk) > MIN_IDLE_MS

/**
 * kafka-go closes all its connections when it must rejoin, when its Metadata request finds new partitions, and after a
 * timeout. A broker that stood still reads the request that timed out just before the end of the connection.
 */
const mayHaveEndedGeneration = (talk: Conversation): boolean =>
  talk.mustRejoin || talk.lastApiKey === API_KEY.METADATA || longestSilenceMs(talk) >= KAFKA_GO_TIMEOUT_MS
