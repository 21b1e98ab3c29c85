import { ErrorCode } from '../../../../protocol/errors.ts'
import { inHashOrder, javaHash } from '../../../base/hash.ts'
import { isRefusal, type Refusal, refusal } from '../modern/refusal.ts'
import {
  type InternalTopic,
  inputsOf,
  internalTopicsOf,
  namesOf,
  type Subtopology,
  TOPOLOGY_LIMITS,
} from './subtopology.ts'

/** The status codes that a StreamsGroupHeartbeat response can report. */
export const STATUS = {
  STALE_TOPOLOGY: 0,
  MISSING_SOURCE_TOPICS: 1,
  INCORRECTLY_PARTITIONED_TOPICS: 2,
  MISSING_INTERNAL_TOPICS: 3,
  SHUTDOWN_APPLICATION: 4,
  ASSIGNMENT_DELAYED: 5,
  MISSING_CLIENT_TAGS: 6,
} as const

export interface Status {
  readonly statusCode: number
  readonly statusDetail: string
}

/** The tasks and internal topics that a topology needs, given the topics that currently exist in the cluster. */
export interface Layout {
  /** The reason why no tasks can be assigned, such as a missing topic. It is undefined if tasks can be assigned. */
  readonly status: Status | undefined
  /**
   * The number of tasks of each subtopology, by subtopology id. The map is empty if `status` reports that no tasks can
   * be assigned.
   */
  readonly taskCounts: ReadonlyMap<string, number>
  /** The internal topics to create, with their partition counts. */
  readonly missingTopics: readonly InternalTopic[]
}

type CountOf = (topic: string) => number
type Counts = Map<string, number>

const MAX_NAMED_TOPICS = 3

const notReady = (statusCode: number, statusDetail: string, missingTopics: InternalTopic[] = []): Layout => ({
  status: { statusCode, statusDetail },
  taskCounts: new Map(),
  missingTopics,
})

const wronglyPartitioned = (detail: string): Layout => notReady(STATUS.INCORRECTLY_PARTITIONED_TOPICS, detail)

const invalid = (message: string): Refusal => refusal(ErrorCode.STREAMS_INVALID_TOPOLOGY, message)

const largest = (topics: readonly string[], countOf: CountOf): number =>
  topics.reduce((most, topic) => Math.max(most, countOf(topic)), 0)

function summary(topics: readonly string[]): string {
  const more = topics.length - MAX_NAMED_TOPICS
  return topics.slice(0, MAX_NAMED_TOPICS).join(', ') + (more > 0 ? ` and ${more} additional topics` : '')
}

/**
 * Computes the partition counts of a topology's internal topics, and compares them with the topics that exist in the
 * cluster. The counts and the error messages match those of Apache Kafka.
 *
 * @param existing returns the partition count of a topic, 0 if the topic does not exist
 */
export function layOut(parts: readonly Subtopology[], existing: CountOf): Layout | Refusal {
  // In Apache Kafka, the partition counts of some internal topics depend on the order of a HashMap.
  const subtopologies = inHashOrder(parts, ({ subtopologyId }) => javaHash(subtopologyId))
  const missing = new Set(subtopologies.flatMap(({ sourceTopics }) => sourceTopics.filter((name) => !existing(name))))
  if (missing.size > 0) {
    return notReady(STATUS.MISSING_SOURCE_TOPICS, `Source topics ${summary([...missing].sort())} are missing.`)
  }
  const counts = repartitionCounts(subtopologies, existing)
  if (isRefusal(counts)) return counts
  const countOf = (topic: string) => existing(topic) || (counts.get(topic) ?? 0)
  const mismatch = copartition(subtopologies, counts, countOf)
  if (mismatch) return wronglyPartitioned(mismatch)

  const taskCounts: Counts = new Map()
  for (const subtopology of subtopologies) {
    const tasks = largest(inputsOf(subtopology), countOf)
    if (tasks === 0) return invalid(`No source topics found for subtopology ${subtopology.subtopologyId}`)
    taskCounts.set(subtopology.subtopologyId, tasks)
    for (const { name } of subtopology.stateChangelogTopics) counts.set(name, tasks)
  }
  const total = [...taskCounts.values()].reduce((sum, tasks) => sum + tasks, 0)
  if (total > TOPOLOGY_LIMITS.tasks) {
    return wronglyPartitioned(`The topology would have ${total} tasks, and the limit is ${TOPOLOGY_LIMITS.tasks}.`)
  }
  return compareInternalTopics(parts, counts, existing) ?? { status: undefined, taskCounts, missingTopics: [] }
}

/**
 * Returns the partition counts of the repartition topics. A topic without an explicit count gets as many partitions as
 * the largest input topic of the subtopology that writes to it.
 */
