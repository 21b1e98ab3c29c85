// This file follows the inputs that lack a result into the other topics that the program writes. A topic that the
// program also consumes, such as a retry topic, is a stage on the way to the result. Any other may be an outcome.
import { NO_KEY } from '../evidence/fingerprints.ts'
import type { Results } from '../evidence/results.ts'
import type { Comparison, Input } from './comparison.ts'
import { ALL_OFFSETS } from './fates.ts'

/** The number of keys that are followed into stages. */
const MAX_FOLLOWED = 100_000

interface Detour {
  readonly topic: string
  readonly results: Results
  /** The inputs that are in this topic, by whether their result came later, came earlier, or is lacking. */
  readonly counts: { forwarded: number; downstream: number; ended: number }
}

export class Detours {
  readonly #comparison: Comparison
  readonly #outcomes: readonly Detour[]
  readonly #stages: readonly Detour[]
  /** The last record that any stage has for a key which lacks a result. */
  readonly #lastInStage = new Map<number, Input>()

  constructor(comparison: Comparison) {
    const { topics, input, outputs, isOfEffects } = comparison
    const written = topics.fates.partitions.filter(
      ({ topic, produced }) => produced > 0 && topic !== input && !outputs.includes(topic),
    )
    const detours: Detour[] = [...new Set(isOfEffects ? [] : written.map(({ topic }) => topic))].map((topic) => ({
      topic,
      results: topics.index([topic], topics.outputId),
      counts: { forwarded: 0, downstream: 0, ended: 0 },
    }))
    this.#comparison = comparison
    const lacking = detours.length > 0 ? this.#count(detours) : new Set<number>()
    // A topic whose keys mostly have a result too, such as an audit log, would hide losses if it passed for an outcome.
    this.#outcomes = detours.filter(
      ({ topic, counts }) => !topics.isConsumed(topic) && counts.ended > counts.forwarded + counts.downstream,
    )
    this.#stages = detours.filter(
      ({ topic, counts }) => topics.isConsumed(topic) && counts.forwarded >= counts.downstream,
    )
    for (const { topic } of this.#stages) this.#locate(topic, lacking)
  }

  /** Returns a topic that has the key of an input, and may be an outcome that the user has not named. */
  outcomeOf({ record }: Input): string | undefined {
    const id = this.#comparison.topics.inputId(record)
    return this.#outcomes.find(({ results }) => id !== NO_KEY && results.count(id) > 0)?.topic
  }

  /** Returns the record as which an input has entered its last stage. */
  stageOf({ record }: Input): Input | undefined {
    return this.#lastInStage.get(this.#comparison.topics.inputId(record))
  }

  /** Whether any input has got its result after it was in a stage. */
  forwards(stage: string): boolean {
    return this.#stages.some(({ topic, counts }) => topic === stage && counts.forwarded > 0)
  }

  /** Fills in the counts, and returns the keys that lack a result. */
  #count(detours: readonly Detour[]): Set<number> {
    const lacking = new Set<number>()
    this.#comparison.each((outcome, input) => {
      const id = this.#comparison.topics.inputId(input.record)
      if (id === NO_KEY || !['answered', 'missing', 'short', 'shared'].includes(outcome)) return
      if (outcome !== 'answered' && lacking.size < MAX_FOLLOWED) lacking.add(id)
      const resultMs = this.#comparison.resultMs(input)
      for (const { results, counts } of detours) {
        if (results.count(id) === 0) continue
        if (outcome !== 'answered') counts.ended++
        else counts[results.firstMs(id) <= resultMs ? 'forwarded' : 'downstream']++
      }
    })
    return lacking
  }

  #locate(stage: string, lacking: ReadonlySet<number>): void {
    const { topics } = this.#comparison
    for (const partition of topics.partitionsOf(stage))
      topics.fates.eachRecord(partition, ALL_OFFSETS, (record, offset, send) => {
        const id = topics.outputId(record)
        if (lacking.has(id) && send >= (this.#lastInStage.get(id)?.send ?? 0))
          this.#lastInStage.set(id, { partition, record, offset, send })
      })
  }
}
