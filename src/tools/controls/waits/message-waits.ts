import type { ComingWrites } from '../../../api/activity/coming-writes.ts'
import type { RequestLog } from '../../../api/activity/request-log.ts'
import { clientText } from '../../../clients/identity.ts'
import type { Partition } from '../../../replica/partition.ts'
import { canDecode, decodedParts, misspeltFormats } from '../../local-cluster/cluster-records.ts'
import { type ClusterView, withRefusal } from '../../local-cluster/cluster-view.ts'
import { checkOptionNames } from '../../local-cluster/waits.ts'
import type { Decoding } from '../../records/decode-parts.ts'
import { decodedMessage, placeOf } from '../../records/messages.ts'
import type { ReadParts } from '../../records/read-parts.ts'
import type { KnownGroups } from '../application/known-groups.ts'
import { readElsewhere, writtenElsewhere } from '../application/misdirected.ts'
import type { DecodeOptions, MessageTest, MessageWaitOptions, StoredMessage, WaitOptions } from '../controls.ts'
import { committedPages, countCommitted } from '../messages.ts'
import type { Convert, TopicSource, TypedRead } from '../typed-topic.ts'

/**
 * How long to wait for a new leader's high watermark to catch up. Without a timeout, the wait would never end if too
 * few replicas are running.
 */
const HIGH_WATERMARK_MS = 2000

/** What a wait for records knows of the clients, to explain why the records are missing. */
export interface MessageSources {
  readonly view: ClusterView
  readonly requests: RequestLog
  readonly coming: ComingWrites
  readonly known: KnownGroups
}

/** Returns all committed records of a topic. */
export async function messagesOf(
  view: ClusterView,
  topic: string,
  options: Partial<DecodeOptions> = {},
): Promise<StoredMessage[]> {
  // `options` is a number if a test calls `topics.map(broker.messages)`, because `map` passes the array index as the
  // second argument. Skip the validation in that case, so that such a call works.
  if (typeof options !== 'number') checkOptionNames(options, ['decode'])
  return read(await currentPartitions(view, topic), decoderOf(view, topic, options.decode && 'schemas'))
}

function ensureDecodable(view: ClusterView, topic: string, decoding: Decoding | undefined): void {
  if (decoding !== 'schemas' || canDecode(view, topic)) return
  const advice =
    misspeltFormats(view, topic) ?? 'start with schemaRegistry: true, or with --schema-registry. For JSON, use topic()'
  throw new RangeError(`decoding needs a schema registry or the topic's formats: ${advice}`)
}

function decoderOf(view: ClusterView, topic: string, decoding: Decoding | false | undefined): Convert {
  if (!decoding) return async (messages) => messages
  ensureDecodable(view, topic, decoding)
  return async (messages) =>
    (await decodedParts(view, decoding, messages)).map(
      (parts, at) => decodedMessage(messages[at]!, parts) as StoredMessage,
    )
}

/** The reads of `topic()`. */
export function typedReads(sources: MessageSources, topic: string): Omit<TopicSource, 'produce'> {
  const { view } = sources
  const parsing =
    ({ decoding, convert }: TypedRead): Convert =>
    (messages) =>
      decoderOf(view, topic, decoding)(messages).then(convert)
  return {
    messages: async (how) => read(await currentPartitions(view, topic), parsing(how)),
    waitForMessages: (goal, options, how) => waitForMessages(sources, topic, goal, options, parsing(how)),
  }
}

async function currentPartitions(view: ClusterView, topic: string): Promise<Partition[]> {
  const known = view.topic(topic)
  await view.transactionsEnded()
  const leaders = await view.leadersOf(known)
  // Wait until each leader's high watermark is current. After all replicas of a partition have restarted, the high
  // watermark stays outdated until enough followers are in sync again.
  await view.waits.atMost(HIGH_WATERMARK_MS, () => leaders.every(({ partition }) => partition.knowsLatest))
  return leaders.map(({ partition }) => partition)
}

