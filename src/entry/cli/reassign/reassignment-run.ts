import { count, listed } from '../../../base/words.ts'
import { copied } from '../../../controller/balance/plan.ts'
import type { Move } from '../../../controller/balance/view.ts'
import type { Client } from '../../../tools/client/client.ts'
import { reassignments } from '../../../tools/client/cluster-info.ts'
import { checkAll } from '../../../tools/client/outcomes.ts'
import { canElectLeaders, electLeaders, reassignPartitions } from '../../../tools/client/replicas.ts'
import { retrying } from '../../../tools/client/retry.ts'
import { CommandError } from '../common/command-error.ts'
import { progress, warn } from '../common/progress.ts'
import { stopSignal } from '../common/stop-signal.ts'
import { prepareUnthrottle, removeOwnThrottles, throttleMoves } from './throttles.ts'

const POLL_MS = 200
/** How long a broker's metadata may lag behind the controller's. */
const LAG_MS = 10_000

export interface RunOptions {
  /** The maximum number of partitions that are copied at the same time. */
  readonly maxMoves: number
  /**
   * How many bytes of replica data each broker may send per second. The same limit applies to receiving. Undefined
   * means no limit.
   */
  readonly throttle: number | undefined
  /** Reassignments in progress that belong to the goal. */
  readonly begun?: readonly Move[]
}

/** A partition and its new replicas. If `to` is null, the partition's reassignment is cancelled. */
type Target = Pick<Move, 'topic' | 'index'> & { readonly to: readonly number[] | null }

/**
 * Reassigns partitions, at most `maxMoves` at a time, waits until all have finished, and elects preferred leaders.
 *
 * @throws CommandError if a reassignment ends with other replicas than it should
 */
export async function runMoves(client: Client, moves: readonly Move[], options: RunOptions): Promise<void> {
  const { throttle, begun = [] } = options
  const all = [...begun, ...moves]
  if (all.length === 0) return
  // This tells the client the addresses through which it can reconnect.
  await client.topics([])
  const unthrottle = throttle === undefined ? undefined : await prepareUnthrottle(client, all)
  const stop = stopSignal()
  void stop.received.then(() => {
    const throttles = unthrottle ? ', and their throttles stay' : ''
    const cancel = client.commands.ofWords(['reassign', 'cancel'])
    warn(`the moves that have begun go on${throttles}. Run this command again to finish, or: ${cancel}`)
    stop.resend()
  })
  try {
    await moveInTurns(client, moves, options)
  } finally {
    stop.resend()
    await unthrottle?.()
  }
  if (begun.length > 0) await removeOwnThrottles(client, () => true)
  await retrying(client, () => electPreferred(client, all))
  progress(`${all.length} partitions reassigned`, { last: true })
}

async function moveInTurns(
  client: Client,
  moves: readonly Move[],
  { maxMoves, throttle, begun = [] }: RunOptions,
): Promise<void> {
  const waiting = [...moves]
  const running = new Map(begun.map((move) => [nameOf(move), move]))
  const total = begun.length + moves.length
  for (let isFirst = true; waiting.length + running.size > 0; isFirst = false) {
    const next = take(waiting, maxMoves - running.size)
    for (const move of next) running.set(nameOf(move), move)
    if (throttle !== undefined && (isFirst || next.length > 0))
      await throttleMoves(client, [...running.values()], throttle)
    if (next.length > 0) await retrying(client, () => startMoves(client, next))
    progress(`${total - waiting.length - running.size} of ${total} partitions reassigned`)
    await client.pause(POLL_MS)
    await removeFinished(client, running, waiting.length)
  }
}

export async function movesInProgress(client: Client): Promise<Move[]> {
  return (await reassignments(client)).map(
    ({ topic, partitionIndex: index, replicas, addingReplicas, removingReplicas }) => ({
      topic,
      index,
      from: replicas.filter((id) => !addingReplicas.includes(id)),
      to: replicas.filter((id) => !removingReplicas.includes(id)),
    }),
  )
}

type Replicas = ReadonlyMap<string, { readonly topic: string; readonly ids: readonly number[] }>

/** Reads the replicas of all partitions until `faultsIn` finds nothing, and returns what it still finds in the end. */
export async function lastingFaults(
  client: Client,
  faultsIn: (replicas: Replicas) => string[] | Promise<string[]>,
): Promise<string[]> {
  for (let waitedMs = 0; ; waitedMs += POLL_MS) {
    const topics = await retrying(client, () => client.topics(null))
    const entries = topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(
        ({ partitionIndex: index, replicaNodes: ids }) => [nameOf({ topic, index }), { topic, ids }] as const,
      ),
    )
    const faults = await faultsIn(new Map(entries))
    if (faults.length === 0 || waitedMs >= Math.min(LAG_MS, client.timeoutMs)) return faults
    await client.pause(POLL_MS)
  }
}

/** Starts or cancels all reassignments at once, without waiting for them to finish. */
export async function startMoves(client: Client, targets: readonly Target[]): Promise<void> {
  const assignments = targets.map(({ topic, index, to }) => ({ topic, partition: index, replicas: to }))
  checkAll(await reassignPartitions(client, assignments))
}

/**
 * Removes and returns the queued reassignments that can start now. `free` is how many more reassignments may copy data
 * at the same time. A reassignment that only reorders replicas does not count toward that limit.
 */
function take(waiting: Move[], free: number): Move[] {
  let left = free
  const end = waiting.findIndex((move) => copied(move).length > 0 && left-- <= 0)
  return waiting.splice(0, end < 0 ? waiting.length : end)
}

async function removeFinished(client: Client, running: Map<string, Move>, waiting: number): Promise<void> {
  const left = new Set((await retrying(client, () => movesInProgress(client))).map(nameOf))
  const ended = [...running].filter(([name]) => !left.has(name))
  if (ended.length === 0) return
  // A deleted topic has nothing left to move.
  const missed = await lastingFaults(client, (replicas) =>
    ended.flatMap(([name, { to }]) =>
      (replicas.get(name)?.ids ?? to).toSorted().join() === to.toSorted().join() ? [] : name,
    ),
  )
  if (missed.length > 0)
    throw new CommandError(
      `The reassignment of ${listed(missed)} was cancelled or replaced.${waiting > 0 ? ` Not begun: ${count(waiting, 'partition')}.` : ''} Run this command again to finish.`,
    )
  for (const [name] of ended) running.delete(name)
}

async function electPreferred(client: Client, moves: readonly Move[]): Promise<void> {
  const partitions = moves.map(({ topic, index }) => ({ topic, partition: index }))
  if (canElectLeaders(client)) await electLeaders(client, 'PREFERRED', partitions)
}

export const nameOf = ({ topic, index }: Pick<Move, 'topic' | 'index'>): string => `${topic}-${index}`
