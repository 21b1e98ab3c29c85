import { count, listed } from '../../../base/words.ts'
import { planRebalance } from '../../../controller/balance/plan.ts'
import type { Move } from '../../../controller/balance/view.ts'
import type { Client } from '../../../tools/client/client.ts'
import { topicInfos } from '../../../tools/client/cluster-info.ts'
import { replicaDirsOf } from '../../../tools/client/replica-dirs.ts'
import { retrying } from '../../../tools/client/retry.ts'
import { CommandError } from '../common/command-error.ts'
import {
  type BrokerDir,
  checkDirs,
  ensureDirsDrained,
  planDirDrain,
  runDirMoves,
  startDirMoves,
  withBrokers,
  withoutLastSlash,
} from './dir-moves.ts'
import { warnOfPausedWrites } from './paused-writes.ts'
import { ANY_DIR, readPlanFile } from './plan-file.ts'
import { planView, type ViewOptions } from './plan-view.ts'
import { lastingFaults, movesInProgress, nameOf, type RunOptions, runMoves, startMoves } from './reassignment-run.ts'

export interface StartOptions extends RunOptions {
  readonly wait: boolean
}

export const among =
  (topics: readonly string[]) =>
  (topic: string): boolean =>
    topics.length === 0 || topics.includes(topic)

const print = (line: string): void => void process.stdout.write(`${line}\n`)

const report = (moves: number, wait: boolean): void =>
  print(moves === 0 ? 'Nothing to do.' : `${moves} ${wait ? 'partitions reassigned' : 'reassignments started'}.`)

/** Plans the moves. `shortfall` says which partitions they leave on a drained broker, and why. */
export async function planned(client: Client, options: ViewOptions): Promise<{ moves: Move[]; shortfall?: string }> {
  const view = await planView(client, options)
  const unknown = options.topics.find((name) => !view.partitions.some(({ topic }) => topic === name))
  if (unknown !== undefined) throw new CommandError(`There is no topic ${unknown}.`)
  const moves = planRebalance(view)
  const moved = new Map(moves.map((move) => [nameOf(move), move.to]))
  const kept = view.partitions.filter(
    (one) =>
      among(options.topics)(one.topic) &&
      (moved.get(nameOf(one)) ?? one.replicas).some((id) => options.drain.includes(id)),
  )
  if (kept.length === 0) return { moves }
  const moving = kept.find(({ frozen }) => frozen)
  const cause = moving
    ? `another reassignment is in progress. Wait for it, or run "${client.commands.cancelReassignment(moving.topic)}"`
    : 'too few other brokers are live. Add a broker, or lower the replication factor'
  return {
    moves,
    shortfall: `${kept.length} partitions keep a replica on a drained broker: ${cause}. They are ${listed(kept.map(nameOf))}.`,
  }
}

/** Balances the cluster or drains brokers, and takes over the moves that an interrupted run has left. */
export async function rebalance(client: Client, goal: ViewOptions, options: StartOptions): Promise<void> {
  const isWanted = among(goal.topics)
  const isDrained = (id: number) => goal.drain.includes(id)
  const serves = ({ from, to }: Move) => goal.drain.length === 0 || (from.some(isDrained) && !to.some(isDrained))
  const { moves, shortfall } = await planned(client, goal)
  const begun = (await movesInProgress(client)).filter((move) => isWanted(move.topic) && serves(move))
  await carryOut(client, moves, { ...options, begun })
  if (shortfall !== undefined) throw new CommandError(shortfall)
  if (options.wait && goal.drain.length > 0) {
    const left = await lastingFaults(client, (replicas) =>
      [...replicas].flatMap(([name, { topic, ids }]) => (isWanted(topic) && ids.some(isDrained) ? name : [])),
    )
    if (left.length > 0)
      throw new CommandError(
        `A drained broker has got new replicas meanwhile: ${listed(left)}. Run this command again.`,
      )
    if (goal.topics.length === 0) await ensureNoneHidden(client, goal.drain)
  }
  report(moves.length + begun.length, options.wait)
}