/** Reads a topic's committed records from the start, each time that it is called. */
export type MessagePages = () => AsyncIterable<readonly (readonly [StoredMessage, ReadParts])[]>

export interface PageOptions extends MessageWaitOptions {
  readonly decode: Decoding | undefined
  /** Whether the broker warns of what a reader should know, since the caller's format has no place for that. */
  readonly logsNotes: boolean
}

/**
 * Like `messagesOf`, or like `waitForMessages` if `count` is given, but keeps only one page of records in memory at a
 * time.
 */
export async function messagePages(
  sources: MessageSources,
  topic: string,
  { count, decode, logsNotes, ...wait }: PageOptions,
): Promise<MessagePages> {
  const { view } = sources
  ensureDecodable(view, topic, decode)
  const partitions = await (count === undefined
    ? currentPartitions(view, topic)
    : waitForCount(sources, topic, count, wait))
  let mustWarn = logsNotes
  return async function* () {
    for await (const page of committedPages(partitions)) {
      const parts = decode && (await decodedParts(view, decode, page))
      if (mustWarn && parts) mustWarn = !warnOfNote(view, page, parts)
      yield page.map((message, at) => [message, parts?.[at] ?? {}] as const)
    }
  }
}

function warnOfNote(view: ClusterView, page: readonly StoredMessage[], parts: readonly ReadParts[]): boolean {
  const at = parts.findIndex(({ key, value }) => key?.note ?? value?.note)
  const part = parts[at]?.key?.note ? 'key' : 'value'
  if (at >= 0) view.warn(`${placeOf(page[at]!, part)}: ${parts[at]![part]!.note}`)
  return at >= 0
}

function waitForCount(sources: MessageSources, topic: string, count: number, options: WaitOptions) {
  const { view } = sources
  const reader = new TopicReader(view, topic, (partitions) => countCommitted(partitions, count))
  let found = 0
  const look = async () => {
    const isEnding = view.hasEndingTransaction
    found = await reader.read()
    return found >= count && !isEnding && reader.hasLeaders ? reader.partitions : undefined
  }
  const state = () => `topic ${topic} has ${found} of ${count} records`
  return view.waits.until(look, () => [state(), reader.cause(sources, found)], options, { topic })
}

async function read(partitions: readonly Partition[], convert: Convert): Promise<StoredMessage[]> {
  const messages: StoredMessage[] = []
  for await (const page of committedPages(partitions)) messages.push(...page)
  return convert(messages)
}

/** Checks the arguments of `waitForMessages`, and returns the number of records to wait for. */
export function countOf(goal: number | MessageTest, options: MessageWaitOptions, more: readonly string[]): number {
  const isTest = typeof goal === 'function'
  checkOptionNames(options, ['timeoutMs', ...(isTest ? ['count'] : []), ...more])
  const count = isTest ? (options.count ?? 1) : goal
  if (Number.isInteger(count)) return count
  throw new TypeError(`waitForMessages needs a number of records, or a function that tests a record; got ${count}`)
}

/**
 * Waits for records in a topic. If `goal` is a number, resolves with all records once there are at least that many. If
 * `goal` is a predicate, resolves with the matching records.
 */
export async function waitForMessages(
  sources: MessageSources,
  topic: string,
  goal: number | MessageTest,
  options: MessageWaitOptions & Partial<DecodeOptions> = {},
  typed?: Convert,
): Promise<StoredMessage[]> {
  const { view } = sources
  const isTest = typeof goal === 'function'
  const count = countOf(goal, options, typed ? [] : ['decode'])
  const convert = typed ?? decoderOf(view, topic, options.decode && 'schemas')
  const reader = new TopicReader(view, topic, (partitions) => read(partitions, convert))
  let all: StoredMessage[] = []
  let found: StoredMessage[] = []
  const look = async () => {
    const isEnding = view.hasEndingTransaction
    all = await reader.read()
    found = isTest ? all.filter((message) => passes(goal, message)) : all
    return found.length >= count && !isEnding && reader.hasLeaders ? found : undefined
  }
  const state = () =>
    `topic ${topic} has ${found.length} of ${count} records${isTest ? ` that pass the test (${all.length} in all)` : ''}`
  return view.waits.until(look, () => [state(), reader.cause(sources, all.length)], options, { topic })
}

