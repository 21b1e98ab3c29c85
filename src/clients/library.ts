// Tells a client's library from its requests. A client id that a user may have chosen is no clue.
import type { FetchRequest } from '../../protocol/api/01-fetch.ts'
import type { JoinGroupRequest } from '../../protocol/api/11-join-group.ts'
import type { ApiVersionsRequest } from '../../protocol/api/18-api-versions.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import type { Library, RequestHeader } from '../base/request.ts'

/** The software names that libraries send in ApiVersions (KIP-511). */
const NAMES: Readonly<Record<Library, RegExp>> = {
  Java: /^apache-kafka-java$/,
  librdkafka: /rdkafka|^confluent-kafka/,
  kafkajs: /^kafkajs$/,
  Platformatic: /^platformatic-kafka$/,
  'franz-go': /^(kgo|franz-go)$/,
  Sarama: /^sarama$/,
  'kafka-go': /^kafka-go$/,
  aiokafka: /^aiokafka$/,
  'kafka-python': /^kafka-python$/,
  Odradek: /^odradek$/,
}

const LIBRARIES = Object.keys(NAMES) as Library[]
const NAMED_SINCE = 3
/** Platformatic 2 sends this version of ApiVersions, which has no name, before each login. */
const PLATFORMATIC_2_BEFORE_LOGIN = 1

const { API_VERSIONS, METADATA, FETCH, JOIN_GROUP, SYNC_GROUP, HEARTBEAT, CONSUMER_GROUP_HEARTBEAT } = API_KEY
const TELLING: readonly number[] = [
  API_VERSIONS,
  METADATA,
  FETCH,
  JOIN_GROUP,
  SYNC_GROUP,
  HEARTBEAT,
  CONSUMER_GROUP_HEARTBEAT,
]

interface Signature {
  readonly library: Library
  /** The versions in which the library sends the APIs of TELLING. */
  readonly versions: Readonly<Record<number, readonly number[]>>
  /** Whether the library sends ApiVersions only on its first connection. */
  readonly asksOnce?: true
  /** The versions of the Metadata request that always follows its ApiVersions. */
  readonly firstMetadata?: readonly number[]
  /** Returns whether a request shows the library by itself, as it must after a restart of the broker. */
  isOwn?(header: RequestHeader, request: unknown): boolean
  /** What its Fetch has in place of a session. */
  readonly sessionId?: number
}

const upTo = (last: number): number[] => Array.from({ length: last + 1 }, (_, version) => version)

const FLEXIBLE: Signature['versions'] = {
  [METADATA]: [9, 10, 11, 12, 13],
  [FETCH]: [12, 13, 14, 15, 16, 17, 18],
  [JOIN_GROUP]: [6, 7, 8, 9],
  [SYNC_GROUP]: [4, 5],
  [HEARTBEAT]: [4],
  [CONSUMER_GROUP_HEARTBEAT]: [0, 1],
}

/** The libraries that open connections without naming themselves. */
const SIGNATURES: readonly Signature[] = [
  {
    // From 1.12 on. Java 2.3 has the same versions for groups, but asks for them on every connection.
    library: 'kafkajs',
    versions: {
      [API_VERSIONS]: [2],
      [METADATA]: [5, 6],
      [FETCH]: [7, 11],
      [JOIN_GROUP]: [2, 4, 5],
      [SYNC_GROUP]: [1, 3],
      [HEARTBEAT]: [1, 3],
    },
    asksOnce: true,
    firstMetadata: [5, 6],
    isOwn: ({ apiKey, apiVersion }, request) =>
      (apiKey === FETCH && apiVersion === 11 && isFetchOfKafkajs(request as FetchRequest)) ||
      (apiKey === JOIN_GROUP && (request as JoinGroupRequest).protocols[0]?.name === 'RoundRobinAssigner'),
  },
  {
    // 2.1 to 2.3 name themselves on their first connection. With `api_version`, no connection asks.
    library: 'kafka-python',
    versions: {
      [API_VERSIONS]: [0],
      [METADATA]: upTo(8),
      [FETCH]: upTo(10),
      [JOIN_GROUP]: upTo(5),
      [SYNC_GROUP]: upTo(3),
      [HEARTBEAT]: upTo(3),
    },
    asksOnce: true,
    firstMetadata: [0],
    isOwn: ({ clientId }) => /^kafka-python-2\.\d+\.\d+$/.test(clientId ?? ''),
  },
  { library: 'Platformatic', versions: { ...FLEXIBLE, [API_VERSIONS]: [PLATFORMATIC_2_BEFORE_LOGIN] }, asksOnce: true },
  // From 1.21 on it names itself on every connection.
  { library: 'franz-go', versions: FLEXIBLE, asksOnce: true },
  {
    library: 'aiokafka',
    versions: {
      [API_VERSIONS]: [0],
      [METADATA]: [5],
      [FETCH]: [11],
      [JOIN_GROUP]: [5],
      [SYNC_GROUP]: [3],
      [HEARTBEAT]: [1],
    },
    // kafka-go's Client sends the same version, with -1.
    sessionId: 0,
  },
  {
    library: 'kafka-go',
    versions: {
      [API_VERSIONS]: [0],
      [METADATA]: [6, 8],
      [FETCH]: [10],
      [JOIN_GROUP]: [1, 2],
      [SYNC_GROUP]: [0],
      [HEARTBEAT]: [0],
    },
  },
]

