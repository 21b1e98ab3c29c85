import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { BROKER_LIMITS, REQUEST_LIMITS } from '../../protocol/request-limits.ts'
import { EncodedArray } from '../../protocol/schema/encoded-array.ts'
import { Slices } from '../base/slices.ts'
import { asWorkOf } from '../quota/request-usage.ts'
import { distinct } from './distinct.ts'
import { CloseConnection, type Handler } from './handler.ts'
import type { DecodedRequest, Respond } from './respond.ts'
import type { Services } from './services.ts'

/**
 * Describes how a large request is split into smaller requests. `asked` names the request's array that is split,
 * `answered` names the corresponding array of the response, and `elementsInPart` is the number of array elements in
 * each smaller request.
 */
type Division = readonly [asked: string, answered: string, elementsInPart: number]

/**
 * Says for each API how a large request is split into smaller requests ("parts"), which are handled one after another.
 */
export const DIVISIONS: Readonly<Record<string, Division>> = {
  MetadataRequest: ['topics', 'topics', 2048],
  FindCoordinatorRequest: ['coordinatorKeys', 'coordinators', 2048],
  // The requests below are split into parts of 1 item, because the answers to such parts can be cached. If a request
  // names one large group thousands of times, that group's answer is computed only once.
  OffsetFetchRequest: ['groups', 'groups', 1],
  DescribeGroupsRequest: ['groups', 'groups', 1],
  DescribeConfigsRequest: ['resources', 'results', 1],
  DescribeProducersRequest: ['topics', 'topics', 1],
  DescribeTransactionsRequest: ['transactionalIds', 'transactionStates', 1],
  ConsumerGroupDescribeRequest: ['groupIds', 'groups', 1],
  ShareGroupDescribeRequest: ['groupIds', 'groups', 1],
  StreamsGroupDescribeRequest: ['groupIds', 'groups', 1],
  DescribeShareGroupOffsetsRequest: ['groups', 'groups', 1],
}

/**
 * A request that names at most this many groups, topics or similar items is normally handled whole. Longer requests may
 * be split into smaller ones, so that other clients are served in between.
 */
const MAX_UNDIVIDED = 8
/**
 * Answers of at least this size are cached, in case a request names the same item twice. Smaller answers are cheaper to
 * recompute.
 */
const MIN_REUSED_BYTES = 1024
/** When a response is encoded incrementally, its small buffers are concatenated into chunks of this size. */
const CHUNK_BYTES = 64 * 1024

type Struct = Record<string, unknown>

/** The encoded response entries for one part of a large request that has been split. */
interface Part {
  readonly count: number
  readonly bytes: Buffer
}

/**
 * The total size of the responses that are currently being built piece by piece. It is tracked to limit their memory
 * use.
 */
interface Building {
  bytes: number
}

/**
 * Wraps `respond`, so that a request with a long array is handled as a series of smaller requests, and other clients
 * are served in between. Each partial response is encoded immediately, so that only its bytes stay in memory. Before
 * each partial response is added, the bytes built so far are checked against the limits on response size.
 */
export function inParts(respond: Respond, services: Services): Respond {
  const building: Building = { bytes: 0 }
  return (decoded) => {
    const { handler, request, incoming } = decoded
    const asked = dividedArray(handler, request)
    if (!asked?.length) return respond(decoded)
    const division = DIVISIONS[handler.request.name]!
    // Small requests are not split. `asked` holds the request's topics, groups or similar items. `body.elements` counts
    // the elements of all arrays in the request.
    const isSmall =
      asked.length <= Math.max(division[2], MAX_UNDIVIDED) && incoming.body.elements <= REQUEST_LIMITS.pieceElements
    // Large requests are not split while a test has injected faults. Fault injection must edit the response as an
    // object, but the response to a split request is already encoded.
    if (isSmall || services.faults?.isEmpty === false) return respond(decoded)
    const build = (answer: Respond) => new DividedResponse(services, decoded, division, building).build(answer, asked)
    return build(respond).catch((error) => {
      if (!(error instanceof ProtocolError)) throw error
      // The error response is built in parts, because it has an entry for every item of the large request.
      return build((part) => handler.refuse(part.request, error.code, part.context))
    })
  }
}

