// This file checks that each input record has led to one result: an output record, or a side effect that the
// application reported. A record without a result is reported as `missing`, and a record with several results is
// reported as `twice`.
import type { Client } from '../evidence/clients.ts'
import { Column, type SortedNumbers } from '../evidence/column.ts'
import { hashOfPosition } from '../evidence/effects.ts'
import type { History } from '../evidence/history.ts'
import type { PartitionHistory } from '../evidence/partition-history.ts'
import type { Range } from '../evidence/ranges.ts'
import { observedUntilMs } from './abandoned.ts'
import { ALL_OFFSETS, Fate, type Fates } from './fates.ts'
import { remedyFor } from './remedies.ts'
import { type Charge, nameOf, type Report } from './report.ts'
import type { Rules } from './verdict.ts'

/**
 * Called when the application under test has produced no result for an input record. `output` is the topic that should
 * hold the result, or undefined for results outside Kafka, such as database rows.
 */
type OnMissing = (partition: PartitionHistory, record: number, offset: number, send: number, output?: string) => void

/** Compares the records in the application's input topics with the records that it wrote to its output topics. */
export class Outputs {
  readonly #history: History
  readonly #fates: Fates
  readonly #rules: Rules

  constructor(history: History, fates: Fates, rules: Rules) {
    this.#history = history
    this.#fates = fates
    this.#rules = rules
  }

  /**
   * Counts the input records that are still outstanding. A `missing` record has produced no result. An `unfinished`
   * record has not had its offset committed yet.
   */
  countOpen(): { missing: number; unfinished: number } {
    const open = { missing: 0, unfinished: 0 }
    this.#eachMissing(() => open.missing++)
    this.#eachUnfinished(() => open.unfinished++)
    return open
  }

