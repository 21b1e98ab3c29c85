// Decides what a group that has left means for a waitForIdle without `groups`. The requests of a crashed service, of
// one that the test has stopped, and of a consumer of the test itself can be the same.
import { findGroup } from '../../local-cluster/groups.ts'
import { GroupProgress, type GroupSources, leftWith, NO_COORDINATOR } from './group-progress.ts'
import type { Input, KnownGroup, KnownGroups } from './known-groups.ts'
import { describeRecord } from './unread.ts'

const MAX_GONE_LINES = 3
const IF_STOPPED = 'If the test has stopped it on purpose, name the running services in the option groups'

/** A warning that is due if the wait resolves. */
export interface Doubt {
  readonly input: Input
  readonly text: string
  /** Whether later tests get it too. */
  readonly isLasting: boolean
}

export interface DepartureScope {
  /** Whether the wait judges this topic of the group as one that it has left. */
  counts(groupId: string, topic: string): boolean
  isWrittenByTest(topic: string): boolean
  /** The groups that have had members during the wait. */
  readonly seen: ReadonlySet<string>
}

/** Returns the first group of the application that has left work unfinished, or else the doubts about the others. */
export async function judgeDepartures(
  sources: GroupSources,
  scope: DepartureScope,
): Promise<{ readonly groupId: string; readonly cause: string } | Doubt[]> {
  const { view, known } = sources
  const doubts: Doubt[] = []
  for (const group of known.all) {
    const { groupId } = group
    const isOpen = (input: Input): boolean =>
      scope.counts(groupId, input.topic) && (scope.seen.has(groupId) || hasNews(known, input))
    if (!known.inputsOf(groupId).some(isOpen)) continue
    const progress = await GroupProgress.of(sources, groupId, await findGroup(view, groupId))
    if (progress === undefined) return { groupId, cause: NO_COORDINATOR }
    const inputs = progress.formerInputs.filter(isOpen)
    const roles = new Map(inputs.map((input) => [input, roleOf(known, group, input, scope)]))
    const cause = await progress.crash(inputs.filter((input) => roles.get(input) === 'service'))
    if (cause !== undefined) return { groupId, cause: `${cause}. ${IF_STOPPED}` }
    for (const [input, role] of roles) {
      const { topic, departure } = input
      departure.isSudden ||= scope.seen.has(groupId)
      const text = await doubtOf(progress, input, role, scope.seen.has(groupId))
      const isLasting =
        role === 'service' && (departure.isSudden || 'unfinished' in departure || scope.isWrittenByTest(topic))
      if (text !== undefined)
        doubts.push({ input, isLasting, text: `waitForIdle has not waited for group ${groupId}: ${text}` })
      else if (role !== 'service') departure.isDismissed = true
    }
  }
  return doubts
}

/** Spares a suite with a new group in each test from asking for all earlier groups at each look. */
function hasNews(known: KnownGroups, { topic, departure }: Input): boolean {
  const { isDismissed, isClean, unfinished, ends } = departure
  return !isDismissed && (!isClean || unfinished !== undefined || `${ends}` !== `${known.endsOf(topic)}`)
}

type Role = 'service' | 'unnamed' | 'replaced' | 'perhaps of the test' | 'of the test'

function roleOf(known: KnownGroups, group: KnownGroup, input: Input, scope: DepartureScope): Role {
  const readsInputOfTest = [...group.inputs.keys()].some(scope.isWrittenByTest)
  const mayHaveWritten = (other: KnownGroup): boolean => {
    const topics = [...other.inputs.keys()].filter((topic) => topic !== input.topic)
    const isEarlier = other.joinedAt < group.joinedAt
    // A test may open its consumer before the service. An unnamed group keeps its warning in that order.
    if (topics.some(scope.isWrittenByTest)) return isEarlier || (group.isNamed && !readsInputOfTest)
    return isEarlier && other.isNamed && topics.length > 0
  }
  const mayReadOutput = !group.isResident && !scope.isWrittenByTest(input.topic) && known.all.some(mayHaveWritten)
  if (!group.isNamed) return mayReadOutput ? 'of the test' : 'unnamed'
  if (isReplaced(known, input)) return 'replaced'
  return mayReadOutput && input.departure.unfinished === undefined ? 'perhaps of the test' : 'service'
}

/** Some suites start their service with a new group id in each test. */
const isReplaced = (known: KnownGroups, { topic, changedAt, departure }: Input): boolean =>
  departure.ends !== undefined &&
  known.all.some(({ isNamed, joinedAt, inputs }) => isNamed && joinedAt > changedAt && inputs.has(topic))

const IF_CRASHED = {
  unnamed: 'If it is a service, call waitForGroup after its start, so that a crash fails the test',
  replaced: 'A newer group reads that topic. If both are services, name them in the option groups',
  'perhaps of the test': 'If it is a service, and no consumer of the test, name it in the option groups',
}

async function doubtOf(
  progress: GroupProgress,
  input: Input,
  role: Role,
  wasSeen: boolean,
): Promise<string | undefined> {
  if (role === 'of the test') return undefined
  if (role !== 'service') {
    const record = await progress.unfinished(input)
    return typeof record === 'object' ? `${leftWith(describeRecord(record))}. ${IF_CRASHED[role]}` : undefined
  }
  const { unfinished } = input.departure
  if (unfinished !== undefined) return `it is still gone since ${leftWith(unfinished)}`
  const unread = await progress.unread(input.topic)
  const advice = 'Unless the test has stopped it, see its log: a client may commit a failed record as it closes'
  if (typeof unread === 'object') return `it has left, and ${describeRecord(unread)} waits for it. ${advice}`
  return wasSeen ? `it has left during the wait. ${advice}` : undefined
}

/** Returns lines on the named groups that are gone, for a wait that misses their output in `topic`. */
export function goneServices(known: KnownGroups, topic: string): string[] {
  const lines = known.all.flatMap(({ groupId, isNamed }) => {
    const inputs = isNamed ? known.inputsOf(groupId) : []
    const gone = inputs.filter((one) => one.members.size === 0 && one.topic !== topic && !isReplaced(known, one))
    const record = gone.find(({ departure }) => departure.unfinished)?.departure.unfinished
    if (record !== undefined) return `Group ${groupId} is still gone since ${leftWith(record)}.`
    return gone.length > 0 ? `Group ${groupId} has left, and no longer reads ${gone[0]!.topic}.` : []
  })
  return lines.slice(-MAX_GONE_LINES)
}
