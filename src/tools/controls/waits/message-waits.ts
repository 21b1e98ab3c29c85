import type { ComingWrites } from '../../../api/activity/coming-writes.ts'
import type { RequestLog } from '../../../api/activity/request-log.ts'
import { BoundedMap } from '../../../base/bounded.ts'
import { clientText } from '../../../clients/identity.ts'
import type { Partition } from '../../../replica/partition.ts'
import { canDecode, decodedParts, misspeltFormats } from '../../local-cluster/cluster-records.ts'
import { type ClusterView, withRefusal } from '../../local-cluster/cluster-view.ts'
import { checkOptionNames, unlessInterrupted, WAIT_OPTIONS, WaitTimeout } from '../../local-cluster/waits.ts'
import type { Decoding } from '../../records/decode-parts.ts'
import type { LatestRecords } from '../../records/latest.ts'
import { decodedMessage, placeOf } from '../../records/messages.ts'
import type { ReadParts } from '../../records/read-parts.ts'
import type { KnownGroups } from '../application/known-groups.ts'
import { readElsewhere, writtenElsewhere } from '../application/misdirected.ts'
import type { DecodeOptions, MessageTest, MessageWaitOptions, ReadOptions, StoredMessage } from '../controls.ts'
import {
  committedPages,
  countCommitted,
  foldLatest,
  type LoggedRecord,
  type LogRange,
  latestPages,
  messagesIn,
  wholeLogs,
} from '../messages.ts'
import type { Convert, TopicSource, TypedRead } from '../typed-topic.ts'
import { AwaitedRecords } from './awaited-records.ts'
import { pagesAtLeaders, readAtLeaders } from './changing-leaders.ts'
import { CurrentState } from './current-state.ts'
import { type News, TopicFollower } from './topic-follower.ts'

/**
 * How long to wait for a leader's high watermark to catch up. Without a timeout, the wait would never end if too few
 * replicas are running.
 */
const HIGH_WATERMARK_MS = 2000
/** A wait in another process whose cursor was displaced reads its topic anew. */
const MAX_CURSORS = 64
const LOST = 'a leader has ended while it was read'

/** What a wait for records knows of the clients, to explain why the records are missing. */
export interface MessageSources {
  readonly view: ClusterView
  readonly requests: RequestLog
  readonly coming: ComingWrites
  readonly known: KnownGroups
  /** The topics for whose records a wait of this test has begun, and has not succeeded. */
  readonly missed: Set<string>
}

/** Checks the options of `messages`, and returns whether they ask for the latest record of each key. */
export function wantsLatest(options: ReadOptions, more: readonly string[]): boolean {
  // `options` is a number if a test calls `topics.map(broker.messages)`, because `map` passes the array index as the
  // second argument. Skip the validation in that case, so that such a call works.
  if (typeof options !== 'number') checkOptionNames(options, [...more, 'latest'])
  const { latest = false } = options
  if (typeof latest !== 'boolean') throw new TypeError(`latest must be true or false, got ${latest}`)
  return latest
}

/** Returns all committed records of a topic, or the latest of each key. */
export async function messagesOf(
  view: ClusterView,
  topic: string,
  options: ReadOptions & Partial<DecodeOptions> = {},
  typed?: Convert,
): Promise<StoredMessage[]> {
  const latest = wantsLatest(options, typed ? [] : ['decode'])
  const read = async (ranges: readonly LogRange[]): Promise<StoredMessage[]> => {
    const messages: StoredMessage[] = []
    for await (const page of latest ? latestPages(await foldLatest(ranges)) : committedPages(ranges))
      messages.push(...messagesIn(page))
    return messages
  }
  return view.waits.outsideOutage(async () => {
    const convert = typed ?? decoderOf(view, topic, options.decode && 'schemas')
    return convert(await readAtLeaders(view, wholeLogs(await currentPartitions(view, topic, { latest })), read))
  })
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
    messages: (options, how) => messagesOf(view, topic, options, parsing(how)),
    waitForMessages: (goal, options, how) => waitForMessages(sources, topic, goal, options, parsing(how)),
  }
}

async function currentPartitions(view: ClusterView, topic: string, options: MessageWaitOptions = {}) {
  let partitions = await leadingPartitions(view, topic)
  const state = new CurrentState(view)
  const look = () =>
    view.reading(partitions, state.obstacle(partitions)).catch((error) => unlessInterrupted(error) ?? LOST)
  if (!options.latest || (await look()) === undefined) return partitions
  const obstacle = async () => {
    partitions = await leadingPartitions(view, topic)
    return look()
  }
  await view.waits.untilNo(obstacle, `the latest records of topic ${topic} are not known`, options)
  return partitions
}

