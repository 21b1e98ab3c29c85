// This file explains why an input record has no result. A failure is named only if the traffic links it to the record.

import { remedyFor, remedyForSkip } from '../../../clients/settings.ts'
import type { Client } from '../evidence/clients.ts'
import type { PartitionHistory } from '../evidence/partition-history.ts'
import { type Comparison, type Input, type Outcome, partName } from './comparison.ts'
import { Detours } from './detours.ts'
import { remedyInOutput } from './exited.ts'
import { ALL_OFFSETS, Fate } from './fates.ts'
import { type Charge, countOf, nameOf, type Report } from './report.ts'

/** A record may still be in progress for this long after a later record of its partition has got its result. */
const OVERTAKEN_MS = 3000
const MAX_FAILED_OUTPUTS = 100_000

const IF_VARYING = 'If the number of outputs depends on the input, give the program only input with the same number.'
/** What a lack of results may mean if it is no fault. */
const INTENDED = {
  missing: {
    suspicion: 'records also vanished before the first failure, which suggests a filter',
    ifIntended: 'If the program drops such records on purpose, give it only input that has an output.',
  },
  short: {
    suspicion: 'some also had fewer before the first failure',
    ifIntended: IF_VARYING,
  },
}
const IF_AGGREGATED = 'If the program aggregates or filters records, leave out --each-record.'
const IF_SLOW = 'If the program delays these records on purpose, shorten the delay or raise --patience.'
const IF_OUTBOX = 'With an outbox, delete a row only after its send has succeeded.'
const IF_REKEYED =
  'If the output has other keys, name what it shares with its input: --match header:NAME or --match field:PATH.'

/** `detail` continues the description of the records. */
type Explanation = { readonly detail: string } & Pick<Charge, 'remedy'> &
  Partial<Pick<Charge, 'cause' | 'atMs' | 'client' | 'groupId'>>

/** The facts that all missing records of a partition share. */
interface Consumption extends Pick<Charge, 'client' | 'groupId'> {
  readonly isUnread: boolean
  readonly finishedTo: number
  /** The records below this offset were processed well before the first failure. */
  readonly calmTo: number
  /** For each kill of the application, the offsets that it had received and may not have processed. */
  readonly kills: readonly { readonly atMs: number; readonly from: number; readonly to: number }[]
}

function readBy(client: Client | undefined, groupId: string | undefined): string {
  if (groupId !== undefined) return `, where group ${groupId} committed them`
  return client === undefined ? '' : `, read by ${nameOf(client)}`
}

export class MissingResults {
  readonly #comparison: Comparison
  readonly #consumptions = new Map<PartitionHistory, Consumption>()
  /** The last send of each output that was not stored, by the hash that identifies its input. */
  readonly #failedOutputs = new Map<number, number>()
  readonly #detours: Detours
  readonly #writerWithoutAcks: Client | undefined
  /** The topics in which records also lacked results before the first failure, each followed by the outcome. */
  readonly #lacksWhenCalm = new Set<string>()
  #answered = 0

  constructor(comparison: Comparison) {
    const { topics, outputs } = comparison
    const { sends } = topics.history
    this.#comparison = comparison
    this.#detours = new Detours(comparison)
    this.#writerWithoutAcks = sends.sources.find(
      ({ acks, partition }) => acks === 0 && outputs.includes(partition.topic),
    )?.link?.client
    for (let send = 0; send < sends.length && this.#failedOutputs.size < MAX_FAILED_OUTPUTS; send++) {
      const hasFailed = topics.fates.of(send) === Fate.ABSENT || topics.fates.of(send) === Fate.ABORTED
      if (!hasFailed || !outputs.includes(sends.sourceOf(send).partition.topic)) continue
      for (let record = sends.firstRecord(send); record < sends.recordEnd(send); record++)
        this.#failedOutputs.set(topics.outputId(record), send)
    }
    comparison.each((outcome, input) => {
      if (outcome === 'answered' || outcome === 'short') this.#answered++
      if ((outcome !== 'missing' && outcome !== 'short') || this.#detours.outcomeOf(input) !== undefined) return
      const last = this.#detours.stageOf(input) ?? input
      if (last.offset < this.#consumptionOf(last.partition).calmTo && this.#wasDelivered(last))
        this.#lacksWhenCalm.add(`${last.partition.topic} ${outcome}`)
    })
  }

  addTo(report: Report): void {
    const { eachRecord } = this.#comparison.topics.rules
    this.#comparison.each((outcome, input) => {
      if (outcome !== 'missing' && outcome !== 'short' && !(outcome === 'shared' && eachRecord)) return
      const { partition, record, offset } = input
      const explanation = this.#elsewhere(input) ?? this.#explain(outcome, input)
      const { client, groupId, detail, remedy, cause, atMs } = { ...this.#consumptionOf(partition), ...explanation }
      const what = this.#describe(outcome, input) + detail
      report.add({ kind: 'missing', client, groupId, atMs, cause, what, remedy }, partition, record, offset)
    })
  }

