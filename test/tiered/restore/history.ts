// Draws what a cluster does before it is lost, and notes it in plain lists.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { API_KEY } from '../../../protocol/api/index.ts'
import type { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { batchOf } from '../../api/harness.ts'
import { type Broker, keysIn, rootOf, unlessGone } from './site.ts'

export const NAMES = ['a', 'b']
const PRODUCERS = [7000, 7001]
const SETTINGS = '--config internal.segment.bytes=250 --config retention.ms=-1'

interface Transaction {
  end?: { readonly offset: number; readonly isCommit: boolean }
}

/** What is at an offset. A marker has no value. */
interface Entry {
  readonly value?: string
  readonly transaction?: Transaction
}

/** A topic from its creation to its deletion. It has one partition. */
export interface Life {
  readonly name: string
  readonly id: string
  readonly entries: Entry[]
  readonly open: Map<number, Transaction>
  readonly sequences: Map<number, number>
  start: number
  isTiered: boolean
  /** Whether the cluster has deleted the topic, or turned its tiering off. */
  hasLeftStore: boolean
  groupOffset?: number
}

export class History {
  readonly lives: Life[] = []
  readonly #broker: Broker
  readonly #random: SeededRandom

  constructor(broker: Broker, random: SeededRandom) {
    this.#broker = broker
    this.#random = random
  }

  current(name: string): Life {
    return this.lives.findLast((life) => life.name === name)!
  }

  async create(name: string, isTiered: boolean): Promise<void> {
    await this.#broker.command(`topics create ${name} ${SETTINGS} --config remote.storage.enable=${isTiered}`)
    const id = this.#broker.topicIdOf(name)!
    this.lives.push({
      name,
      id,
      entries: [],
      open: new Map(),
      sequences: new Map(),
      start: 0,
      isTiered,
      hasLeftStore: false,
    })
  }

  async step(): Promise<void> {
    const random = this.#random
    const life = this.current(random.pick(NAMES))
    const { name, entries, open } = life
    const draw = random.below(100)
    if (draw < 36) await this.#write(life)
    else if (draw < 58) await this.#write(life, random.pick(PRODUCERS))
    else if (draw < 76) for (const producerId of open.keys()) await this.#end(life, producerId, random.below(3) > 0)
    else if (draw < 88) await this.#broker.settle()
    else if (draw < 94) {
      life.groupOffset = life.start + random.below(entries.length - life.start + 1)
      await this.#broker.command(`groups reset-offsets g --topic ${name} --to-offset ${life.groupOffset} --execute`)
    } else if (draw < 97) {
      life.start += random.below(1 + Math.floor((entries.length - life.start) / 2))
      await this.#broker.command(`topics truncate ${name} --to-offset ${life.start}`)
    } else if (draw < 99) {
      life.hasLeftStore ||= life.isTiered
      life.isTiered = !life.isTiered
      const configs = `--add-config remote.storage.enable=${life.isTiered} --add-config remote.log.delete.on.disable=true`
      await this.#broker.command(`configs alter topic ${name} ${configs}`)
    } else {
      life.hasLeftStore = true
      await this.#broker.command(`topics delete ${name}`)
      await this.create(name, random.below(4) > 0)
    }
  }

  async #write({ name, id, entries, open, sequences }: Life, producerId?: number): Promise<void> {
    const values = Array.from({ length: 1 + this.#random.below(3) }, (_, at) => `${id}@${entries.length + at}`)
    const baseSequence = sequences.get(producerId!) ?? 0
    const header = producerId === undefined ? {} : { producerId, producerEpoch: 0, baseSequence, isTransactional: true }
    const written = [{ topic: name, topicId: id, partition: 0, records: batchOf(values, header) }]
    // Later versions of Produce ask a coordinator about the transaction.
    const request = { acks: -1, timeoutMs: 30_000, origin: 'client', apiVersion: 9, entries: written } as const
    const { errorCode } = (await this.#broker.part.replicas.append(request))[0]!
    if (errorCode !== 0) throw new Error(`a write has failed with the error ${errorCode}`)
    if (producerId !== undefined) {
      sequences.set(producerId, baseSequence + values.length)
      if (!open.has(producerId)) open.set(producerId, {})
    }
    const transaction = open.get(producerId!)
    entries.push(...values.map((value) => ({ value, ...(transaction && { transaction }) })))
  }

  async #end({ name, entries, open }: Life, producerId: number, isCommit: boolean): Promise<void> {
    const topics = [{ name, partitionIndexes: [0] }]
    const marker = {
      producerId: BigInt(producerId),
      producerEpoch: 0,
      transactionResult: isCommit,
      coordinatorEpoch: 0,
    }
    await this.#broker.connection.send(API_KEY.WRITE_TXN_MARKERS, { markers: [{ ...marker, topics }] })
    open.get(producerId)!.end = { offset: entries.length, isCommit }
    open.delete(producerId)
    entries.push({})
  }
}

/** Copies a store as rsync does: it lists the objects first, and passes over those that are gone when their turn comes. */
export class SlowCopy {
  readonly #from: string
  readonly #to: string
  readonly #keys: string[]

  constructor(from: string, to: string, isReversed: boolean) {
    this.#from = rootOf(from)
    this.#to = rootOf(to)
    this.#keys = isReversed ? keysIn(from).reverse() : keysIn(from)
    mkdirSync(this.#to, { recursive: true })
  }

  copy(count = Number.POSITIVE_INFINITY): void {
    for (const key of this.#keys.splice(0, count)) {
      const bytes = unlessGone(() => readFileSync(join(this.#from, key)))
      if (bytes === undefined || key.includes('.uploading')) continue
      mkdirSync(dirname(join(this.#to, key)), { recursive: true })
      writeFileSync(join(this.#to, key), bytes)
    }
  }
}
