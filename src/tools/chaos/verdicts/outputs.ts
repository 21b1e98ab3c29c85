// This file checks that each input record has led to one result, and says how many records that check has covered.

import { remedyFor } from '../../../clients/settings.ts'
import { type Coverage, consumersOf, readingOf, toCheck } from './checks.ts'
import { type Comparison, comparisonsOf, type Input, partName } from './comparison.ts'
import { Detours } from './detours.ts'
import { MissingResults } from './missing.ts'
import { countOf, type Report } from './report.ts'
import { findAborted, findTwice } from './surplus.ts'
import type { Topics } from './topics.ts'
import type { Check } from './verdict.ts'

type Tally = ReturnType<typeof tallyOf>

const isCoveredByKey = (comparison: Comparison, input: Input): boolean =>
  !comparison.needsOwnResult &&
  Number.isFinite(comparison.resultMs(input)) &&
  comparison.countedOutputOf(input) === undefined

/** Of the `unfinished` records, `neglected` lack the result that they need, and `abandoned` were also delivered. */
function tallyOf(comparison: Comparison) {
  const outcomes = { answered: 0, shared: 0, short: 0, missing: 0, unfinished: 0, anonymous: 0, 'before start': 0 }
  const byOutput = comparison.outputs.map(() => 0)
  let neglected = 0
  let abandoned = 0
  comparison.each((outcome, input, destination) => {
    outcomes[outcome]++
    if (destination in byOutput) byOutput[destination]!++
    if (outcome !== 'unfinished' || isCoveredByKey(comparison, input)) return
    neglected++
    if (input.offset < input.partition.deliveredTo) abandoned++
  })
  return { ...outcomes, byOutput, neglected, abandoned }
}

/** Counts the input records that still lack a result: as `missing` if their last stage has committed them, or else as `unfinished`. */
export function countOpen(topics: Topics): { missing: number; unfinished: number } {
  const open = { missing: 0, unfinished: 0 }
  for (const comparison of comparisonsOf(topics)) {
    let detours: Detours | undefined
    const finishedTo = new Map(topics.fates.partitions.map((partition) => [partition, topics.finishedTo(partition)]))
    comparison.each((outcome, input) => {
      if (outcome === 'unfinished') open.unfinished++
      const isLacking =
        outcome === 'missing' || outcome === 'short' || (outcome === 'shared' && comparison.needsOwnResult)
      if (!isLacking || input.offset >= topics.dueTo(input.partition)) return
      detours ??= new Detours(comparison)
      const stage = detours.stageOf(input)
      open[stage !== undefined && stage.offset >= finishedTo.get(stage.partition)! ? 'unfinished' : 'missing']++
    })
  }
  return open
}

/** Reports missing and surplus results. `abandoned` counts the records that were delivered, and have neither a result nor a commit. */
export function judgeOutputs(topics: Topics, report: Report): { checks: Check[]; abandoned: number } {
  const tallies = comparisonsOf(topics).map((comparison) => ({ comparison, ...tallyOf(comparison) }))
  for (const { comparison, missing, short, shared } of tallies) {
    if (missing + short > 0 || (shared > 0 && topics.rules.eachRecord)) new MissingResults(comparison).addTo(report)
    findAborted(comparison, report)
  }
  findTwice(
    topics,
    tallies.map(({ comparison }) => comparison),
    report,
  )
  // Several comparisons can have the same input, and so the same note.
  for (const note of new Set(tallies.flatMap((tally) => notesOf(tally.comparison, tally)))) report.caveat(note)
  return {
    checks: tallies.map((tally) => toCheck(coverageOf(tally.comparison, tally))),
    abandoned: Math.max(0, ...tallies.map(({ abandoned }) => abandoned)),
  }
}

function notesOf(comparison: Comparison, tally: Tally): string[] {
  const { topics, input, name, isOfEffects, obstacle } = comparison
  if (obstacle !== undefined) return []
  const records = (count: number) => countOf(count, 'record')
  const { client, groupId = '' } = topics.consumerOf(topics.partitionsOf(input)[0]!)
  const earliest = remedyFor(topics.history.groups.get(groupId)?.isShareGroup ? 'shareEarliest' : 'earliest', client)
  const part = partName(isOfEffects ? undefined : topics.rules.match?.input)
  return [
    tally.unfinished > 0 &&
      `The results of ${records(tally.unfinished)} in ${input} were not checked, since the application had not finished with them.`,
    tally.anonymous > 0 &&
      `Without a ${part}, ${records(tally.anonymous)} of ${input} could not be compared with the results.`,
    tally['before start'] > 0 &&
      `The consumer began at the end of ${input}, so ${records(tally['before start'])} from before its start went unread and unchecked. ${earliest}`,
    tally.shared > 0 &&
      !topics.rules.eachRecord &&
      `${name} lacks results for ${countOf(tally.shared, 'input')} with a repeated ${part}. That is a loss unless the program aggregates; --each-record makes it a verdict.`,
    !isOfEffects &&
      topics.history.counts.redelivered > 0 &&
      tally.answered > 0 &&
      comparison.inputs.hasRepeats &&
      `Several records of ${input} have the same ${part}, so one that was processed twice can hide the loss of another. --match can name a unique header or field.`,
    !(comparison.knowsAllOutputs && topics.isKnown(input, true)) &&
      `Not all records that ${input} had before the run were compared with the results.`,
    ...comparison.outputs.flatMap((output) => [uncountedNote(comparison, output), stageNote(comparison, output)]),
  ].filter((note) => note !== false)
}

