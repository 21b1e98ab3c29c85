import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import { REQUEST_LIMITS } from '../../../protocol/request-limits.ts'
import { EncodedArray } from '../../../protocol/schema/encoded-array.ts'
import { Slices } from '../../base/scheduling/slices.ts'
import { processMemory } from '../../base/system/memory.ts'
import { asWorkOf } from '../../quota/request-usage.ts'
import { distinct } from '../distinct.ts'
import { CloseConnection, type Handler } from '../handler.ts'
import type { Services } from '../services.ts'
import type { DecodedRequest, Respond } from './respond.ts'

/**
 * How to split a large request. For example, `['resources', 'results', 1]` handles the request's `resources` one at a
 * time, and joins the `results` of the responses.
 */
type Division = readonly [asked: string, answered: string, elementsInPart: number]

/**
 * Says for each API how a large request is split into smaller requests ("parts"), which are handled one after another.
 */
export const DIVISIONS: Readonly<Record<string, Division>> = {
  MetadataRequest: ['topics', 'topics', 2048],
  FindCoordinatorRequest: ['coordinatorKeys', 'coordinators', 2048],
  // The APIs below are handled one item at a time, so that each item's answer can be cached. If a request names the
  // same large group thousands of times, the broker then computes that group's answer only once.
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
 * A response entry of at least this size is cached, in case the request names the same topic or group again. Smaller
 * entries are cheaper to recompute than to cache.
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
 * Wraps `respond` to split a large request into smaller ones, so that other clients can be served in between. The
 * partial responses are encoded right away to save memory, and joined into one. Size limits are enforced as that
 * response grows.
 */
export function inParts(respond: Respond, services: Services): Respond {
  const building: Building = { bytes: 0 }
  services.memory?.meter('unfinishedResponses', () => building.bytes)
  return (decoded) => {
    const { handler, request, incoming } = decoded
    const asked = dividedArray(handler, request)
    if (!asked?.length) return respond(decoded)
    const division = DIVISIONS[handler.request.name]!
    // Small requests are not split. To be small, a request must name few topics or groups, and also have few array
    // elements overall, including nested ones such as partitions.
    const isSmall =
      asked.length <= Math.max(division[2], MAX_UNDIVIDED) && incoming.body.elements <= REQUEST_LIMITS.pieceElements
    // A large request is normally answered in parts, and each part is encoded as soon as it is ready. Fault injection
    // cannot edit an encoded response, so requests stay whole while a fault is active.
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
 * Returns the request's list of items, such as its topics or groups. A large request is split into smaller ones by
 * dividing up this list. Returns null or undefined if the request cannot be split.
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
        if (slices.isOver) await slices.giveWay(context.connection, handler.key)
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
    const limitBytes = (this.#services.memory ?? processMemory()).limitOf('unfinishedResponses')
    // One response alone may exceed the budget, or else its client would retry for ever.
    if (this.#building.bytes > Math.max(limitBytes, this.#bytes))
      this.#refuse(ErrorCode.REQUEST_TIMED_OUT, `the responses being built exceed ${limitBytes} bytes`)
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
 * Merges the broker lists from the parts of a large Metadata response. The lists can differ, because a broker may be
 * fenced while the parts are being built. Merging ensures that every leader named in the response is also listed as a
 * broker.
 */
function withBrokersOf(earlier: Struct, response: Struct): Struct {
  if (earlier.brokers === undefined) return response
  const brokers = [earlier.brokers, response.brokers].flat() as { nodeId: number }[]
  return { ...response, brokers: distinct(brokers, ({ nodeId }) => nodeId) }
}
