// Moves replicas between the log directories of their brokers.

import { ErrorCode } from '../../../../protocol/errors.ts'
import { count, listed } from '../../../base/words.ts'
import type { Client } from '../../../tools/client/client.ts'
import { checkAll } from '../../../tools/client/outcomes.ts'
import { moveToDirs, type ReplicaInDir, replicaDirsOf, type StoredReplica } from '../../../tools/client/replica-dirs.ts'
import { logDirsOf } from '../../../tools/client/replicas.ts'
import { errorCodeOf, retrying } from '../../../tools/client/retry.ts'
import { partitionKey } from '../../../tools/client/topic-partitions.ts'
import { TimeLimit } from '../../../tools/findings/time-limit.ts'
import { CommandError } from '../common/command-error.ts'
import { progress, warn } from '../common/progress.ts'

const POLL_MS = 200
const ANSWER_MS = 10_000
/** A broker may list neither copy of a replica at the moment at which it swaps them. */
const MAX_MISSES = 5

export type BrokerDir = Pick<ReplicaInDir, 'nodeId' | 'dir'>
export type DirMove = ReplicaInDir & { readonly from: string }
type IsWanted = (topic: string) => boolean

/** Brokers name their log directories without the slash that a shell's completion adds. */
export const withoutLastSlash = (dir: string): string => dir.replace(/(?<=[^\\/:])[\\/]+$/, '')

export function parseBrokerDir(text: string): BrokerDir {
  const [, id, dir] = /^(\d+):(.+)$/.exec(text) ?? []
  if (dir === undefined) throw new CommandError(`--drain-dir ${text}: write it as BROKER:PATH, such as 1:/mnt/disk2.`)
  return { nodeId: Number(id), dir: withoutLastSlash(dir) }
}

const keyOf = (replica: ReplicaInDir): string =>
  `${partitionKey(replica)} in ${replica.dir} of broker ${replica.nodeId}`
const isAmong = (dirs: readonly BrokerDir[], one: BrokerDir): boolean =>
  dirs.some(({ nodeId, dir }) => nodeId === one.nodeId && dir === one.dir)

export const withBrokers = <T>(client: Client, step: () => Promise<T>): Promise<T> =>
  retrying(client, () => client.topics([]).then(step))

const storedAt = (client: Client, places: readonly BrokerDir[]): Promise<StoredReplica[]> =>
  withBrokers(client, async () => {
    const ids = [...new Set(places.map(({ nodeId }) => nodeId))]
    return (await Promise.all(ids.map((id) => replicaDirsOf(client, id)))).flat()
  })

/** Returns the directories of these brokers that can take replicas. Throws if one of `places` is unknown or offline. */
export async function checkDirs(
  client: Client,
  places: readonly BrokerDir[],
): Promise<(BrokerDir & { room: number })[]> {
  const open: (BrokerDir & { room: number })[] = []
  await client.topics([])
  for (const nodeId of new Set(places.map((one) => one.nodeId))) {
    const online = (await logDirsOf(client, nodeId)).filter(({ isOnline }) => isOnline)
    const paths = online.map(({ path }) => path)
    const unknown = places.find((one) => one.nodeId === nodeId && !paths.includes(one.dir))
    if (unknown !== undefined)
      throw new CommandError(`Broker ${nodeId} has no online log directory ${unknown.dir}. It has ${listed(paths)}.`)
    for (const { path: dir, usableBytes: room, isCordoned } of online) if (!isCordoned) open.push({ nodeId, dir, room })
  }
  return open
}

/** Gives each replica in the drained directories, largest first, the other directory of its broker with the most room. */
export async function planDirDrain(
  client: Client,
  drained: readonly BrokerDir[],
  isWanted: IsWanted,
): Promise<DirMove[]> {
  const targets = (await checkDirs(client, drained)).filter((one) => !isAmong(drained, one))
  const stored = await storedAt(client, drained)
  const begun = new Map(movesAmong(stored).map((move) => [keyOf({ ...move, dir: move.from }), move]))
  return stored
    .filter((one) => !one.isFuture && isAmong(drained, one) && isWanted(one.topic))
    .sort((one, other) => other.bytes - one.bytes)
    .map((replica) => {
      const { nodeId, topic, partition, dir: from, bytes } = replica
      const own = targets.filter((one) => one.nodeId === nodeId).sort((one, other) => other.room - one.room)
      const target = own.find(({ dir }) => dir === begun.get(keyOf(replica))?.dir) ?? own[0]
      if (target === undefined)
        throw new CommandError(
          `Broker ${nodeId} has no other log directory that takes replicas: add one, or run "${client.commands.drainBroker(nodeId)}".`,
        )
      target.room -= Math.max(bytes, 1)
      return { nodeId, topic, partition, from, dir: target.dir }
    })
}