  findMissing(report: Report): void {
    const { sends, failures, killsMs } = this.#history
    const onMissing: OnMissing = (partition, record, offset, send, output) => {
      const { client, groupId } = this.#consumerOf(partition)
      const sentMs = sends.sentMs.get(send)
      // The record may have been lost because the application committed the offset and was then killed before
      // processing the record. So assume that the loss happened at the first kill after the record was sent.
      const atMs = killsMs.find((killedMs) => killedMs >= sentMs) ?? sentMs
      const outcome =
        output === undefined ? 'that were never reported as processed' : `whose keys never reached ${output}`
      const isUnread = this.#isUnread(partition.topic)
      const reader = client === undefined ? '' : `, read by ${nameOf(client)}`
      const what = outcome + (isUnread ? `, since no consumer kept reading ${partition.topic}` : reader)
      const remedy = remedyFor(isUnread ? 'keepReading' : 'commitLast', client)
      const cause = failures.causeOf(atMs, partition)
      report.add({ kind: 'missing', client, groupId, atMs, cause, what, remedy }, partition, record, offset)
    }
    this.#eachMissing(onMissing, report)
    this.#eachUnfinished(({ topic }) =>
      report.note(
        `The results of {records} in ${topic} were not checked, since the application had not finished with them.`,
      ),
    )
  }

  /**
   * Finds input records that were processed twice, as shown by duplicate output records or side effects. Duplicates are
   * faults if the run expects exactly-once processing. Otherwise the report only mentions them.
   */
  findTwice(report: Report): void {
    const { expect } = this.#rules
    for (const output of new Set(expect.map((pair) => pair.output))) {
      const inputs = expect.filter((pair) => pair.output === output).map(({ input }) => input)
      if (inputs.every((input) => this.#isKnown(input, true))) this.#findRepeatedOutput(inputs, output, report)
      else report.note(`Repeated keys in ${output} were not checked, since not all records of its input are known.`)
    }
    for (const topic of this.#history.effects.keys()) this.#findRepeatedEffects(topic, report)
  }

  #eachMissing(onMissing: OnMissing, report?: Report): void {
    if (this.#history.isFull) return
    for (const { input, output } of this.#rules.expect) this.#eachMissingKey(input, output, onMissing, report)
    for (const topic of this.#history.effects.keys()) this.#eachMissingEffect(topic, onMissing, report)
  }

  #eachMissingKey(input: string, output: string, onMissing: OnMissing, report: Report | undefined): void {
    const { records, view } = this.#history
    const isOutputAbsent = view.findTopic(output) === undefined
    if (!this.#isKnown(input) || !(isOutputAbsent || this.#isKnown(output))) {
      report?.note(
        `The keys of ${input} were not looked for in ${output}, since a topic does not exist or lacks a leader.`,
      )
      return
    }
    const arrived = this.#keysOf([output])
    const isOutputComplete = isOutputAbsent || this.#isKnown(output, true)
    for (const partition of this.#partitionsOf(input)) {
      const due = { from: 0, to: this.#unfinishedIn(partition).from }
      if (!isOutputComplete || !partition.isComplete)
        report?.note(`Not all records that ${input} had before the run were looked for in ${output}.`)
      if (!isOutputComplete) due.from = partition.earlierEnd!
      this.#fates.eachRecord(partition, due, (record, offset, send) => {
        if (!records.hasKey(record))
          report?.note(`Without a key, {records} of ${input} could not be looked for in ${output}.`)
        else if (arrived.count(records.keys.get(record)) === 0) onMissing(partition, record, offset, send, output)
      })
    }
  }

  #eachMissingEffect(topic: string, onMissing: OnMissing, report: Report | undefined): void {
    const { records, effects, groups, hasEarlierDeliveries } = this.#history
    const { byKey, byPosition } = effects.get(topic)!
    const [keys, positions] = [byKey.toSorted(), byPosition.toSorted()]
    for (const partition of this.#partitionsOf(topic)) {
      const due = { from: 0, to: this.#unfinishedIn(partition).from }
      const starts = [...groups.values()].map((group) => group.positions.get(partition)?.start ?? 0)
      due.from = Math.max(hasEarlierDeliveries ? partition.earlierEnd! : 0, ...starts)
      this.#fates.eachRecord(partition, due, (record, offset, send) => {
        if (keys.count(records.keys.get(record)) > 0) return
        if (byPosition.length > 0 && positions.count(hashOfPosition(partition.index, offset)) > 0) return
        if (records.hasKey(record) || byPosition.length > 0) onMissing(partition, record, offset, send)
        else report?.note(`Without a key, {records} of ${topic} could not be compared with the reported keys.`)
      })
    }
  }

  /**
   * For each input record that the application has not finished processing, calls `visit` with the record's partition.
   */
  #eachUnfinished(visit: (partition: PartitionHistory) => void): void {
    const inputs = new Set([...this.#rules.expect.map(({ input }) => input), ...this.#history.effects.keys()])
    for (const partition of this.#fates.partitions.filter(({ topic }) => inputs.has(topic)))
      this.#fates.eachRecord(partition, this.#unfinishedIn(partition), () => visit(partition))
  }

  /**
   * Returns the application's backlog in an input partition: the range of records that have not been processed yet, and
   * so cannot have any output. The range ends at the log end offset that the partition had when the cluster recovered
   * from the injected failures.
   */
  #unfinishedIn(partition: PartitionHistory): Range {
    const history = this.#history
    const end = partition.healedEnd ?? history.leaderOf(partition)!.log.logEndOffset
    if (this.#isUnread(partition.topic)) return { from: end, to: end }
    const ofTopic = this.#partitionsOf(partition.topic)
    const groups = [...history.groups.values()].filter(
      ({ committed, clients }) => clients.size > 0 && ofTopic.some((one) => committed.has(one)),
    )
    // The offset up to which consumers have received records. Consumers without a group commit nothing, so this is the
    // only measure of their progress. It is used only after the injected failures have ended.
    const readTo = Math.max(0, ...[...partition.readers.values()].map(({ delivered }) => delivered.end))
    const committedTo = Math.min(...groups.map(({ committed }) => committed.get(partition)?.offset ?? 0))
    // True if one of the partition's consumers is in a group, and so can be expected to commit offsets.
    const mayCommit = [...partition.readers.keys()].some(({ groupIds }) => groupIds.size > 0)
    // The offset up to which the application has processed the partition.
    const finishedTo = groups.length > 0 ? committedTo : mayCommit || history.healedMs === undefined ? 0 : readTo
    return { from: Math.min(finishedTo, end), to: end }
  }

  /**
   * Returns whether the application seems to have stopped reading a topic for good, meaning that the topic's consumers
   * have sent no Fetch for `stallMs` while the cluster was healthy.
   */
  #isUnread(topic: string): boolean {
    const { failures, healedMs, hasShareConsumers } = this.#history
    const silentSinceMs = observedUntilMs(this.#history) - this.#rules.stallMs
    if (hasShareConsumers || healedMs === undefined || healedMs > silentSinceMs) return false
    // Returns whether a consumer has stopped fetching on purpose. Returns false for a group member that stopped after
    // the first failure was injected, because that member is assumed to be stuck.
    const isGone = ({ lastFetchMs, groupIds }: Client) =>
      lastFetchMs <= silentSinceMs && (groupIds.size === 0 || !failures.hadBegunBy(lastFetchMs))
    return this.#partitionsOf(topic).every(({ readers }) => [...readers.keys()].every(isGone))
  }

  #findRepeatedOutput(inputs: readonly string[], output: string, report: Report): void {
    const { records, sends } = this.#history
    const [given, arrived] = [this.#keysOf(inputs), this.#keysOf([output])]
    const seen = new Map<number, number>()
    for (const partition of this.#partitionsOf(output)) {
      this.#fates.eachRecord(partition, ALL_OFFSETS, (record, offset, send) => {
        const key = records.keys.get(record)
        const allowed = given.count(key)
        if (!records.hasKey(record) || allowed === 0 || arrived.count(key) <= allowed) return
        seen.set(key, (seen.get(key) ?? 0) + 1)
        if (seen.get(key)! <= allowed || offset < partition.earlierEnd!) return
        if (!this.#rules.exactlyOnce)
          return report.note(
            `${output} has {records} more than its input has for their keys, which is legal unless exactly-once is demanded.`,
          )
        const client = sends.clientOf(send)
        const atMs = sends.sentMs.get(send)
        const what = `that ${client === undefined ? 'a client' : nameOf(client)} wrote for input that had its output already`
        const { groupId } = this.#consumerOf(this.#partitionsOf(inputs[0]!)[0]!)
        const cause =
          this.#history.failures.causeOf(atMs) ?? this.#history.failures.all.findLast((one) => one.atMs <= atMs)
        report.add(
          { kind: 'twice', client, groupId, atMs, cause, what, remedy: remedyFor('transaction', client) },
          partition,
          record,
          offset,
        )
      })
    }
  }

  #findRepeatedEffects(topic: string, report: Report): void {
    const { records, sends, effects, failures, killsMs } = this.#history
    const { byKey, byPosition } = effects.get(topic)!
    const [keys, positions] = [byKey.toSorted(), byPosition.toSorted()]
    const given = byKey.length > 0 && this.#isKnown(topic, true) ? this.#keysOf([topic]) : undefined
    const reportedKeys = new Set<number>()
    for (const partition of this.#partitionsOf(topic)) {
      const { client, groupId } = this.#consumerOf(partition)
      this.#fates.eachRecord(partition, ALL_OFFSETS, (record, offset, send) => {
        const key = records.keys.get(record)
        const extraOfKey = given === undefined || reportedKeys.has(key) ? 0 : keys.count(key) - given.count(key)
        const extra = Math.max(
          extraOfKey,
          byPosition.length > 0 ? positions.count(hashOfPosition(partition.index, offset)) - 1 : 0,
        )
        if (extra <= 0) return
        reportedKeys.add(key)
        if (!this.#rules.exactlyOnce)
          return report.note(
            `The application processed {records} of ${topic} more than once, which is legal unless exactly-once is demanded.`,
          )
        const sentMs = sends.sentMs.get(send)
        const cause = failures.causeOf(killsMs.find((killedMs) => killedMs >= sentMs) ?? sentMs, partition)
        const what = `that ${client === undefined ? 'the application' : nameOf(client)} reported as processed again`
        const charge: Charge = {
          kind: 'twice',
          client,
          groupId,
          atMs: cause?.atMs,
          cause,
          what,
          remedy: remedyFor('effectOnce', client),
        }
        for (let copy = 0; copy < extra; copy++) report.add(charge, partition, record, offset)
      })
    }
  }

  #partitionsOf(topic: string): PartitionHistory[] {
    return this.#fates.partitions.filter((partition) => partition.topic === topic)
  }

  /**
   * Returns whether a topic can be checked, which requires a leader for each of its partitions.
   * @param isComplete also require that the chaos run has observed every record of the topic
   */
  #isKnown(topic: string, isComplete = false): boolean {
    const known = this.#partitionsOf(topic).filter((partition) => !isComplete || partition.isComplete)
    return known.length === this.#history.view.findTopic(topic)?.partitions.size
  }

  /**
   * Returns the keys of the records in the given topics. Records in open transactions are included, since they may
   * still be committed.
   */
  #keysOf(topics: readonly string[]): SortedNumbers {
    const keys = new Column(Float64Array)
    const add = (record: number) => keys.push(this.#history.records.keys.get(record))
    for (const partition of topics.flatMap((topic) => this.#partitionsOf(topic)))
      this.#fates.eachRecord(partition, ALL_OFFSETS, add, [Fate.STORED, Fate.IN_OPEN_TRANSACTION])
    return keys.toSorted()
  }

  /**
   * Returns the group and the client that the report names as a partition's consumer. Either field is left undefined if
   * the choice is ambiguous, for example when two groups read the partition. Within a group, the client that fetched
   * first is chosen.
   */
  #consumerOf(partition: PartitionHistory): { client?: Client | undefined; groupId?: string | undefined } {
    const groups = [...this.#history.groups.values()].filter(
      ({ positions, clients }) => positions.has(partition) && clients.size > 0,
    )
    const readers = [...partition.readers.keys()]
    if (groups.length !== 1) return { client: readers.length === 1 ? readers[0] : undefined }
    return { client: readers.find((client) => groups[0]!.clients.has(client)), groupId: groups[0]!.groupId }
  }
}