async function leadingPartitions(view: ClusterView, topic: string): Promise<Partition[]> {
  const known = view.topic(topic)
  await view.transactionsEnded()
  for (;;) {
    const partitions = (await view.leadersOf(known)).map(({ partition }) => partition)
    const ends = partitions.map(({ log }) => log.logEndOffset)
    // After all replicas of a partition have restarted, the high watermark stays outdated until enough followers are in
    // sync again. It also follows a write with acks=1 only when the followers have fetched that.
    const isCurrent = (one: Partition, at: number): boolean =>
      one.knowsLatest && (one.highWatermark >= ends[at]! || !canReplicate(view, one))
    const hasMoved = (): boolean => partitions.some((one) => view.findLeader(topic, one.index)?.partition !== one)
    await view.waits.atMost(HIGH_WATERMARK_MS, () => partitions.every(isCurrent) || hasMoved())
    if (!hasMoved()) return partitions
    view.topic(topic)
  }
}

const canReplicate = ({ stalledBrokers, faultyNodes }: ClusterView, { isr, hasEnoughInSync }: Partition): boolean =>
  hasEnoughInSync &&
  !isr.some((id) => faultyNodes?.isIsolated(id) || stalledBrokers.some(({ nodeId }) => nodeId === id))

export interface ReadPage {
  readonly records: readonly LoggedRecord[]
  /** Has an item for each record, if the read decodes. */
  readonly parts: readonly ReadParts[] | undefined
}

export interface MessagePages {
  /** Reads the same records each time that it is called. */
  pages(): AsyncIterable<ReadPage>
}

export interface PageOptions extends MessageWaitOptions {
  readonly decode: Decoding | undefined
  /** Whether the broker warns of what a reader should know, since the caller's format has no place for that. */
  readonly logsNotes: boolean
}

export interface ChangedPages extends MessagePages {
  readonly cursor: number
  readonly isWhole: boolean
}

/** The reads of the HTTP controls. Without `latest`, they keep only one page of records in memory at a time. */
export class PagedReads {
  readonly #sources: MessageSources
  readonly #followers = new BoundedMap<number, TopicFollower>(MAX_CURSORS)
  #lastCursor = 0

  constructor(sources: MessageSources) {
    this.#sources = sources
  }

  /** Like `messagesOf`, or like `waitForMessages` if `count` is given. */
  async messages(topic: string, options: PageOptions): Promise<MessagePages> {
    const { view } = this.#sources
    ensureDecodable(view, topic, options.decode)
    if (options.count === undefined)
      return view.waits.outsideOutage(async () =>
        this.#pagesOf(wholeLogs(await currentPartitions(view, topic, options)), options),
      )
    const { partitions, latest } = await waitForCount(this.#sources, topic, options.count, options)
    return this.#pagesOf(wholeLogs(partitions), options, latest)
  }

  /** Returns what was written since the answer that had this cursor, or else all records. A cursor serves once. */
  async changes(topic: string, cursor: number | undefined, options: PageOptions): Promise<ChangedPages> {
    const { view, missed } = this.#sources
    ensureDecodable(view, topic, options.decode)
    missed.add(topic)
    const follower = this.#followers.get(cursor ?? 0) ?? new TopicFollower()
    this.#followers.delete(cursor ?? 0)
    // A reset deletes the topic for a moment.
    const current = () => (view.findTopic(topic) ? currentPartitions(view, topic) : [])
    const { isWhole, ranges } = follower.newsOf(await view.waits.outsideOutage(current))
    this.#followers.set(++this.#lastCursor, follower)
    return { cursor: this.#lastCursor, isWhole, ...(await this.#pagesOf(ranges, options)) }
  }

  async #pagesOf(ranges: readonly LogRange[], options: PageOptions, folded?: LatestRecords): Promise<MessagePages> {
    const { view } = this.#sources
    const { decode } = options
    const latest = folded ?? (options.latest ? await readAtLeaders(view, ranges, foldLatest) : undefined)
    let mustWarn = options.logsNotes
    return {
      async *pages() {
        for await (const records of latest ? latestPages(latest) : pagesAtLeaders(view, ranges)) {
          const messages = decode ? messagesIn(records) : []
          const parts = decode && (await decodedParts(view, decode, messages))
          if (mustWarn && parts) mustWarn = !warnOfNote(view, messages, parts)
          yield { records, parts }
        }
      },
    }
  }
}

function warnOfNote(view: ClusterView, page: readonly StoredMessage[], parts: readonly ReadParts[]): boolean {
  const at = parts.findIndex(({ key, value }) => key?.note ?? value?.note)
  const part = parts[at]?.key?.note ? 'key' : 'value'
  if (at >= 0) view.warn(`${placeOf(page[at]!, part)}: ${parts[at]![part]!.note}`)
  return at >= 0
}

export const recordsText = (latest: boolean | undefined): string => (latest ? 'latest records' : 'records')

function waitForCount(sources: MessageSources, topic: string, count: number, options: MessageWaitOptions) {
  const wait = new TopicWait(sources, topic)
  let seen: { found: number; latest?: LatestRecords } = { found: 0 }
  const read = async ({ isWhole, ranges }: News) => {
    if (isWhole) seen = { found: 0 }
    // An interrupted read may go on beside the next one.
    const own = seen
    if (options.latest) own.latest = await foldLatest(ranges, own.latest)
    own.found = own.latest?.size ?? own.found + (await countCommitted(ranges, count))
  }
  return wait.until(options, {
    read,
    result: () => (seen.found >= count ? { partitions: wait.partitions, latest: seen.latest } : undefined),
    state: () => [`topic ${topic} has ${seen.found} of ${count} ${recordsText(options.latest)}`, seen.found],
  })
}

/** Checks the arguments of `waitForMessages`, and returns the number of records to wait for. */
export function countOf(goal: number | MessageTest, options: MessageWaitOptions, more: readonly string[]): number {
  const isTest = typeof goal === 'function'
  checkOptionNames(options, [...WAIT_OPTIONS, ...(isTest ? ['count'] : []), ...more, 'latest'])
  wantsLatest({ latest: options.latest }, [])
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
  const test = typeof goal === 'function' ? goal : undefined
  const count = countOf(goal, options, typed ? [] : ['decode'])
  const convert = typed ?? decoderOf(sources.view, topic, options.decode && 'schemas')
  const { latest = false } = options
  let records = new AwaitedRecords(convert, test, latest)
  return new TopicWait(sources, topic).until(options, {
    read({ isWhole, ranges }) {
      if (isWhole) records = new AwaitedRecords(convert, test, latest)
      return records.read(ranges)
    },
    result: () => records.atLeast(count),
    retest: () => records.retest(),
    state() {
      const { found, total } = records
      const which = test ? ` that pass the test (${total} in all)` : ''
      return [`topic ${topic} has ${found} of ${count} ${recordsText(latest)}${which}`, total]
    },
  })
}

function refusedProduce(requests: RequestLog): string | undefined {
  const last = requests.list({ api: 'Produce' }).at(-1)
  return last?.error
    ? `the last Produce request, of ${clientText(last.clientId)}, failed with ${last.error}`
    : undefined
}

const noProduce = (requests: RequestLog): string | undefined =>
  requests.list({ api: 'Produce' }).length === 0 ? 'no client has sent a Produce request' : undefined

interface Goal<Result> {
  read(news: News): Promise<void>
  result(): Result | undefined
  /** Tests all records once more, before the wait says that too few pass. */
  retest?(): void
  /** Says how far the wait has come, and how many records the topic has. */
  state(): readonly [text: string, total: number]
}

/** Polls a topic's committed records. Each look reads only what is new. */
class TopicWait {
  partitions: readonly Partition[] = []
  /** A hint for the user about why records may be missing from the last read. Undefined if no reason is known. */
  #obstacle: string | undefined
  readonly #sources: MessageSources
  readonly #topic: string
  #follower = new TopicFollower()

