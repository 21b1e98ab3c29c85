// The view "Latest for each key". Several requests read a topic once, and leave the offsets of its latest records.
// Searches then keep to those offsets, and fetch the records with the rights of their own user.

import { randomUUID } from 'node:crypto'
import { MIB } from '../../../base/byte-size.ts'
import { countWhile } from '../../../base/count-while.ts'
import { heapLimitBytes } from '../../../base/system/heap.ts'
import { processMemory } from '../../../base/system/memory.ts'
import type { Timer } from '../../../base/time.ts'
import { count } from '../../../base/words.ts'
import { HttpError } from '../../../http/routes.ts'
import type { TopicMetadata } from '../../client/client.ts'
import { heldBackText, transactionalIdAt } from '../../client/held-back.ts'
import { ledPartitions } from '../../client/topic-partitions.ts'
import { type LatestLimits, LatestRecords, TooManyKeysError } from '../../records/latest.ts'
import type { Latest } from '../answers.ts'
import type { Call } from '../endpoint.ts'
import { type FoundRecord, isCommitted } from './lookup.ts'
import { pour } from './search.ts'

/** A reading holds all keys, and its result only 8 bytes for each. So readings are fewer, and are dropped sooner. */
const KEPT = { readings: { most: 2, forMs: 30_000 }, results: { most: 16, forMs: 30 * 60_000 } }
const MAX_KEYS = 1_000_000
const KEYS_PER_MIB = 250
const MAX_NAMED = 3

/** At its peak a key takes about 500 bytes, and three times its length. Two readings leave half of the memory. */
function limits(): LatestLimits {
  const bytes = Math.min(heapLimitBytes(), processMemory().household.bytes)
  return { keys: Math.min(MAX_KEYS, Math.floor(bytes / MIB) * KEYS_PER_MIB), bytes: Math.ceil(bytes / 24 / MIB) * MIB }
}

const NO_VALUE = Buffer.alloc(0)

export class LatestOffsets {
  readonly splitKeys: number
  readonly #offsets = new Map<number, Float64Array>()
  /** For each record whose key is live in several partitions, all these partitions. */
  readonly #split = new Map<string, readonly number[]>()

