// This file pairs each input record with its result: an output record, or an effect that the application has reported.
import { hashOfPosition } from '../evidence/effects.ts'
import { NO_KEY } from '../evidence/fingerprints.ts'
import type { PartitionHistory } from '../evidence/partition-history.ts'
import { Results } from '../evidence/results.ts'
import { calmCount } from './calm-count.ts'
import { ALL_OFFSETS, Fate } from './fates.ts'
import type { Topics } from './topics.ts'
import type { Expectation, RecordPart } from './verdict.ts'

export interface Input {
  readonly partition: PartitionHistory
  readonly record: number
  readonly offset: number
  readonly send: number
}

/** A place where the result of an input may be. */
interface Destination {
  readonly results: Results
  /** The number of results that each input needs here, if the user has stated it or the calm phase has shown it. */
  readonly count?: number | undefined
  /** Returns the hash that the result of an input has here, or undefined if it cannot be recognized. */
  hashOf(input: Input): number | undefined
}

/**
 * What has become of an input record:
 * - `answered`: it has a result of its own.
 * - `shared`: its key has results, but earlier records with that key have used them up.
 * - `short`: the application has finished with it, and it has only some of the results that it needs.
 * - `missing`: the application has finished with it, and it has no result.
 * - `unfinished`: it has no result, and its offset is not committed.
 * - `anonymous`: it lacks the key, header or field by which its result is recognized.
 * - `before start`: it has no result, and lies before the offset at which the consumer began.
 */
export type Outcome = 'answered' | 'shared' | 'short' | 'missing' | 'unfinished' | 'anonymous' | 'before start'

/** `destination` is the index of the output that has the result, or -1. */
type Visitor = (outcome: Outcome, input: Input, destination: number) => void

export const partName = (part: RecordPart | undefined): string =>
  part === undefined || part.kind === 'key' ? 'key' : `${part.kind} ${part.name}`

/** Returns a comparison for each expectation, and for each topic with reported effects. */
export const comparisonsOf = (topics: Topics): Comparison[] =>
  [...topics.rules.expect, ...[...topics.history.effects.keys()].map((input) => ({ input, outputs: [] }))].map(
    (expectation) => new Comparison(topics, expectation),
  )

/** Compares one input topic with its output topics or, if `outputs` is empty, with its reported effects. */
export class Comparison implements Expectation {
  readonly topics: Topics
  readonly input: string
  readonly outputs: readonly string[]
  readonly counts: ReadonlyMap<string, number>
  /** The reason why nothing can be compared, if there is one. */
  readonly obstacle: string | undefined
  readonly #destinations: readonly Destination[]
  #inputs: Results | undefined

  constructor(topics: Topics, { input, outputs, counts = new Map() }: Expectation) {
    this.topics = topics
    this.input = input
    this.outputs = outputs
    this.counts = counts
    this.#destinations = this.isOfEffects ? this.#effects() : this.#outputTopics()
    this.obstacle = this.#findObstacle()
  }

  get name(): string {
    return this.isOfEffects ? this.input : this.nameWith(this.outputs)
  }

  /** Returns the expectation as the user would type it with other outputs. */
  nameWith(outputs: readonly string[]): string {
    const counted = outputs.map((output) => (this.counts.has(output) ? `${output}=${this.counts.get(output)}` : output))
    return `${this.input}:${counted.join(',')}`
  }

  /** The index of the records of the input topic. */
  get inputs(): Results {
    this.#inputs ??= this.topics.index([this.input], this.topics.inputId)
    return this.#inputs
  }

  /** Returns the number of records that each input needs in an output, if that number is stated or was seen. */
  countIn(output: string): number | undefined {
    return this.#destinations[this.outputs.indexOf(output)]?.count
  }

  /** Returns the number of records that an output has with the key of an input. */
  resultsIn(output: string, input: Input): number {
    const { results, hashOf } = this.#destinations[this.outputs.indexOf(output)]!
    return results.count(hashOf(input) ?? Number.NaN)
  }

  /** Returns an output of which an input needs a certain number of records, and has at least one. */
  countedOutputOf(input: Input): string | undefined {
    return this.outputs.find((output) => this.countIn(output) !== undefined && this.resultsIn(output, input) > 0)
  }

  get isOfEffects(): boolean {
    return this.outputs.length === 0
  }

  /** False if one result may stand for all inputs with its key. */
  get needsOwnResult(): boolean {
    return this.topics.rules.eachRecord ?? this.topics.rules.fed.includes(this.input)
  }

  /** Returns another input topic whose outputs could pass for the results of this input. */
  rivalInput(): string | undefined {
    const { topics } = this
    return topics.rules.expect.find(({ input, outputs }) => {
      if (input === this.input || !outputs.some((output) => this.outputs.includes(output))) return false
      // Two stages of one pipeline have the same keys on purpose.
      if (this.outputs.includes(input) || outputs.includes(this.input)) return false
      const given = topics.index([input], topics.inputId)
      let hasCommonKey = false
      this.each((outcome, { record }) => {
        hasCommonKey ||= outcome === 'answered' && given.count(topics.inputId(record)) > 0
      })
      return hasCommonKey
    })?.input
  }

  get resultCount(): number {
    return this.#destinations.reduce((sum, { results }) => sum + results.size, 0)
  }

  /** Whether the chaos run knows all records that the outputs have ever had. */
  get knowsAllOutputs(): boolean {
    return this.#existingOutputs.every((output) => this.topics.isKnown(output, true))
  }

