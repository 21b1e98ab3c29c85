import { LatestRecords } from '../../records/latest.ts'
import { mergedByTime } from '../../records/merged.ts'
import type { MessageTest, StoredMessage } from '../controls.ts'
import { committedPages, foldLatest, type LogRange, latestPages, messagesIn } from '../messages.ts'
import type { Convert } from '../typed-topic.ts'

/**
 * A predicate may compare with a variable that the test sets later, so each look tests some old records again: at least
 * `records`, and all of them within so many looks.
 */
const RETEST = { records: 200, quietLooks: 10, busyLooks: 200 }

export function passes(test: MessageTest, message: StoredMessage): boolean {
  const result: unknown = test(message)
  // An async predicate is refused: its promise is truthy, so every record would match.
  if (typeof (result as Partial<Promise<unknown>> | undefined)?.then === 'function')
    throw new TypeError('the function of waitForMessages must not be async')
  return Boolean(result)
}

/** The records that a wait has read of a topic that only grows. Each is read and converted once. */
export class AwaitedRecords {
  readonly #convert: Convert
  readonly #test: MessageTest | undefined
  readonly #latest: LatestRecords | undefined
  /** With `latest`, both also hold some records that newer ones have replaced. */
  #all: StoredMessage[] = []
  #passed = new Set<StoredMessage>()
  #retestAt = 0
  /** Whether the last read has tested all records. */
  #isFresh = true

  constructor(convert: Convert, test: MessageTest | undefined, latest: boolean) {
    this.#convert = convert
    this.#test = test
    this.#latest = latest ? new LatestRecords() : undefined
  }

  get total(): number {
    return this.#latest?.size ?? this.#all.length
  }

  /** The number of records that count for the wait. */
  get found(): number {
    return this.#test ? this.#current([...this.#passed]).length : this.total
  }

  async read(ranges: readonly LogRange[]): Promise<void> {
    this.#isFresh = this.#all.length === 0
    const looks = ranges.length === 0 ? RETEST.quietLooks : RETEST.busyLooks
    this.retest(Math.max(RETEST.records, Math.ceil(this.#all.length / looks)))
    if (ranges.length === 0) return
    const starts = new Map(ranges.map(({ partition, from }) => [partition.index, from]))
    const pages = this.#latest
      ? latestPages(await foldLatest(ranges, this.#latest), (partition) => starts.get(partition) ?? Infinity)
      : committedPages(ranges)
    for await (const page of pages)
      for (const message of await this.#convert(messagesIn(page))) {
        this.#all.push(message)
        this.#judge(message)
      }
    if (this.#all.length <= 2 * this.total) return
    this.#all = this.#current(this.#all)
    this.#passed = new Set(this.#current([...this.#passed]))
  }

  /** Returns the records that count, in the order of `messages`, if there are enough. */
  atLeast(count: number): StoredMessage[] | undefined {
    if ((this.#test && this.#passed.size < count) || this.found < count) return undefined
    const all = mergedByTime(this.#current(this.#all), ({ partition, timestamp }) => ({
      partition,
      timestampMs: timestamp.getTime(),
    }))
    const found = this.#test
      ? all.filter((message) => (this.#isFresh ? this.#passed.has(message) : this.#judge(message)))
      : all
    return found.length >= count ? found : undefined
  }

  retest(count = Infinity): void {
    if (this.#test === undefined) return
    const from = this.#retestAt < this.#all.length && count < this.#all.length ? this.#retestAt : 0
    this.#retestAt = from + count
    for (const message of this.#current(this.#all.slice(from, this.#retestAt))) this.#judge(message)
  }

  #current(messages: StoredMessage[]): StoredMessage[] {
    const latest = this.#latest
    return latest ? messages.filter((one) => latest.holds(one, one.offset, one.bytes.key!)) : messages
  }

  #judge(message: StoredMessage): boolean {
    const isPassed = this.#test !== undefined && passes(this.#test, message)
    if (isPassed) this.#passed.add(message)
    else this.#passed.delete(message)
    return isPassed
  }
}