  constructor(latest: LatestRecords) {
    const offsets = new Map<number, number[]>()
    const firsts = new Map<string, readonly [partition: number, offset: number]>()
    for (const { partition, record } of latest.records()) {
      if (!offsets.get(partition)?.push(record.offset)) offsets.set(partition, [record.offset])
      const key = record.key!.toString('latin1')
      const first = firsts.get(key)
      if (first === undefined) firsts.set(key, [partition, record.offset])
      else {
        const partitions = (this.#split.get(first.join()) ?? [first[0]]) as number[]
        partitions.push(partition)
        this.#split.set(first.join(), partitions).set(`${partition},${record.offset}`, partitions)
      }
    }
    for (const [partition, all] of offsets) this.#offsets.set(partition, Float64Array.from(all))
    this.splitKeys = new Set(this.#split.values()).size
  }

  rangeOf(partition: number): [first: number, end: number] {
    const offsets = this.#offsets.get(partition)
    return offsets ? [offsets[0]!, offsets.at(-1)! + 1] : [0, 0]
  }

  hasAny(partition: number, from: number, to: number): boolean {
    const offsets = this.#offsets.get(partition) ?? []
    const first = countWhile(offsets.length, (at) => offsets[at]! < from)
    return first < offsets.length && offsets[first]! < to
  }

  alsoIn(partition: number, offset: number): number[] | undefined {
    return this.#split
      .get(`${partition},${offset}`)
      ?.filter((other) => other !== partition)
      .sort((one, other) => one - other)
  }
}

/** Keeps the state between requests, for a limited time and number. */
class Shelf<Item> {
  readonly #limits: { readonly most: number; readonly forMs: number }
  readonly #items = new Map<string, { item: Item; topicId: string; timer: Timer }>()

  constructor(limits: { most: number; forMs: number }) {
    this.#limits = limits
  }

  put({ client }: Call, { topicId }: TopicMetadata, id: string, item: Item): void {
    if (this.#items.size >= this.#limits.most) this.#drop(this.#items.keys().next().value!)
    this.#items.set(id, { item, topicId, timer: client.system.timers.after(this.#limits.forMs, () => this.#drop(id)) })
  }

  take({ topicId }: TopicMetadata, id: string): Item {
    const found = this.#items.get(id)
    if (found?.topicId !== topicId) throw new HttpError(409, 'The console has forgotten this view. Search again.')
    this.#drop(id)
    return found.item
  }

  #drop(id: string): void {
    this.#items.get(id)?.timer.cancel()
    this.#items.delete(id)
  }
}

interface Reading {
  readonly latest: LatestRecords
  readonly cursor: string | undefined
  readonly read: number
  /** By partition, the offset of the first record that an open transaction holds back. */
  readonly unstable: Map<number, number>
}

const readings = new Shelf<Reading>(KEPT.readings)
const results = new Shelf<LatestOffsets>(KEPT.results)

export function latestOffsets(call: Call, topic: TopicMetadata, id: string): LatestOffsets {
  const offsets = results.take(topic, id)
  results.put(call, topic, id, offsets)
  return offsets
}

/** Reads the next part of a topic, up to the ends that it had at the first request. */
export async function readLatest(call: Call, topic: TopicMetadata, given: string | undefined): Promise<Latest> {
  const id = given ?? randomUUID()
  const before: Reading =
    given === undefined
      ? { latest: new LatestRecords(limits()), cursor: undefined, read: 0, unstable: new Map() }
      : readings.take(topic, id)
  const { latest, unstable } = before
  const add = (found: FoundRecord) => {
    const { offset, key, value } = found.record
    const record = { offset, timestamp: 0, key, value: value && NO_VALUE, headers: [] }
    if (isCommitted(found)) latest.add({ topic: topic.name, partition: found.partition }, [record])
    else if (found.transaction === 'unstable' && !unstable.has(found.partition)) unstable.set(found.partition, offset)
  }
  const wanted = { from: 'oldest', at: 0, filter: undefined, cursor: before.cursor } as const
  const step = await pour(call, ledPartitions([topic]), wanted, { add, isFull: false }).catch((error) => {
    if (!(error instanceof TooManyKeysError)) throw error
    throw new HttpError(413, `The console cannot show this view, since ${error.message}. Use odradek consume --latest.`)
  })
  if (step.leftOut.length > 0)
    throw new HttpError(
      400,
      `The latest records are unknown, since a partition cannot be read. ${step.problems[0] ?? ''}`.trim(),
    )
  const read = before.read + step.searched
  const offsets = step.cursor === null ? new LatestOffsets(latest) : undefined
  if (offsets) results.put(call, topic, id, offsets)
  else readings.put(call, topic, id, { latest, cursor: step.cursor!, read, unstable })
  return {
    id,
    read,
    remaining: step.remaining,
    keys: latest.size,
    keyless: latest.keyless,
    split: offsets?.splitKeys ?? 0,
    heldBack: offsets ? await heldBackTexts(call, topic, unstable) : [],
  }
}

async function heldBackTexts({ client }: Call, topic: TopicMetadata, unstable: Reading['unstable']): Promise<string[]> {
  const held = ledPartitions([topic]).filter(({ partition }) => unstable.has(partition))
  const texts = held.slice(0, MAX_NAMED).map(async (led) => {
    const offset = unstable.get(led.partition)!
    return heldBackText(await transactionalIdAt(client, led, offset), led, offset)
  })
  const more = held.length - MAX_NAMED
  return [...(await Promise.all(texts)), ...(more > 0 ? [`the same holds for ${count(more, 'other partition')}`] : [])]
}
