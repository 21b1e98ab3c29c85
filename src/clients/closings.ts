// Tells the end of a client's process from a connection that a living client has closed.
import { API_KEY } from '../../protocol/api/index.ts'
import type { Library } from '../base/request.ts'

/** The connections that one client has closed at the same time. */
export interface Closing {
  readonly startMs: number
  /** The number of the newest connection at that time. Later ones are of a successor, and take no part. */
  readonly lastNumber: number
  connections: number
  /** How many of them have fetched. */
  fetchers: number
}

/** The end of the conversation on one connection. */
export interface Link {
  fetches: boolean
  lastApiKey: number
  lastRequestMs: number
  /** The time between the last two requests. */
  lastGapMs: number
  /** Whether the last response had an error, such as REBALANCE_IN_PROGRESS. */
  wasRefused: boolean
  endMs: number
}

interface Circumstances {
  readonly closing: Closing
  /** Whether a connection with the same host and client id has outlasted this one. */
  readonly hasOthers: boolean
  readonly isReading: boolean
}

/** These libraries keep a connection when it is idle, and when a request times out. */
const NEVER_CLOSE: readonly (Library | undefined)[] = ['kafkajs', 'Platformatic']
/** Between kafka-go's heartbeat interval of 3 s and its timeout of 5 s. */
const KAFKA_GO_TIMEOUT_MS = 4500

export function isEndOfProcess(link: Link, library: Library | undefined, circumstances: Circumstances): boolean {
  const { closing, hasOthers, isReading } = circumstances
  if (NEVER_CLOSE.includes(library)) return true
  if (link.wasRefused || (library === 'kafka-go' && mayHaveEndedGeneration(link))) return false
  if (!hasOthers) return true
  // The others may belong to another process. Then this one has taken more connections with it. Those that are idle
  // prove little, since a library closes them together.
  return isReading && !link.fetches ? closing.fetchers > 0 : closing.connections > 1
}

/** kafka-go closes all its connections after a timeout, and when its Metadata request finds new partitions. */
const mayHaveEndedGeneration = ({ lastApiKey, lastGapMs, lastRequestMs, endMs }: Link): boolean =>
  lastApiKey === API_KEY.METADATA || Math.max(lastGapMs, endMs - lastRequestMs) >= KAFKA_GO_TIMEOUT_MS