/**
 * Returns the request's array, such as its topics or groups, whose elements can be distributed over smaller requests.
 * Returns null or undefined if the request has no such array.
 */
export function dividedArray({ request: { name } }: Handler, request: unknown): readonly unknown[] | null | undefined {
  const division = DIVISIONS[name]
  return division && ((request as Struct)[division[0]] as unknown[] | null)
}

class DividedResponse {
  readonly #services: Services
  readonly #decoded: DecodedRequest
  readonly #division: Division
  readonly #building: Building
  readonly #answers = new EncodedArray()
  #unjoined: Buffer[] = []
  #unjoinedBytes = 0
  #bytes = 0

  constructor(services: Services, decoded: DecodedRequest, division: Division, building: Building) {
    this.#services = services
    this.#decoded = decoded
    this.#division = division
    this.#building = building
  }

  async build(respond: Respond, asked: readonly unknown[]): Promise<unknown> {
    const { handler, request, context } = this.#decoded
    const { apiVersion, usage } = context
    const [askedField, answeredField, size] = this.#division
    const slices = new Slices(this.#services)
    const reused = new Map<string | undefined, Part>()
    let response: Struct = {}
    try {
      for (let start = 0; start < asked.length; start += size) {
        // If the connection has closed, stop by throwing an error. Returning the entries built so far would make them
        // look like a complete response.
        if (context.connection.isOpen === false) throw new CloseConnection('the connection is closing')
        const elements = asked.slice(start, start + size)
        const key = size === 1 ? JSON.stringify(elements) : undefined
        let part = reused.get(key)
        if (part === undefined) {
          const ofPart = { ...this.#decoded, request: { ...(request as Struct), [askedField]: elements } }
          response = withBrokersOf(response, (await asWorkOf(usage, () => respond(ofPart))) as Struct)
          const answers = response[answeredField] as readonly unknown[]
          const bytes = asWorkOf(usage, () => handler.response.encodeElements(answeredField, apiVersion, answers))
          part = { count: answers.length, bytes }
          if (key !== undefined && part.bytes.length >= MIN_REUSED_BYTES) reused.set(key, part)
        }
        this.#add(part)
        if (slices.isOver) await slices.pause(0)
      }
    } finally {
      this.#building.bytes -= this.#bytes
    }
    this.#join()
    return { ...response, [answeredField]: this.#answers }
  }

  #add({ count, bytes }: Part): void {
    this.#bytes += bytes.length
    this.#building.bytes += bytes.length
    if (this.#bytes > REQUEST_LIMITS.responseBytes)
      this.#refuse(ErrorCode.INVALID_REQUEST, `its response exceeds ${REQUEST_LIMITS.responseBytes} bytes`)
    if (this.#building.bytes > BROKER_LIMITS.responseBytes)
      this.#refuse(ErrorCode.REQUEST_TIMED_OUT, `the responses being built exceed ${BROKER_LIMITS.responseBytes} bytes`)
    this.#answers.count += count
    if (bytes.length >= MIN_REUSED_BYTES) {
      this.#join()
      this.#answers.chunks.push(bytes)
      return
    }
    this.#unjoined.push(bytes)
    this.#unjoinedBytes += bytes.length
    if (this.#unjoinedBytes >= CHUNK_BYTES) this.#join()
  }

  #join(): void {
    if (this.#unjoined.length > 0) this.#answers.chunks.push(Buffer.concat(this.#unjoined))
    this.#unjoined = []
    this.#unjoinedBytes = 0
  }

  #refuse(code: ErrorCode, reason: string): never {
    const { handler, context } = this.#decoded
    this.#services.logger.warn(`${handler.request.name} of client ${context.clientId} refused: ${reason}`)
    throw new ProtocolError(code, reason)
  }
}

/**
 * Merges the broker lists of a Metadata response that is built in several parts. If an earlier part names a broker as a
 * leader, the merged list must contain that broker, even if the broker has been fenced since that part was built.
 */
function withBrokersOf(earlier: Struct, response: Struct): Struct {
  if (earlier.brokers === undefined) return response
  const brokers = [earlier.brokers, response.brokers].flat() as { nodeId: number }[]
  return { ...response, brokers: distinct(brokers, ({ nodeId }) => nodeId) }
}
