import type { ComingWrites } from '../../api/activity/coming-writes.ts'
import type { Clock } from '../../base/time.ts'
import { type ClusterView, transactionsOf, withRefusal } from '../initial-data/local-cluster/cluster-view.ts'
import { findGroup, groupsWithMembers } from '../initial-data/local-cluster/groups.ts'
import { missingCoordinator } from '../initial-data/local-cluster/readiness.ts'
import { checkNames, checkOptionNames, type Subject } from '../initial-data/local-cluster/waits.ts'
import type { IdleWaitOptions } from './controls.ts'
import { offsetsOrLag } from './group-waits.ts'
import { heldBack } from './message-waits.ts'

const DEFAULT_QUIET_MS = 100
/** Of a longer gap between two looks only this much counts as quiet: the broker may not have read its sockets. */
const MAX_STEP_MS = 25
/** Spring creates its producer at the first send, and commits while that producer connects and backs off. */
const START_FACTOR = 10
/** A client may connect and never write, which must not use up the time limit of the wait. */
const MAX_START_MS = 3000
const UNFINISHED = ['Ongoing', 'PrepareCommit', 'PrepareAbort']

/** A time without writes, at whose beginning all groups had caught up. */
interface Quiet {
  readonly ends: ReadonlyMap<string, number>
  readonly attempts: number
  lookedMs: number
  leftMs: number
}

interface Unfinished {
  readonly cause: string
  readonly subject?: Subject
}

/**
 * Waits until the groups have caught up both before and after a time without writes. They are asked one after the
 * other, but since no log has grown in between, their answers hold at one moment.
 */
export async function waitForIdle(
  view: ClusterView,
  clock: Clock,
  coming: ComingWrites,
  options: IdleWaitOptions = {},
): Promise<void> {
  checkOptionNames(options, ['groups', 'quietMs', 'timeoutMs'])
  const { groups, quietMs = DEFAULT_QUIET_MS } = options
  checkNames('groups', groups, 'billing')
  if (!(Number.isFinite(quietMs) && quietMs >= 0))
    throw new RangeError(`quietMs must be a number of milliseconds, 0 or more, got ${quietMs}`)
  let quiet: Quiet | undefined
  let lastWrite = ''
  let unfinished: Unfinished | undefined
  const notQuiet = (): string => `there were no ${quietMs} ms without writes${lastWrite}`
  const writeSince = (before: Quiet, ends: Quiet['ends']): string | undefined => {
    const grown = [...ends.keys()].find((name) => ends.get(name) !== before.ends.get(name))
    if (grown !== undefined) return `went to ${grown}`
    return groups || coming.attempts === before.attempts
      ? undefined
      : `attempt was that of client ${coming.lastClientId}`
  }
  const obstacle = async (): Promise<string | undefined> => {
    if (quiet !== undefined && !hasPassed(quiet, clock.monotonicMs())) return notQuiet()
    const before = quiet
    quiet = undefined
    const topics = await finishedTopics(view, groups)
    unfinished = topics instanceof Set ? undefined : topics
    if (!(topics instanceof Set)) return withRefusal(view, topics.cause)
    const ends = (groups ? undefined : comingWrite(view, coming, quietMs)) ?? endsOf(view, topics)
    if (typeof ends === 'string') return ends
    const write = before && writeSince(before, ends)
    if (write !== undefined) lastWrite = `; the last ${write}`
    else if (before !== undefined) return undefined
    quiet = { ends, attempts: coming.attempts, lookedMs: clock.monotonicMs(), leftMs: quietMs }
    return notQuiet()
  }
  await view.waits.untilNo(obstacle, 'the application is not idle', options, undefined, () => unfinished?.subject)
}

function hasPassed(quiet: Quiet, nowMs: number): boolean {
  quiet.leftMs -= Math.min(MAX_STEP_MS, nowMs - quiet.lookedMs)
  quiet.lookedMs = nowMs
  return quiet.leftMs <= 0
}

function comingWrite(view: ClusterView, coming: ComingWrites, quietMs: number): string | undefined {
  const starting = coming.startingClient(Math.min(START_FACTOR * quietMs, Math.max(MAX_START_MS, quietMs)))
  if (starting !== undefined) return `client ${starting} has just connected, and may be about to write`
  const waiting = view.brokers.flatMap(({ server }) => [...server.connections]).find((one) => coming.awaitsAnswer(one))
  return waiting && `a Produce request of client ${waiting.clientId} is not answered`
}

/** Returns the topics whose writes matter, or what a group or a transaction has not finished. */
async function finishedTopics(
  view: ClusterView,
  named: readonly string[] | undefined,
): Promise<Set<string> | Unfinished> {
  const missing = missingCoordinator(view)
  if (missing !== undefined) return { cause: missing }
  const groupIds = named ?? (await groupsWithMembers(view))
  if (groupIds === undefined) return { cause: 'a coordinator is loading its groups' }
  const topics = new Set(named ? [] : view.topics.map(({ name }) => name))
  for (const groupId of groupIds) {
    const group = await findGroup(view, groupId)
    // Such as the workers of Kafka Connect, or a consumer whose topic no producer has created yet.
    if (group?.state === 'Stable' && !group.topics.some((name) => view.findTopic(name))) continue
    const offsets = await offsetsOrLag(view, groupId, group)
    if (typeof offsets === 'string')
      return { cause: `group ${groupId} has not caught up: ${offsets}`, subject: { groupId } }
    for (const name of [...group!.topics, ...offsets.map(({ topic }) => topic)]) topics.add(name)
  }
  const open = view.connectedBrokers
    .flatMap((broker) => transactionsOf(broker, UNFINISHED))
    .find(({ partitions }) => named === undefined || partitions.some(({ topic }) => topics.has(topic)))
  return open === undefined ? topics : { cause: `transaction ${open.transactionalId} is open` }
}

/** Returns the log end of each partition, or why consumers cannot read that far. */
function endsOf(view: ClusterView, topics: Iterable<string>): Map<string, number> | string {
  const ends = new Map<string, number>()
  for (const topic of topics) {
    for (const index of view.findTopic(topic)?.partitions.keys() ?? []) {
      const partition = view.findLeader(topic, index)?.partition
      if (partition === undefined) return `${topic}-${index} has no leader`
      const held = heldBack(partition)
      if (held !== undefined) return held
      ends.set(`${topic}-${index}`, partition.log.logEndOffset)
    }
  }
  return ends
}
