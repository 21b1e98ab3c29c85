import type { RequestLog } from '../../api/activity/request-log.ts'
import type { Partition } from '../../replica/partition.ts'
import { type ClusterView, withRefusal } from './cluster-view.ts'
import type { DecodeOptions, MessageTest, MessageWaitOptions, StoredMessage } from './controls.ts'
import { decodedMessages } from './framed-records.ts'
import { committedMessages } from './messages.ts'
import { checkOptionNames } from './waits.ts'

/**
 * How long to wait for a new leader's high watermark to catch up. Without a timeout, the wait would never end if too
 * few replicas are running.
 */
const HIGH_WATERMARK_MS = 2000

/** Returns all committed records of a topic. */
export async function messagesOf(
  view: ClusterView,
  topic: string,
  options: Partial<DecodeOptions> = {},
): Promise<StoredMessage[]> {
  // `options` is a number if a test calls `topics.map(broker.messages)`, because `map` passes the array index as the
  // second argument. Skip the validation in that case, so that such a call works.
  if (typeof options !== 'number') checkOptionNames(options, ['decode'])
  const known = view.topic(topic)
  await view.transactionsEnded()
  const leaders = await view.leadersOf(known)
  // Wait until each leader's high watermark is current. After all replicas of a partition have restarted, the high
  // watermark stays outdated until enough followers are in sync again.
  await view.waits.atMost(HIGH_WATERMARK_MS, () => leaders.every(({ partition }) => partition.knowsLatest))
  return read(
    view,
    leaders.map(({ partition }) => partition),
    options,
  )
}

/**
 * Reads the committed records of the partitions. If `decode` is set, the keys and values are decoded using the schema
 * registry.
 */
async function read(view: ClusterView, partitions: readonly Partition[], { decode }: Partial<DecodeOptions>) {
  const messages = await committedMessages(partitions)
  return decode ? ((await decodedMessages(view, messages)) as StoredMessage[]) : messages
}

/**
 * Waits for records in a topic. If `goal` is a number, resolves with all records once there are at least that many. If
 * `goal` is a predicate, resolves with the matching records.
 */
export async function waitForMessages(
  view: ClusterView,
  requests: RequestLog,
  topic: string,
  goal: number | MessageTest,
  options: MessageWaitOptions & Partial<DecodeOptions> = {},
): Promise<StoredMessage[]> {
  const isTest = typeof goal === 'function'
  checkOptionNames(options, isTest ? ['timeoutMs', 'count', 'decode'] : ['timeoutMs', 'decode'])
  const count = isTest ? (options.count ?? 1) : goal
  if (!Number.isInteger(count))
    throw new TypeError(`waitForMessages needs a number of records, or a function that tests a record; got ${count}`)
  const reader = new TopicReader(view, topic)
  let all: StoredMessage[] = []
  let found: StoredMessage[] = []
  const look = async () => {
    const isEnding = view.hasEndingTransaction
    all = await reader.read(options)
    found = isTest ? all.filter((message) => passes(goal, message)) : all
    return found.length >= count && !isEnding && reader.hasLeaders ? found : undefined
  }
  const state = () =>
    `topic ${topic} has ${found.length} of ${count} records${isTest ? ` that pass the test (${all.length} in all)` : ''}`
  const cause = () =>
    withRefusal(
      view,
      reader.obstacle ?? refusedProduce(requests) ?? (all.length === 0 ? noProduce(requests) : undefined),
    )
  return view.waits.until(look, () => [state(), cause()], options)
}

function passes(test: MessageTest, message: StoredMessage): boolean {
  const result: unknown = test(message)
  // An async predicate is refused: its promise is truthy, so every record would match.
  if (typeof (result as Partial<Promise<unknown>> | undefined)?.then === 'function')
    throw new TypeError('the function of waitForMessages must not be async')
  return Boolean(result)
}

function refusedProduce(requests: RequestLog): string | undefined {
  const last = requests.list({ api: 'Produce' }).at(-1)
  return last?.error ? `the last Produce request, of client ${last.clientId}, failed with ${last.error}` : undefined
}

const noProduce = (requests: RequestLog): string | undefined =>
  requests.list({ api: 'Produce' }).length === 0 ? 'no client has sent a Produce request' : undefined

/**
 * A reader for polling a topic's committed records. The logs are read again only if they have changed since the last
 * poll.
 */
class TopicReader {
  /** A hint for the user about why records may be missing from the last read. Undefined if no reason is known. */
  obstacle: string | undefined
  hasLeaders = true
  readonly #view: ClusterView
  readonly #topic: string
  #version = ''
  #messages: StoredMessage[] = []

  constructor(view: ClusterView, topic: string) {
    this.#view = view
    this.#topic = topic
  }

  async read(options: Partial<DecodeOptions>): Promise<StoredMessage[]> {
    const [view, topic] = [this.#view, this.#topic]
    const known = view.findTopic(topic)
    const leaders = Array.from({ length: known?.partitions.size ?? 0 }, (_, index) => view.findLeader(topic, index))
    const partitions = leaders.flatMap((leader) => leader?.partition ?? [])
    this.hasLeaders = partitions.length === leaders.length
    if (known === undefined) this.obstacle = view.describeMissing(topic)
    else if (!this.hasLeaders) this.obstacle = `${topic}-${leaders.indexOf(undefined)} has no leader`
    else this.obstacle = partitions.map(heldBack).find((cause) => cause !== undefined)
    const bounds = partitions.map(({ index, log }) => [
      index,
      log.logStartOffset,
      log.lastStableOffset(),
      log.sizeBytes,
    ])
    const version = `${known?.id} ${bounds}`
    if (version !== this.#version) this.#messages = await read(view, partitions, options)
    this.#version = version
    return this.#messages
  }
}

function heldBack({ topic, index, log, highWatermark, lastStableOffset }: Partition): string | undefined {
  if (lastStableOffset < highWatermark)
    return `an open transaction holds back the records of ${topic}-${index} from offset ${lastStableOffset}`
  if (highWatermark < log.logEndOffset)
    return `the records of ${topic}-${index} from offset ${highWatermark} are not replicated to the ISR`
  return undefined
}
