// This file finds the results that break exactly-once processing: a second result for one input (`twice`), and a result
// for an input whose transaction was aborted (`aborted`). They are only noted unless the run demands exactly-once.

import { remedyFor } from '../../../clients/settings.ts'
import { hashOfPosition } from '../evidence/effects.ts'
import { NO_KEY } from '../evidence/fingerprints.ts'
import type { Results } from '../evidence/results.ts'
import type { Comparison } from './comparison.ts'
import { ALL_OFFSETS } from './fates.ts'
import { type Charge, nameOf, type Report } from './report.ts'
import type { Topics } from './topics.ts'

export function findTwice(topics: Topics, comparisons: readonly Comparison[], report: Report): void {
  const { expect } = topics.rules
  for (const outputs of new Map(expect.map(({ outputs }) => [outputs.toSorted().join(), outputs])).values()) {
    const related = comparisons.filter((other) => other.outputs.some((output) => outputs.includes(output)))
    const inputs = [...new Set(related.map(({ input }) => input))]
    if (inputs.every((input) => topics.isKnown(input, true))) findRepeatedOutput(topics, related, outputs, report)
    else
      report.caveat(
        `Repeated keys in ${outputs.join(' and ')} were not checked, since not all records of its input are known.`,
      )
  }
  for (const topic of topics.history.effects.keys()) findRepeatedEffects(topics, topic, report)
}

export function findAborted(comparison: Comparison, report: Report): void {
  const { history, rules } = comparison.topics
  comparison.eachAbortedWithResult(({ partition, record, offset, send }) => {
    const { client } =
      [...partition.readers.values()].find((one) => one.readsUncommitted && one.delivered.has(offset)) ?? {}
    if (client === undefined) return
    const { groupId } = comparison.topics.consumerOf(partition)
    const remedy = remedyFor(
      history.groups.get(groupId ?? '')?.isShareGroup ? 'shareReadCommitted' : 'readCommitted',
      client,
    )
    if (!rules.exactlyOnce)
      return report.note(`The application processed {records} of aborted transactions in ${partition.topic}. ${remedy}`)
    const what = `of aborted transactions that ${nameOf(client)} read and processed`
    const atMs = history.sends.sentMs.get(send)
    report.add({ kind: 'aborted', client, groupId, atMs, cause: undefined, what, remedy }, partition, record, offset)
  })
}

/** Returns a function that uses up one of the `count` outputs to which each input of a key is entitled. */
function shareTaker(given: Results): (id: number, count: number) => boolean {
  const take = given.taker()
  const unused = new Map<number, number>()
  return (id, count) => {
    const left = unused.get(id) ?? (take(id) ? count : 0)
    if (left > 1) unused.set(id, left - 1)
    else unused.delete(id)
    return left > 0
  }
}

function findRepeatedOutput(
  topics: Topics,
  related: readonly Comparison[],
  outputs: readonly string[],
  report: Report,
): void {
  const { sends, failures } = topics.history
  const { exactlyOnce, eachRecord, match } = topics.rules
  const inputs = [...new Set(related.map(({ input }) => input))]
  const given = topics.index(inputs, topics.inputId)
  const take = shareTaker(given)
  const countsKeyless = eachRecord && match === undefined && given.count(NO_KEY) > 0
  const idOf = (record: number) => (given.count(topics.outputId(record)) > 0 ? topics.outputId(record) : NO_KEY)
  const { groupId } = topics.consumerOf(topics.partitionsOf(inputs[0]!)[0]!)
  for (const partition of outputs.flatMap((output) => topics.partitionsOf(output))) {
    const { topic } = partition
    const usual = Math.max(...related.map((one) => one.countIn(topic) ?? 1))
    // A program may also double each output by mistake, so only a stated number counts under exactly-once.
    const count = exactlyOnce ? Math.max(...related.map(({ counts }) => counts.get(topic) ?? 1)) : usual
    const ifSplit = `\nIf each input has ${usual} outputs on purpose, use --expect ${inputs[0]}:${topic}=${usual}.`
    topics.fates.eachRecord(partition, ALL_OFFSETS, (record, offset, send) => {
      const id = idOf(record)
      if ((id === NO_KEY && !countsKeyless) || take(id, count) || offset < partition.earlierEnd!) return
      if (!exactlyOnce)
        return report.caveat(
          `${topic} has {records} more than its input calls for, which is legal unless exactly-once is demanded.`,
        )
      const client = sends.clientOf(send)
      const atMs = sends.sentMs.get(send)
      const what = `that ${client === undefined ? 'a client' : nameOf(client)} wrote for input that had its output already`
      // With a repeated key, this record only stands for the surplus, so its time says nothing about the cause.
      const cause = given.count(id) === 1 ? failures.causeOf(atMs) : undefined
      const remedy = remedyFor('transaction', client) + (usual > count ? ifSplit : '')
      report.add({ kind: 'twice', client, groupId, atMs, cause, what, remedy }, partition, record, offset)
    })
  }
}

function findRepeatedEffects(topics: Topics, topic: string, report: Report): void {
  const { records, sends, effects, failures, killsMs } = topics.history
  const { byKey, byPosition } = effects.get(topic)!
  const [keys, positions] = [byKey.hashes.toSorted(), byPosition.hashes.toSorted()]
  const given = byKey.hashes.length > 0 && topics.isKnown(topic, true) ? topics.index([topic], topics.keyOf) : undefined
  const reportedKeys = new Set<number>()
  for (const partition of topics.partitionsOf(topic)) {
    const { client, groupId } = topics.consumerOf(partition)
    topics.fates.eachRecord(partition, ALL_OFFSETS, (record, offset, send) => {
      const key = records.keys.get(record)
      const extraOfKey = given === undefined || reportedKeys.has(key) ? 0 : keys.count(key) - given.count(key)
      const extra = Math.max(
        extraOfKey,
        byPosition.hashes.length > 0 ? positions.count(hashOfPosition(partition.index, offset)) - 1 : 0,
      )
      if (extra <= 0) return
      reportedKeys.add(key)
      if (!topics.rules.exactlyOnce)
        return report.caveat(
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