function repartitionCounts(subtopologies: readonly Subtopology[], existing: CountOf): Counts | Refusal {
  const read = subtopologies.flatMap(({ repartitionSourceTopics }) => repartitionSourceTopics)
  const counts: Counts = new Map(read.flatMap(({ name, partitions }) => (partitions > 0 ? [[name, partitions]] : [])))
  /**
   * Derives the partition counts of the topics that a subtopology writes to. Returns true if each of these topics now
   * has a partition count.
   */
  const decide = ({ sourceTopics, repartitionSourceTopics, repartitionSinkTopics }: Subtopology): boolean => {
    const count = repartitionSourceTopics.reduce(
      (most, { name }) => Math.max(most, counts.get(name) ?? 0),
      largest(sourceTopics, existing),
    )
    if (count === 0) return repartitionSinkTopics.every((name) => counts.has(name))
    // If several subtopologies write to one repartition topic, the first one to get here sets its partition count.
    for (const name of repartitionSinkTopics) if (!counts.has(name)) counts.set(name, count)
    return true
  }
  const failure = 'Failed to compute number of partitions for all repartition topics'
  // Resolve the partition counts in several passes, because a subtopology may depend on an upstream subtopology that
  // has not been resolved yet.
  for (let waiting = subtopologies; waiting.length > 0;) {
    const rest = waiting.filter((subtopology) => !decide(subtopology))
    if (rest.length === waiting.length) {
      return invalid(`${failure}. There may be loops in the topology that cannot be resolved.`)
    }
    waiting = rest
  }
  if (read.every(({ name }) => counts.has(name))) return counts
  return invalid(`${failure}, because a repartition source topic is never used as a sink topic.`)
}

/**
 * Gives the repartition topics of each copartition group the same partition count. Returns the reason if that is
 * impossible.
 */
function copartition(subtopologies: readonly Subtopology[], counts: Counts, countOf: CountOf): string | undefined {
  const read = subtopologies.flatMap(({ repartitionSourceTopics }) => repartitionSourceTopics)
  const repartitioned = new Set(namesOf(read))
  const fixed = new Set(namesOf(read.filter(({ partitions }) => partitions > 0)))
  // The partition counts that the application has set explicitly on repartition topics. As in Apache Kafka, the counts
  // are collected from the whole topology, not per copartition group.
  const fixedCounts = new Set([...fixed].map(countOf))
  for (const topics of subtopologies.flatMap(copartitionGroupsOf)) {
    const sources = topics.filter((name) => !repartitioned.has(name))
    // Copartitioned topics need the same partition count. Take the count from the source topics or, if there are none,
    // from the repartition topics that have an explicit count.
    const demanded = sources.length > 0 ? new Set(sources.map(countOf)) : fixedCounts
    if (demanded.size > 1) {
      const listed = (sources.length > 0 ? sources : topics).sort().map((name) => `${name}=${countOf(name)}`)
      return `Following topics do not have the same number of partitions: [{${listed.join(', ')}}]`
    }
    const [count = largest(topics, countOf)] = demanded
    const other = topics.find((name) => fixed.has(name) && countOf(name) !== count)
    if (other) {
      return (
        `Number of partitions [${countOf(other)}] of repartition topic [${other}] doesn't match number of partitions ` +
        `[${count}] of the source topic.`
      )
    }
    for (const name of topics) if (repartitioned.has(name)) counts.set(name, count)
  }
  return undefined
}

const copartitionGroupsOf = ({ copartitionGroups, sourceTopics, repartitionSourceTopics }: Subtopology): string[][] =>
  copartitionGroups
    .map((group) => [
      ...new Set([
        ...group.sourceTopics.map((index) => sourceTopics[index]!),
        ...group.repartitionSourceTopics.map((index) => repartitionSourceTopics[index]!.name),
      ]),
    ])
    .filter((topics) => topics.length > 0)

/**
 * Checks that all internal topics exist and have the right partition counts. Returns undefined if they do, and
 * otherwise a Layout with a status that describes the problem.
 */
function compareInternalTopics(parts: readonly Subtopology[], counts: Counts, existing: CountOf): Layout | undefined {
  const byName = new Map(parts.flatMap(internalTopicsOf).map((topic) => [topic.name, topic]))
  const expected = inHashOrder([...byName.values()], ({ name }) => javaHash(name)).map((topic) => ({
    ...topic,
    partitions: topic.partitions || counts.get(topic.name)!,
  }))
  const wrong = expected.find(({ name, partitions }) => existing(name) > 0 && existing(name) !== partitions)
  if (wrong) {
    const numbers = `expected ${wrong.partitions}, found ${existing(wrong.name)}`
    return wronglyPartitioned(`Existing topic ${wrong.name} has different number of partitions: ${numbers}`)
  }
  const missing = expected.filter(({ name }) => existing(name) === 0)
  if (missing.length === 0) return undefined
  return notReady(STATUS.MISSING_INTERNAL_TOPICS, `Internal topics are missing: ${summary(namesOf(missing))}`, missing)
}