/** Throws unless the directories are empty. A topic that is created during a drain can get a replica there. */
export async function ensureDirsDrained(
  client: Client,
  drained: readonly BrokerDir[],
  isWanted: IsWanted,
): Promise<void> {
  await checkDirs(client, drained)
  const left = (await storedAt(client, drained)).filter((one) => isAmong(drained, one) && isWanted(one.topic))
  if (left.length > 0)
    throw new CommandError(
      `Not drained: ${listed(left.map(keyOf))}. Put the directory into cordoned.log.dirs, and run this command again.`,
    )
}

/** Starts the moves. A broker that does not have its replica yet will create it in the directory. */
export async function startDirMoves(client: Client, moves: readonly ReplicaInDir[]): Promise<void> {
  if (moves.length > 0)
    checkAll(await withBrokers(client, () => moveToDirs(client, moves)), [ErrorCode.REPLICA_NOT_AVAILABLE])
}

/** Leaves the replicas where they are. Apache Kafka refuses that for a cordoned directory. */
export async function cancelDirMoves(client: Client, moves: readonly DirMove[]): Promise<void> {
  const cordoned: string[] = []
  const back = moves.map((move) => ({ ...move, dir: move.from }))
  for (const [place, ofDir] of Map.groupBy(back, ({ dir, nodeId }) => `${dir} of broker ${nodeId}`))
    await startDirMoves(client, ofDir).catch((error: unknown) => {
      if (errorCodeOf(error) !== ErrorCode.INVALID_REPLICA_ASSIGNMENT) throw error
      cordoned.push(place)
    })
  if (cordoned.length > 0)
    throw new CommandError(
      `The moves out of ${listed(cordoned)} go on, because a broker leaves no replica in a cordoned directory. ` +
        'Take the directory out of cordoned.log.dirs, and run this command again. All other moves are cancelled.',
    )
}

/** Moves replicas, at most `maxMoves` at a time, and throws unless all of them arrive. */
export async function runDirMoves(client: Client, moves: readonly ReplicaInDir[], maxMoves: number): Promise<void> {
  const waiting = [...moves]
  let running: ReplicaInDir[] = []
  let misses = 0
  while (waiting.length + running.length > 0) {
    const next = misses > 0 ? [] : waiting.splice(0, maxMoves - running.length)
    await startDirMoves(client, next)
    running.push(...next)
    await client.pause(POLL_MS)
    const stored = new Map((await storedAt(client, running)).map((one) => [keyOf(one), one]))
    running = running.filter((move) => stored.get(keyOf(move))?.isFuture !== false)
    const missing = running.map(keyOf).filter((key) => !stored.has(key))
    misses = missing.length > 0 ? misses + 1 : 0
    if (misses > MAX_MISSES)
      throw new CommandError(
        `Not arrived: ${listed(missing)}. The move was cancelled, or the broker's log says why it has failed.`,
      )
    progress(`${count(waiting.length + running.length, 'replica')} still to move between directories`)
  }
  progress('')
}

function movesAmong(stored: readonly StoredReplica[]): DirMove[] {
  const nameOf = (one: ReplicaInDir) => keyOf({ ...one, dir: '' })
  const present = new Map(stored.filter(({ isFuture }) => !isFuture).map((one) => [nameOf(one), one.dir]))
  return stored.flatMap((one) =>
    one.isFuture && present.has(nameOf(one)) ? { ...one, from: present.get(nameOf(one))! } : [],
  )
}

/** Returns the moves in progress, and warns of each broker that does not tell. */
export async function runningDirMoves(client: Client): Promise<DirMove[]> {
  await client.topics([])
  const limit = new TimeLimit(client.system, ANSWER_MS)
  const found = Array.from(client.brokers.keys(), async (id) => {
    const stored = await limit.attempt(() => replicaDirsOf(client, id))
    if (!(stored instanceof Error)) return movesAmong(stored)
    warn(`moves between the directories of broker ${id} are left out: ${stored.message}`)
    return []
  })
  return (await Promise.all(found)).flat()
}