  constructor(sources: MessageSources, topic: string) {
    this.#sources = sources
    this.#topic = topic
  }

  async until<Result>(options: MessageWaitOptions, goal: Goal<Result>): Promise<Result> {
    const [{ view, missed }, topic] = [this.#sources, this.#topic]
    const state = options.latest ? new CurrentState(view) : undefined
    let isCurrent = false
    const read = async (): Promise<boolean> => {
      const [follower, partitions] = [this.#follower, this.partitions]
      const outdated = state && (await state.obstacle(partitions))
      if (follower !== this.#follower) return false
      this.#obstacle = outdated ?? this.#obstacle
      await goal.read(follower.newsOf(partitions))
      return outdated === undefined
    }
    const look = async () => {
      const isEnding = view.hasEndingTransaction
      const hasLeaders = this.#findLeaders()
      const isRead = await view.reading(this.partitions, read()).catch(unlessInterrupted)
      if (isRead === undefined) this.#follower = new TopicFollower()
      isCurrent = isRead === true && hasLeaders && !isEnding
      return isCurrent ? goal.result() : undefined
    }
    const progress = () => {
      const [text, total] = goal.state()
      return [text, this.#cause(total)] as const
    }
    missed.add(topic)
    const result = await view.waits.until(look, progress, options, { topic }).catch((error) => {
      if (!(error instanceof WaitTimeout && isCurrent && goal.retest)) throw error
      goal.retest()
      return goal.result() ?? Promise.reject(error)
    })
    missed.delete(topic)
    return result
  }

  /** Returns the likely reason why the topic has only `found` records. */
  #cause(found: number): string | undefined {
    const { view, requests, coming, known } = this.#sources
    const cause =
      this.#obstacle ??
      refusedProduce(requests) ??
      known.topicsOfTest.map((input) => readElsewhere(known, input)).find(Boolean) ??
      writtenElsewhere(coming, this.#topic) ??
      (found === 0 ? noProduce(requests) : undefined)
    return withRefusal(view, cause)
  }

  /** Returns whether each partition has a leader. */
  #findLeaders(): boolean {
    const [{ view }, topic] = [this.#sources, this.#topic]
    const known = view.findTopic(topic)
    const leaders = Array.from({ length: known?.partitions.size ?? 0 }, (_, index) => view.findLeader(topic, index))
    this.partitions = leaders.flatMap((leader) => leader?.partition ?? [])
    const hasLeaders = this.partitions.length === leaders.length
    if (known === undefined) this.#obstacle = view.describeMissing(topic)
    else if (!hasLeaders) this.#obstacle = `${topic}-${leaders.indexOf(undefined)} has no leader`
    else this.#obstacle = this.partitions.map(heldBack).find((cause) => cause !== undefined)
    return hasLeaders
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
