// The view "Latest for each key". Several requests read a topic once, and leave the offsets of its latest records.
// Searches then keep to those offsets, and fetch the records with the rights of their own user. They fail if one of
// those records is gone, so no result mixes the view with a later state of the topic.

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
import { packed, unpacked } from './cursor.ts'
import { type FoundRecord, isCommitted } from './lookup.ts'
import { pour, type Scope } from './search.ts'

/** A reading holds all keys, and its result only 16 bytes for each. So readings are fewer, and are dropped sooner. */
const KEPT = { readings: { most: 2, forMs: 30_000 }, results: { most: 16, forMs: 30 * 60_000 } }
const MAX_KEYS = 1_000_000
const KEYS_PER_MIB = 250
const MAX_NAMED = 3
const MAX_PASSES = 10

/** At its peak a key takes about 500 bytes, and three times its length. Two readings leave half of the memory. */
function limits(): LatestLimits {
  const bytes = Math.min(heapLimitBytes(), processMemory().household.bytes)
  return { keys: Math.min(MAX_KEYS, Math.floor(bytes / MIB) * KEYS_PER_MIB), bytes: Math.ceil(bytes / 24 / MIB) * MIB }
}

const NO_VALUE = Buffer.alloc(0)

export class LatestOffsets {
  readonly splitKeys: number
  readonly #offsets = new Map<number, Float64Array>()
  readonly #timestamps = new Map<number, Float64Array>()
  /** For each record whose key is live in several partitions, all these partitions. */
  readonly #split = new Map<string, readonly number[]>()

  constructor(latest: LatestRecords) {
    const offsets = new Map<number, number[]>()
    const timestamps = new Map<number, number[]>()
    const firsts = new Map<string, readonly [partition: number, offset: number]>()
    for (const { partition, record } of latest.records()) {
      if (!offsets.get(partition)?.push(record.offset)) offsets.set(partition, [record.offset])
      if (!timestamps.get(partition)?.push(record.timestamp)) timestamps.set(partition, [record.timestamp])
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
    for (const [partition, all] of timestamps) this.#timestamps.set(partition, Float64Array.from(all))
    this.splitKeys = new Set(this.#split.values()).size
  }

  rangeOf(partition: number, { from, at }: Pick<Scope, 'from' | 'at'>): [first: number, end: number] {
    const [offsets, timestamps] = [this.#offsets.get(partition), this.#timestamps.get(partition)]
    const first = offsets?.find((offset, index) =>
      from === 'time' ? timestamps![index]! >= at : from !== 'offset' || offset >= at,
    )
    return first === undefined ? [0, 0] : [first, offsets!.at(-1)! + 1]
  }

  countIn(partition: number, from: number, to: number): number {
    const offsets = this.#offsets.get(partition) ?? []
    const below = (limit: number) => countWhile(offsets.length, (at) => offsets[at]! < limit)
    return Math.max(0, below(to) - below(from))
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

/** One pass over the offsets from `after` to the ends that the partitions had when it began. */
interface Pass {
  readonly number: number
  readonly after: string
  ends: string
  cursor: string | undefined
  /** The offsets that had a record or a marker. */
  met: number
  /** By partition, the offset of the first record that an open transaction holds back. */
  readonly unstable: Map<number, number>
}

interface Reading {
  readonly latest: LatestRecords
  pass: Pass
  read: number
}

const passAfter = (after: string, number: number): Pass => {
  return { number, after, ends: '', cursor: undefined, met: 0, unstable: new Map() }
}

const rowsOf = (offsets: string): number[][] => unpacked('after', offsets, 2, 2 ** 31)
const totalOf = (offsets: string): number => rowsOf(offsets).reduce((total, [, offset]) => total + offset!, 0)

const readings = new Shelf<Reading>(KEPT.readings)
const results = new Shelf<LatestOffsets>(KEPT.results)

export function latestOffsets(call: Call, topic: TopicMetadata, id: string): LatestOffsets {
  const offsets = results.take(topic, id)
  results.put(call, topic, id, offsets)
  return offsets
}

/** Reads the next part of the current pass, and returns how many of its offsets remain. */
async function readOn(call: Call, topic: TopicMetadata, reading: Reading): Promise<number> {
  const { latest, pass } = reading
  const add = (found: FoundRecord) => {
    const { offset, timestamp, key, value } = found.record
    const record = { offset, timestamp: Number(timestamp), key, value: value && NO_VALUE, headers: [] }
    pass.met++
    if (pass.unstable.has(found.partition)) return
    if (isCommitted(found)) latest.add({ topic: topic.name, partition: found.partition }, [record])
    else if (found.transaction === 'unstable') pass.unstable.set(found.partition, offset)
  }
  const wanted = { from: 'oldest', at: 0, filter: undefined, cursor: pass.cursor, after: pass.after } as const
  const sink = { add, addMarker: () => pass.met++, isFull: false }
  const { step, ends } = await pour(call, ledPartitions([topic]), wanted, sink).catch((error) => {
    if (!(error instanceof TooManyKeysError)) throw error
    throw new HttpError(413, `The console cannot show this view, since ${error.message}. Use odradek consume --latest.`)
  })
  if (step.leftOut.length > 0)
    throw new HttpError(
      400,
      `The latest records are unknown, since a partition cannot be read. ${step.problems[0] ?? ''}`.trim(),
    )
  pass.ends = ends ?? pass.ends
  pass.cursor = step.cursor ?? undefined
  reading.read += step.searched
  return step.remaining
}

/**
 * Reads the next part of a topic. Compaction may remove an unread record for the sake of one beyond the ends of the
 * pass. So a pass with gaps is followed by one over the newer records, and only a pass without gaps ends the reading.
 */
export async function readLatest(call: Call, topic: TopicMetadata, given: string | undefined): Promise<Latest> {
  const id = given ?? randomUUID()
  const reading: Reading =
    given === undefined
      ? { latest: new LatestRecords(limits()), pass: passAfter('', 1), read: 0 }
      : readings.take(topic, id)
  let remaining = await readOn(call, topic, reading)
  while (remaining === 0 && reading.pass.met < totalOf(reading.pass.ends) - totalOf(reading.pass.after)) {
    const { number, ends, unstable } = reading.pass
    if (number === MAX_PASSES)
      throw new HttpError(409, `Records of ${topic.name} are removed faster than they can be read. Search again.`)
    const after = rowsOf(ends).map(([partition, end]) => [partition!, unstable.get(partition!) ?? end!])
    reading.pass = passAfter(packed(after), number + 1)
    remaining = await readOn(call, topic, reading)
  }
  const { latest, read, pass } = reading
  const offsets = remaining === 0 ? new LatestOffsets(latest) : undefined
  if (offsets) results.put(call, topic, id, offsets)
  else readings.put(call, topic, id, reading)
  return {
    id,
    read,
    remaining,
    keys: latest.size,
    keyless: latest.keyless,
    split: offsets?.splitKeys ?? 0,
    heldBack: offsets ? await heldBackTexts(call, topic, pass.unstable) : [],
  }
}

async function heldBackTexts({ client }: Call, topic: TopicMetadata, unstable: Pass['unstable']): Promise<string[]> {
  const held = ledPartitions([topic]).filter(({ partition }) => unstable.has(partition))
  const texts = held.slice(0, MAX_NAMED).map(async (led) => {
    const offset = unstable.get(led.partition)!
    return heldBackText(await transactionalIdAt(client, led, offset), led, offset)
  })
  const more = held.length - MAX_NAMED
  return [...(await Promise.all(texts)), ...(more > 0 ? [`the same holds for ${count(more, 'other partition')}`] : [])]
}