  #describe(outcome: Outcome, input: Input): string {
    const { topics, outputs, isOfEffects, counts } = this.#comparison
    const { match } = topics.rules
    if (outcome === 'shared')
      return `more than ${isOfEffects ? 'were reported' : `reached ${outputs.join(' or ')}`} with the same ${partName(match?.input)}`
    if (isOfEffects) return 'that were never reported as processed'
    if (outcome === 'missing')
      return `whose ${match ? partName(match.input) : 'keys'} never reached ${outputs.join(' or ')}`
    const output = this.#comparison.countedOutputOf(input)!
    const needed = countOf(this.#comparison.countIn(output)!, 'output')
    return counts.has(output)
      ? `with fewer than ${needed} in ${output}`
      : `with fewer than the ${needed} in ${output} that each input had before the first failure`
  }

  #explain(outcome: Outcome, input: Input): Explanation {
    const { topics, inputs } = this.#comparison
    const stage = this.#detours.stageOf(input)
    if (outcome === 'shared' || (outcome === 'short' && inputs.count(topics.inputId(input.record)) > 1)) {
      const via = stage === undefined ? '' : `, some of which went on to ${stage.partition.topic}`
      return {
        detail: `${via}; equal ones cannot be told apart, so the last are listed`,
        remedy: `${this.#commitLast(stage ?? input)}\n${outcome === 'short' ? IF_VARYING : IF_AGGREGATED}`,
      }
    }
    if (stage === undefined) return this.#explainAt(outcome, input, input)
    const { client, groupId } = this.#consumptionOf(stage.partition)
    const { detail, ...rest } = this.#heldUpIn(stage) ?? this.#explainAt(outcome, input, stage)
    return { ...rest, client, groupId, detail: ` after they went on to ${stage.partition.topic}${detail}` }
  }

  /** Explains a record that a stage has not finished with, or that is in a stage from which nothing goes on. */
  #heldUpIn(stage: Input): Explanation | undefined {
    const { outputs } = this.#comparison
    const { topic } = stage.partition
    const { client, groupId, isUnread, finishedTo } = this.#consumptionOf(stage.partition)
    const consumer = groupId === undefined ? 'its consumer' : `group ${groupId}`
    if (isUnread) return undefined
    if (stage.offset >= finishedTo)
      return {
        detail: `, where ${consumer} has not finished with them`,
        remedy: `${remedyFor('keepPolling', client)}\n${IF_SLOW}`,
      }
    if (this.#detours.forwards(topic) || !this.#wasDelivered(stage)) return undefined
    return {
      detail: `, from where ${consumer} passed no record on`,
      remedy: `If that is its job, check it with POST /processed or --expect ${topic}:OUTPUT. Only then add ${topic} to ${this.#comparison.nameWith(outputs)}.`,
    }
  }

  /** `last` is the input itself, or the record as which it has entered its last stage. */
  #explainAt(outcome: Outcome, input: Input, last: Input): Explanation {
    const { topics, resultCount, isOfEffects } = this.#comparison
    const { sends, failures } = topics.history
    const { partition, offset } = last
    const { client, groupId, isUnread, kills } = this.#consumptionOf(partition)
    if (isUnread)
      return {
        detail: `, since no consumer kept reading ${partition.topic}`,
        remedy: remedyInOutput(topics.history.stalledOutput) ?? remedyFor('keepReading', client),
      }
    if (!this.#wasDelivered(last)) return { detail: ', since no consumer received them', remedy: remedyForSkip(client) }
    const traced = this.#failedOutput(input, last)
    if (traced !== undefined) return traced
    const atMs = sends.sentMs.get(last.send)
    if (this.#answered === 0 && !isOfEffects) {
      const remedy =
        resultCount > 0 ? IF_REKEYED : 'Check the name of the output topic, and that the program accepts this input.'
      return { detail: '; no input had an output', remedy, atMs }
    }
    const read = readBy(client, last === input ? undefined : groupId)
    const { suspicion, ifIntended } = INTENDED[outcome === 'short' ? 'short' : 'missing']
    if (this.#lacksWhenCalm.has(`${partition.topic} ${outcome}`))
      return { detail: `${read}; ${suspicion}`, remedy: ifIntended, atMs }
    const kill = kills.find(({ from, to }) => from <= offset && offset < to)
    if (kill !== undefined)
      return {
        detail: `${read} before a kill${last === input ? ' and not again' : ''}`,
        remedy: this.#commitLast(last),
        atMs: kill.atMs,
        cause: failures.causeOf(kill.atMs),
      }
    const remedy = this.#writerWithoutAcks ? remedyFor('acks', this.#writerWithoutAcks) : this.#commitLast(last)
    return { detail: read, remedy: `${remedy}\n${ifIntended}`, atMs }
  }

  #commitLast({ partition }: Input): string {
    const { client, groupId = '' } = this.#consumptionOf(partition)
    return remedyFor(
      this.#comparison.topics.history.groups.get(groupId)?.isShareGroup ? 'acknowledgeLast' : 'commitLast',
      client,
    )
  }

  #wasDelivered({ partition, offset }: Input): boolean {
    if (this.#comparison.topics.history.hasEarlierDeliveries && offset < partition.earlierEnd!) return true
    return [...partition.readers.values()].some(({ delivered }) => delivered.has(offset))
  }

  #elsewhere(input: Input): Explanation | undefined {
    const topic = this.#detours.outcomeOf(input)
    if (topic === undefined) return undefined
    const name = this.#comparison.nameWith([...this.#comparison.outputs, topic])
    return { detail: `, but are in ${topic}`, remedy: `If ${topic} is a valid outcome, use --expect ${name}.` }
  }

  #failedOutput(input: Input, last: Input): Explanation | undefined {
    const { history, fates, inputId } = this.#comparison.topics
    const send = this.#failedOutputs.get(inputId(input.record))
    if (send === undefined) return undefined
    const { link, partition, acks } = history.sends.sourceOf(send)
    const atMs = history.sends.sentMs.get(send)
    const isKilled = history.killsMs.some((killMs) => Math.abs(killMs - atMs) < OVERTAKEN_MS)
    const commitLast = this.#commitLast(last) + (isKilled ? `\n${IF_OUTBOX}` : '')
    const remedy = acks >= 0 && fates.isAcknowledged(send) ? remedyFor('acks', link?.client) : commitLast
    return {
      detail: ', since their output was sent but not stored',
      remedy,
      atMs,
      cause: history.failures.causeOfSend(atMs, partition),
    }
  }

  #consumptionOf(partition: PartitionHistory): Consumption {
    const known = this.#consumptions.get(partition)
    if (known !== undefined) return known
    const { topics, outputs } = this.#comparison
    const { client, groupId } = topics.consumerOf(partition)
    // Only the first half of the calm phase counts, since later records may have been in progress at the first failure.
    const calmEnd = this.#answeredTo(partition, topics.history.failures.all[0]?.atMs ?? Number.MAX_VALUE)
    const calmTo = (topics.startIn(partition, outputs) + calmEnd) / 2
    const kills = [...partition.deliveredAtKill].map(([atMs, to]) => ({
      atMs,
      from: this.#answeredTo(partition, atMs - OVERTAKEN_MS),
      to,
    }))
    const consumption = {
      client,
      groupId,
      isUnread: topics.isUnread(partition.topic),
      finishedTo: topics.finishedTo(partition),
      calmTo,
      kills,
    }
    this.#consumptions.set(partition, consumption)
    return consumption
  }

  /** Returns the offset after the last record of a partition that had its result by `untilMs`. */
  #answeredTo(partition: PartitionHistory, untilMs: number): number {
    const { fates, history } = this.#comparison.topics
    let to = 0
    fates.eachRecord(partition, ALL_OFFSETS, (record, offset, send) => {
      const resultMs = this.#comparison.resultMs({ partition, record, offset, send })
      if (resultMs >= history.sends.sentMs.get(send) && resultMs <= untilMs) to = offset + 1
    })
    return to
  }
}