  /** Returns the time of the first result with the key of an input, or infinity. */
  resultMs(input: Input): number {
    return Math.min(...this.#destinations.map(({ results, hashOf }) => results.firstMs(hashOf(input) ?? Number.NaN)))
  }

  /** Visits the input records that are due, each partition in the order of its offsets. */
  each(visit: Visitor): void {
    const { topics } = this
    const take = this.#taker()
    for (const partition of this.#partitions) {
      const bounds = { start: topics.startIn(partition, this.outputs), finishedTo: topics.finishedTo(partition) }
      const dueTo = topics.dueTo(partition)
      // Committed records beyond `dueTo` also use up results, which would otherwise hide losses of the same key.
      const range = { from: this.#knownFrom(partition), to: Math.max(dueTo, bounds.finishedTo) }
      topics.fates.eachRecord(partition, range, (record, offset, send) => {
        const input = { partition, record, offset, send }
        const destination = offset < bounds.start ? -1 : take(input)
        const outcome = destination < 0 ? this.#withoutOwnResult(input, bounds) : 'answered'
        if (offset < dueTo || outcome === 'shared' || (outcome === 'short' && this.#isRepeated(input)))
          visit(outcome, input, destination)
      })
    }
  }

  /** Visits the aborted input records for which a result is left when all other inputs have taken theirs. */
  eachAbortedWithResult(visit: (input: Input) => void): void {
    const take = this.#taker()
    const each = (fates: readonly number[], use: (input: Input) => void) => {
      for (const partition of this.#partitions)
        this.topics.fates.eachRecord(
          partition,
          ALL_OFFSETS,
          (record, offset, send) => use({ partition, record, offset, send }),
          fates,
        )
    }
    each([Fate.STORED, Fate.IN_OPEN_TRANSACTION], take)
    each([Fate.ABORTED], (input) => {
      if (take(input) >= 0) visit(input)
    })
  }

  get #partitions(): PartitionHistory[] {
    return this.obstacle === undefined ? this.topics.partitionsOf(this.input) : []
  }

  get #existingOutputs(): string[] {
    return this.outputs.filter((output) => this.topics.history.view.findTopic(output) !== undefined)
  }

  /** Returns a function that uses up the results of an input, and returns the index of their destination or -1. */
  #taker(): (input: Input) => number {
    const takers = this.#destinations.map(({ results }) => results.taker())
    return (input) =>
      this.#destinations.findIndex(({ hashOf, count }, at) => takers[at]!(hashOf(input) ?? Number.NaN, count))
  }

  #withoutOwnResult(input: Input, { start, finishedTo }: { start: number; finishedTo: number }): Outcome {
    if (input.offset < start) return 'before start'
    if (this.#destinations.every(({ hashOf }) => hashOf(input) === undefined)) return 'anonymous'
    if (input.offset >= finishedTo) return 'unfinished'
    if (!Number.isFinite(this.resultMs(input))) return 'missing'
    const output = this.countedOutputOf(input)
    if (output === undefined) return 'shared'
    // An aggregation may write several results for each input when it is idle, and merge them when it is behind.
    return this.counts.has(output) || this.topics.rules.eachRecord || !this.#isRepeated(input) ? 'short' : 'shared'
  }

  #isRepeated({ record }: Input): boolean {
    return this.inputs.count(this.topics.inputId(record)) > 1
  }

  /** Returns the first offset whose result the chaos run would have seen. */
  #knownFrom(partition: PartitionHistory): number {
    const { groups, hasEarlierDeliveries } = this.topics.history
    if (!this.isOfEffects) return this.knowsAllOutputs ? 0 : partition.earlierEnd!
    const starts = [...groups.values()].map((group) => group.positions.get(partition)?.start ?? 0)
    return Math.max(hasEarlierDeliveries ? partition.earlierEnd! : 0, ...starts)
  }

  #outputTopics(): Destination[] {
    const { topics } = this
    const { inputId, outputId, rules } = topics
    // Inputs without a key can still be counted, against the outputs whose key no input has.
    const given = rules.eachRecord && rules.match === undefined ? this.inputs : undefined
    const idOf = (record: number) => (given?.count(outputId(record)) === 0 ? NO_KEY : outputId(record))
    const hashOf = ({ record }: Input) => (inputId(record) === NO_KEY && !given ? undefined : inputId(record))
    const learns = rules.eachRecord !== false && this.knowsAllOutputs && topics.isKnown(this.input, true)
    return this.outputs.map((output) => {
      const results = topics.index([output], idOf)
      const count = this.counts.get(output) ?? (learns ? calmCount(topics, this.input, output, results) : undefined)
      return { results, hashOf, count }
    })
  }

  #effects(): Destination[] {
    const { history, keyOf } = this.topics
    const { byKey, byPosition } = history.effects.get(this.input)!
    const destinations: Destination[] = [
      { results: new Results(byPosition), hashOf: ({ partition, offset }) => hashOfPosition(partition.index, offset) },
      { results: new Results(byKey), hashOf: ({ record }) => (keyOf(record) === NO_KEY ? undefined : keyOf(record)) },
    ]
    return destinations.filter(({ results }) => results.size > 0)
  }

  #findObstacle(): string | undefined {
    const { topics, input } = this
    const { history, rules } = topics
    if (history.isFull) return 'the history was full'
    const used = [input, ...this.#existingOutputs]
    const unknown = used.find((topic) => !topics.isKnown(topic))
    if (unknown !== undefined) return `${unknown} does not exist or lacks a leader`
    if (this.isOfEffects || rules.match === undefined) return undefined
    const unreadable = used.find((topic) => history.identities!.unreadable.has(topic))
    if (unreadable !== undefined) return `some records of ${unreadable} could not be decoded`
    const isAnonymous =
      this.resultCount > 0 && !this.outputs.some((output) => history.identities!.withOutputPart.has(output))
    return isAnonymous ? `no output has the ${partName(rules.match.output)}` : undefined
  }
}
