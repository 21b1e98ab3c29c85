// This file says what a chaos run has checked, so that a run which could not have found a fault does not pass for proof.
import type { GroupHistory } from '../evidence/group-history.ts'
import type { History } from '../evidence/history.ts'
import { countOf, nameOf, type Report } from './report.ts'
import type { Check, Rules } from './verdict.ts'

const MAX_NAMES = 4

export interface Coverage extends Omit<Check, 'provedNothing' | 'text'> {
  readonly summary: string
  /** The reason why the check proves nothing, if there is another reason than a count of 0. */
  readonly flaw?: string | undefined
}

export function toCheck({ summary, flaw, ...check }: Coverage): Check {
  const provedNothing = flaw !== undefined || check.records === 0 || check.failures === 0
  const text = `${provedNothing ? 'Not proved' : 'Checked'}: ${summary}${flaw === undefined ? '' : ` (${flaw})`}.`
  return { ...check, provedNothing, text }
}

function listOf(all: readonly string[]): string {
  const names = [...new Set(all)]
  return [...names.slice(0, MAX_NAMES), ...(names.length > MAX_NAMES ? ['others'] : [])].join(' and ')
}

const through = (met: number, { failures }: History): string =>
  `through ${met} of ${countOf(failures.all.length, 'failure')}`

/** Names the groups that have read a topic, and the clients that have done so without a group. */
export const consumersOf = (history: History, topic: string): string =>
  listOf(
    history
      .readersOf(topic)
      .flatMap(({ client }) =>
        client.groupIds.size > 0 ? history.groupsReading(topic, client).map((id) => `group ${id}`) : nameOf(client),
      ),
  )

/** Says who has read a topic, and through how many failures. */
export function readingOf(history: History, topic: string): { failures: number; text: string } {
  const failures = history.failures.all.filter((one) => one.metTraffic && one.readTopics.has(topic)).length
  const readers = consumersOf(history, topic)
  return {
    failures,
    text: readers === '' ? 'read by no consumer' : `read by ${readers} ${through(failures, history)}`,
  }
}

/** Returns the checks of the groups, and of the feeds whose results are not compared. */
export function consumerChecks(history: History, { fed, expect }: Rules, report: Report): Check[] {
  const compared = [...expect.map(({ input }) => input), ...history.effects.keys()]
  const named = [...fed, ...compared]
  const groups = [...history.groups.values()]
    .filter(({ clients }) => clients.size > 0)
    .map((group) => groupCheck(history, group))
  const ofGroups = groups.flatMap(({ check, topics }) => {
    // A listener of a retry or dead-letter topic is often idle, and the user has asked about other topics.
    const isAside = named.length > 0 && topics.length > 0 && !topics.some((topic) => named.includes(topic))
    if (!check.provedNothing || !isAside) return check
    report.caveat(
      `Group ${check.name} was not checked, since it read nothing of ${listOf(topics)} during the failures.`,
    )
    return []
  })
  const ofFeeds = fed
    .filter((topic) => !compared.includes(topic))
    .map((name) => {
      const { failures, text } = readingOf(history, name)
      const records = history.readersOf(name).reduce((sum, { newRecords }) => sum + newRecords, 0)
      report.caveat(
        `What the application did with the records of ${name} was not checked: that needs --expect or POST /processed.`,
      )
      return toCheck({
        kind: 'feed',
        name,
        records,
        failures,
        summary: `${countOf(records, 'record')} of ${name}, ${text}`,
      })
    })
  return [...ofFeeds, ...ofGroups]
}

function groupCheck(history: History, group: GroupHistory): { check: Check; topics: string[] } {
  const { groupId: name } = group
  const partitions = history.partitions.filter((partition) =>
    group.readersIn(partition).some(({ client }) => history.groupsReading(partition.topic, client).includes(name)),
  )
  const records = partitions
    .flatMap((partition) => group.readersIn(partition))
    .reduce((sum, { newRecords }) => sum + newRecords, 0)
  const failures = history.failures.all.filter(
    (one) => one.metTraffic && one.readingGroups.has(name) && partitions.some(({ topic }) => one.readTopics.has(topic)),
  ).length
  const summary = `group ${name} for ${group.isShareGroup ? '' : 'skips and '}stalls, on ${countOf(records, 'record')} ${through(failures, history)}`
  return {
    check: toCheck({ kind: 'group', name, records, failures, summary }),
    topics: partitions.map(({ topic }) => topic),
  }
}

export function producerChecks(
  history: History,
  { sent, acknowledged }: { sent: number; acknowledged: number },
  hasConsumers: boolean,
  report: Report,
): Check[] {
  if (sent === 0) return []
  const writers = listOf(history.partitions.flatMap(({ producers }) => [...producers].map(nameOf)))
  const failures = history.failures.all.filter(({ metWrites }) => metWrites).length
  const summary = `${writers} for losses and doubles, on ${countOf(acknowledged, 'record')} ${through(failures, history)}`
  const check = toCheck({ kind: 'producers', name: '', records: acknowledged, failures, summary })
  if (!check.provedNothing || !hasConsumers) return [check]
  // A consumer that writes only now and then, such as a dead letter, has still been put to the test.
  report.caveat(`The writes of ${writers} were not put to the test, since none met a failure or none was acknowledged.`)
  return []
}

/** The check of a run that demands exactly-once, but has no results to compare. */
export const NOTHING_TO_COMPARE = toCheck({
  kind: 'exactly-once',
  name: '',
  records: 0,
  failures: 0,
  summary: 'exactly-once',
  flaw: 'it needs --expect or POST /processed',
})