export function passes(test: MessageTest, message: StoredMessage): boolean {
  const result: unknown = test(message)
  // An async predicate is refused: its promise is truthy, so every record would match.
  if (typeof (result as Partial<Promise<unknown>> | undefined)?.then === 'function')
    throw new TypeError('the function of waitForMessages must not be async')
  return Boolean(result)
}

function refusedProduce(requests: RequestLog): string | undefined {
  const last = requests.list({ api: 'Produce' }).at(-1)
  return last?.error
    ? `the last Produce request, of ${clientText(last.clientId)}, failed with ${last.error}`
    : undefined
}

const noProduce = (requests: RequestLog): string | undefined =>
  requests.list({ api: 'Produce' }).length === 0 ? 'no client has sent a Produce request' : undefined

/**
 * A reader for polling a topic's committed records. The logs are read again only if they have changed since the last
 * poll.
 */
class TopicReader<Result> {
  /** A hint for the user about why records may be missing from the last read. Undefined if no reason is known. */
  #obstacle: string | undefined
  partitions: readonly Partition[] = []
  hasLeaders = true
  readonly #view: ClusterView
  readonly #topic: string
  readonly #read: (partitions: readonly Partition[]) => Promise<Result>
  #last: { readonly version: string; readonly result: Result } | undefined

  constructor(view: ClusterView, topic: string, read: (partitions: readonly Partition[]) => Promise<Result>) {
    this.#view = view
    this.#topic = topic
    this.#read = read
  }

  /** Returns the likely reason why the topic has only `found` records. */
  cause({ requests, coming, known }: MessageSources, found: number): string | undefined {
    const cause =
      this.#obstacle ??
      refusedProduce(requests) ??
      known.topicsOfTest.map((input) => readElsewhere(known, input)).find(Boolean) ??
      writtenElsewhere(coming, this.#topic) ??
      (found === 0 ? noProduce(requests) : undefined)
    return withRefusal(this.#view, cause)
  }

  async read(): Promise<Result> {
    const [view, topic] = [this.#view, this.#topic]
    const known = view.findTopic(topic)
    const leaders = Array.from({ length: known?.partitions.size ?? 0 }, (_, index) => view.findLeader(topic, index))
    const partitions = leaders.flatMap((leader) => leader?.partition ?? [])
    this.partitions = partitions
    this.hasLeaders = partitions.length === leaders.length
    if (known === undefined) this.#obstacle = view.describeMissing(topic)
    else if (!this.hasLeaders) this.#obstacle = `${topic}-${leaders.indexOf(undefined)} has no leader`
    else this.#obstacle = partitions.map(heldBack).find((cause) => cause !== undefined)
    const bounds = partitions.map(({ index, log }) => [
      index,
      log.logStartOffset,
      log.lastStableOffset(),
      log.sizeBytes,
    ])
    const version = `${known?.id} ${bounds}`
    if (version !== this.#last?.version) this.#last = { version, result: await this.#read(partitions) }
    return this.#last.result
  }
}

/** Says why consumers cannot read to the end of a partition, if they cannot. */
export function heldBack({ topic, index, log, highWatermark, lastStableOffset }: Partition): string | undefined {
  if (lastStableOffset < highWatermark)
    return `an open transaction holds back the records of ${topic}-${index} from offset ${lastStableOffset}`
  if (highWatermark < log.logEndOffset)
    return `the records of ${topic}-${index} from offset ${highWatermark} are not replicated to the ISR`
  return undefined
}