/** Collects what the requests of one connection say about its library. */
export class LibraryClues {
  /** Undefined while the requests fit no library, or more than one. */
  library: Library | undefined
  #fitting = SIGNATURES
  #hasAskedForVersions = false
  #lastApiKey = -1

  /** @param isUsedByClient whether another connection of the same client is known to be of a library */
  note(header: RequestHeader, request: unknown, isUsedByClient: (library: Library) => boolean): void {
    const { apiKey, apiVersion } = header
    if (apiKey === API_VERSIONS && apiVersion >= NAMED_SINCE) {
      const { clientSoftwareName } = request as ApiVersionsRequest
      this.library = LIBRARIES.find((library) => NAMES[library].test(clientSoftwareName))
      this.#fitting = []
    }
    if (this.#fitting.length === 0 || !TELLING.includes(apiKey)) return
    const fetch = apiKey === FETCH ? (request as FetchRequest) : undefined
    const followsVersions = this.#lastApiKey === API_VERSIONS && apiKey !== API_VERSIONS
    this.#lastApiKey = apiKey
    this.#fitting = this.#fitting.filter(
      ({ versions, firstMetadata, sessionId = fetch?.sessionId }) =>
        versions[apiKey]?.includes(apiVersion) &&
        (fetch === undefined || fetch.sessionId === sessionId) &&
        (!followsVersions || !firstMetadata || (apiKey === METADATA && firstMetadata.includes(apiVersion))),
    )
    if (apiKey === API_VERSIONS) {
      this.#hasAskedForVersions = true
      this.library = undefined
      return
    }
    if (this.#fitting.length === 1 && this.#fitting[0]!.library === this.library) return
    const own = this.#fitting.find((signature) => signature.isOwn?.(header, request))
    if (own !== undefined) {
      this.#fitting = [own]
      this.library = own.library
      return
    }
    // The version of a Fetch shows little: many libraries have stopped at the same one.
    const isShown = ({ library, asksOnce }: Signature): boolean =>
      library === this.library ||
      ((asksOnce || this.#hasAskedForVersions) && isUsedByClient(library)) ||
      (fetch === undefined && this.#hasAskedForVersions)
    const shown = this.#fitting.filter(isShown)
    this.library = shown.length === 1 ? shown[0]!.library : undefined
  }
}

/** Returns whether a request shows version 1 of Platformatic or a later one, and undefined if it shows neither. */
export function showsPlatformatic1({ apiKey, apiVersion }: RequestHeader, request: unknown): boolean | undefined {
  if (apiKey !== API_VERSIONS) return undefined
  if (apiVersion === PLATFORMATIC_2_BEFORE_LOGIN) return false
  const { clientSoftwareName, clientSoftwareVersion } = request as ApiVersionsRequest
  return NAMES.Platformatic.test(clientSoftwareName) ? /^[01]\./.test(clientSoftwareVersion) : undefined
}

/** Other libraries use a session, or know the epoch or log start. */
const isFetchOfKafkajs = ({ replicaId, sessionEpoch, topics }: FetchRequest): boolean =>
  replicaId === -1 &&
  sessionEpoch === -1 &&
  topics.length > 0 &&
  topics.every(({ partitions }) => partitions.every((one) => one.currentLeaderEpoch === -1 && one.logStartOffset < 0))
