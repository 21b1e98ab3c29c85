import { clientText } from '../../../clients/identity.ts'
import type { Client } from '../evidence/clients.ts'
import type { Failure } from '../evidence/failures.ts'
import type { History } from '../evidence/history.ts'
import type { PartitionHistory } from '../evidence/partition-history.ts'
import type { JudgedRecord, Verdict } from './verdict.ts'

/**
 * Describes one problem that a chaos run has found in the application, such as "client shop lost records when a broker
 * crashed". The report lists the affected Kafka records under this description.
 */
export interface Charge {
  readonly kind: Verdict['kind']
  readonly client: Client | undefined
  readonly groupId?: string | undefined
  readonly atMs: number | undefined
  /** The injected failure, such as a broker crash, that triggered the problem. */
  readonly cause: Failure | undefined
  /**
   * A phrase that describes the affected records. In "3 records that client shop sent with acks=1", it is the part
   * after "3 records".
   */
  readonly what: string
  readonly remedy: string
}

interface Entry {
  readonly charge: Charge
  readonly records: JudgedRecord[]
  count: number
}

const MAX_LISTED_RECORDS = 10_000
/**
 * The maximum number of records that a report lists for all problems together. The first record of each problem is
 * listed even when this limit has been reached.
 */
const MAX_LISTED_IN_ALL = 100_000
const MAX_NAMED = 4

export const countOf = (count: number, noun: string): string =>
  `${count.toLocaleString('en-US')} ${noun}${count === 1 ? '' : 's'}`

export const nameOf = ({ clientId }: Client): string => clientText(clientId)

/**
 * Collects the problems that a chaos run finds, such as lost records. Records are listed under one problem if the same
 * injected failure affected them in the same way.
 */
export class Report {
  readonly #history: History
  readonly #entries = new Map<string, Entry>()
  readonly #notes = new Map<string, number>()
  readonly #caveats = new Set<string>()
  #listed = 0

  constructor(history: History) {
    this.#history = history
  }

  /**
   * Adds a problem to the report, and returns the entry that collects the affected records. If the report already has a
   * problem with the same `kind`, `what`, `remedy` and `cause`, the existing entry is returned.
   */
  charge(charge: Charge): Entry {
    const key = [charge.kind, charge.what, charge.remedy, charge.cause?.atMs].join('\n')
    if (!this.#entries.has(key)) this.#entries.set(key, { charge, records: [], count: 0 })
    return this.#entries.get(key)!
  }

  add(charge: Charge, { topic, index: partition }: PartitionHistory, record: number, offset: number | null): void {
    const entry = this.charge(charge)
    if (entry.count++ > 0 && (entry.count > MAX_LISTED_RECORDS || this.#listed >= MAX_LISTED_IN_ALL)) return
    this.#listed++
    const atMs = charge.atMs === undefined ? null : this.#history.shownMs(charge.atMs)
    entry.records.push({ topic, partition, offset, key: this.#history.records.keyText(record), atMs })
  }

  /**
   * Adds a note to the report. Notes with the same text are merged, and their record counts are added up. The total
   * replaces `{records}` in the text.
   */
  note(text: string, records = 1): void {
    this.#notes.set(text, (this.#notes.get(text) ?? 0) + records)
  }

  /** Adds a note that only limits what a run without a verdict has shown. */
  caveat(text: string, records = 1): void {
    this.#caveats.add(text)
    this.note(text, records)
  }

  notes(hasVerdict: boolean): string[] {
    return [...this.#notes]
      .filter(([text]) => !(hasVerdict && this.#caveats.has(text)))
      .map(([text, count]) => text.replace('{records}', countOf(count, 'record')))
  }

  get verdicts(): Verdict[] {
    const verdicts = [...this.#entries.values()].map(({ charge, records, count }): Verdict => {
      const { kind, client, groupId = null, atMs, cause, what, remedy } = charge
      return {
        kind,
        text: count === 0 ? what : `${countOf(count, 'record')} ${what}: ${placesOf(records, count)}`,
        remedy,
        clientId: client?.clientId ?? null,
        library: client?.library ?? null,
        groupId,
        atMs: atMs === undefined ? null : this.#history.shownMs(atMs),
        cause:
          cause === undefined ? null : { kind: cause.kind, text: cause.text, atMs: this.#history.shownMs(cause.atMs) },
        count,
        records,
      }
    })
    return verdicts.sort((one, other) => (one.atMs ?? Number.MAX_VALUE) - (other.atMs ?? Number.MAX_VALUE))
  }
}

/**
 * Describes where records are, such as "orders-0, offsets 41 to 50". If there are only a few records, or if they have
 * no offsets, the text also lists keys.
 */
function placesOf(records: readonly JudgedRecord[], count: number): string {
  const runs: { name: string; from: number | null; to: number | null }[] = []
  const sorted = records.toSorted(
    (one, other) =>
      one.topic.localeCompare(other.topic) || one.partition - other.partition || one.offset! - other.offset!,
  )
  for (const { topic, partition, offset } of sorted) {
    const name = `${topic}-${partition}`
    const last = runs.at(-1)
    if (last?.name === name && (offset === null || offset <= last.to! + 1)) last.to = offset
    else runs.push({ name, from: offset, to: offset })
  }
  const places = runs.slice(0, MAX_NAMED).map(({ name, from, to }) => {
    if (from === null) return name
    return from === to ? `${name}, offset ${from}` : `${name}, offsets ${from} to ${to}`
  })
  const text = [...places, ...(runs.length > MAX_NAMED || count > records.length ? ['and more'] : [])].join('; ')
  const keys = records.flatMap(({ key }) => (key === null || /[\p{C}\uFFFD]/u.test(key) ? [] : key))
  if (keys.length === 0 || (count > MAX_NAMED && runs[0]!.from !== null)) return text
  const named = [...keys.slice(0, MAX_NAMED), ...(count > MAX_NAMED ? ['...'] : [])]
  return `${text}, with key${count === 1 ? '' : 's'} ${named.join(', ')}`
}