/** Warns if most inputs have several records in an output, of which any but the first could be lost unnoticed. */
function uncountedNote(comparison: Comparison, output: string): string | false {
  const { topics, input, inputs } = comparison
  if (comparison.countIn(output) !== undefined || topics.rules.eachRecord === false) return false
  let lead = 0
  comparison.each((_, one) => {
    const results = comparison.resultsIn(output, one)
    if (results > 0) lead += results > inputs.count(topics.inputId(one.record)) ? 1 : -1
  })
  return (
    lead > 0 &&
    `Most inputs have several records in ${output}, but no fixed number, so only the first was checked. Give the program input with the same number, and state it as in --expect ${input}:${output}=3.`
  )
}

/** Warns if an output is a stage that no other expectation covers. */
function stageNote(comparison: Comparison, stage: string): string | false {
  const { history, rules } = comparison.topics
  const isChecked = history.effects.has(stage) || rules.expect.some(({ input }) => input === stage)
  if (isChecked || !comparison.topics.isConsumed(stage)) return false
  const others = comparison.outputs.filter((output) => output !== stage)
  const counts = { forwarded: 0, ended: 0 }
  comparison.each((_, input) => {
    if (comparison.resultsIn(stage, input) === 0) return
    counts[others.some((output) => comparison.resultsIn(output, input) > 0) ? 'forwarded' : 'ended']++
  })
  const advice =
    counts.forwarded > 0
      ? `--expect ${comparison.nameWith(others)} follows them through it.`
      : `That needs --expect ${stage}:OUTPUT or POST /processed.`
  return (
    counts.ended > 0 &&
    `The next stage was not checked for ${countOf(counts.ended, 'record')} that got no further than ${stage}, which ${consumersOf(history, stage)} reads. ${advice}`
  )
}

function coverageOf(comparison: Comparison, tally: Tally): Coverage {
  const { topics, input, outputs, name, isOfEffects } = comparison
  const { eachRecord } = topics.rules
  const { answered, shared, short, missing, byOutput } = tally
  const records = answered + shared + short + missing
  const { failures, text } = readingOf(topics.history, input)
  const share = (count: number, what: string) => `${count.toLocaleString('en-US')} ${what}`
  const times = (count = 1) => (count > 1 ? `with ${count} outputs each ` : '')
  const lacking = missing + (eachRecord ? shared : 0)
  const shares = [
    ...(isOfEffects
      ? [share(answered, 'reported as processed')]
      : outputs.map((output, at) => share(byOutput[at]!, `${times(comparison.countIn(output))}in ${output}`))),
    ...(short > 0 ? [share(short, 'with too few outputs')] : []),
    ...(shared > 0 && !eachRecord ? [share(shared, 'without a result of their own')] : []),
    ...(lacking > 0 ? [share(lacking, 'missing')] : []),
  ]
  return {
    kind: isOfEffects ? 'effects' : 'expectation',
    name,
    records,
    failures,
    summary: `${countOf(records, 'record')} of ${input}, ${text}: ${shares.join(', ')}`,
    flaw: comparison.obstacle ?? flawOf(comparison, tally),
  }
}

function flawOf(comparison: Comparison, tally: Tally): string | undefined {
  const { rules } = comparison.topics
  if (tally.anonymous > tally.answered + tally.shared + tally.short + tally.missing)
    return rules.match
      ? `most inputs lack the ${partName(rules.match.input)}`
      : 'most inputs have no key; use --match or --each-record'
  if (tally.neglected > 0) return `the application did not finish ${countOf(tally.neglected, 'further record')}`
  if (!comparison.needsOwnResult) return undefined
  const rival = comparison.rivalInput()
  if (rival !== undefined)
    return `the outputs for ${rival} look the same; give each input its own keys, or use --no-each-record for a join`
  if (tally.shared > 0 && rules.eachRecord === undefined)
    return 'keys repeat and have fewer results than inputs; use --each-record, or --no-each-record for an aggregation'
  return undefined
}