/**
 * Metadata leaves out the topics that a user may not describe, but a broker lists its replicas of them. One that is down
 * may share any partition of the others.
 */
async function ensureNoneHidden(client: Client, drained: readonly number[]): Promise<void> {
  let down: number | undefined
  const stored = () => {
    down = drained.find((id) => !client.brokers.has(id))
    const asked = down === undefined ? drained : [...client.brokers.keys()]
    return Promise.all(asked.map((id) => replicaDirsOf(client, id)))
  }
  const hidden = await lastingFaults(client, async (visible) =>
    (await withBrokers(client, stored))
      .flat()
      .map(({ topic, partition: index }) => nameOf({ topic, index }))
      .filter((name) => !visible.has(name)),
  )
  if (hidden.length === 0) return
  const found =
    down === undefined
      ? `Not drained: ${count(hidden.length, 'replica')}`
      : `Broker ${down} is down, and may still have replicas`
  throw new CommandError(
    `${found} of topics that this user cannot see. Run this command as a user with Describe on all topics.`,
  )
}

async function carryOut(client: Client, moves: readonly Move[], options: StartOptions): Promise<void> {
  await warnOfPausedWrites(client, [...(options.begun ?? []), ...moves])
  if (options.wait) await runMoves(client, moves, options)
  else if (moves.length > 0) await startMoves(client, moves)
}

export async function followFile(client: Client, path: string, options: StartOptions): Promise<void> {
  const wanted = readPlanFile(path)
  const topics = await topicInfos(client, [...new Set(wanted.map(({ topic }) => topic))])
  const moves = wanted.map(({ topic, partition: index, replicas: to }) => {
    const partitions = topics.find(({ name }) => name === topic)?.partitions ?? []
    const partition = partitions.find(({ partitionIndex }) => partitionIndex === index)
    if (partition === undefined) throw new CommandError(`Topic ${topic} has no partition ${index}.`)
    return { topic, index, from: partition.replicaNodes, to }
  })
  const places = wanted.flatMap(({ topic, partition, replicas, log_dirs: dirs }, entry) =>
    (dirs ?? []).map(withoutLastSlash).flatMap((dir, i) => {
      const nodeId = replicas[i]!
      return dir === ANY_DIR ? [] : { topic, partition, nodeId, dir, isNew: !moves[entry]!.from.includes(nodeId) }
    }),
  )
  await checkDirs(client, places)
  // A new replica that is announced first is copied only once.
  await startDirMoves(client, options.wait ? places.filter(({ isNew }) => isNew) : places)
  const { begun, others } = withRunning(moves, await retrying(client, () => movesInProgress(client)))
  await carryOut(client, others, { ...options, begun })
  if (options.wait) await runDirMoves(client, places, options.maxMoves)
  report(moves.length, options.wait)
}

/** Metadata lists the replicas that a running move adds as if they were there, so their copying would get no throttle. */
function withRunning(moves: readonly Move[], inProgress: readonly Move[]): { begun: Move[]; others: Move[] } {
  const running = new Map(inProgress.map((move) => [nameOf(move), move]))
  const hasBegun = (move: Move) => running.get(nameOf(move))?.to.join() === move.to.join()
  const all = moves.map((move) => ({ ...move, from: running.get(nameOf(move))?.from ?? move.from }))
  return { begun: all.filter(hasBegun), others: all.filter((move) => !hasBegun(move)) }
}

export async function drainDirs(
  client: Client,
  { dirs, topics }: { readonly dirs: readonly BrokerDir[]; readonly topics: readonly string[] },
  { wait, maxMoves }: StartOptions,
): Promise<void> {
  await client.topics(topics)
  const moves = await planDirDrain(client, dirs, among(topics))
  if (wait) {
    await runDirMoves(client, moves, maxMoves)
    await ensureDirsDrained(client, dirs, among(topics))
  } else await startDirMoves(client, moves)
  print(moves.length === 0 ? 'Nothing to do.' : `${count(moves.length, 'replica')} ${wait ? 'moved' : 'moving'}.`)
}
