import { ErrorCode } from '../../../../protocol/errors.ts'
import { copied } from '../../../controller/balance/plan.ts'
import { brokersOf, type ConfigChange, throttleOf, unthrottleOf } from '../../../controller/balance/throttle.ts'
import { byTopic, type Move } from '../../../controller/balance/view.ts'
import { RESOURCE } from '../../../metadata/image.ts'
import type { Client } from '../../../tools/client/client.ts'
import { clusterInfo, reassignments } from '../../../tools/client/cluster-info.ts'
import { alterConfigs } from '../../../tools/client/configs.ts'
import { checkAll } from '../../../tools/client/outcomes.ts'
import { canElectLeaders, electLeaders, reassignPartitions } from '../../../tools/client/replicas.ts'
import { retrying } from '../../../tools/client/retry.ts'
import { CommandError } from '../common/command-error.ts'
import { progress } from '../common/progress.ts'

const POLL_MS = 200

export interface RunOptions {
  /** The maximum number of partitions that are copied at the same time. */
  readonly maxMoves: number
  /**
   * How many bytes of replica data each broker may send per second. The same limit applies to receiving. Undefined
   * means no limit.
   */
  readonly throttle: number | undefined
}

/** A partition and its new replicas. If `to` is null, the partition's reassignment is cancelled. */
type Target = Pick<Move, 'topic' | 'index'> & { readonly to: readonly number[] | null }

/**
 * Throws a CommandError if --throttle is below 1 or is combined with --no-wait. The command has to wait for the end of
 * the reassignment in order to remove the throttle.
 */
export function checkThrottle({ throttle, wait }: { throttle: number | undefined; wait: boolean }): void {
  if (throttle === undefined) return
  if (throttle < 1) throw new CommandError(`--throttle must be at least 1 byte per second, got ${throttle}.`)
  if (!wait)
    throw new CommandError(
      '--throttle cannot be combined with --no-wait: the throttle is removed when the moves finish.',
    )
}

/** Reassigns partitions, at most `maxMoves` at a time, waits until all have finished, and elects preferred leaders. */
export async function runMoves(client: Client, moves: readonly Move[], options: RunOptions): Promise<void> {
  const waiting = [...moves]
  const running = new Map<string, Move>()
  // This tells the client the addresses through which it can reconnect.
  await client.topics([])
  try {
    for (;;) {
      await retrying(client, () => removeFinished(client, running))
      const next = take(waiting, options.maxMoves - running.size)
      for (const move of next) running.set(nameOf(move), move)
      if (running.size === 0) break
      if (options.throttle !== undefined && next.length > 0)
        await alterThrottles(
          client,
          throttleOf([...running.values()], options.throttle, () => new Map()),
        )
      if (next.length > 0) await retrying(client, () => startMoves(client, next))
      progress(`${moves.length - waiting.length - running.size} of ${moves.length} partitions reassigned`)
      await client.pause(POLL_MS)
    }
  } finally {
    if (options.throttle !== undefined) await unthrottle(client, moves)
  }
  await retrying(client, () => electPreferred(client, moves))
  progress(`${moves.length} partitions reassigned`, { last: true })
}

/** Starts or cancels all reassignments at once, without waiting for them to finish. */
export async function startMoves(client: Client, targets: readonly Target[]): Promise<void> {
  const assignments = targets.map(({ topic, index, to }) => ({ topic, partition: index, replicas: to }))
  checkAll(await reassignPartitions(client, assignments))
}

/** Removes the replication throttle configs from the topics and the live brokers that these reassignments involve. */
export async function unthrottle(client: Client, moves: readonly Move[]): Promise<void> {
  await alterThrottles(client, unthrottleOf(brokersOf(moves), [...byTopic(moves).keys()]))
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

async function removeFinished(client: Client, running: Map<string, Move>): Promise<void> {
  if (running.size === 0) return
  const left = new Set((await reassignments(client)).map(({ topic, partitionIndex }) => `${topic}-${partitionIndex}`))
  for (const name of running.keys()) if (!left.has(name)) running.delete(name)
}

async function electPreferred(client: Client, moves: readonly Move[]): Promise<void> {
  const partitions = moves.map(({ topic, index }) => ({ topic, partition: index }))
  if (canElectLeaders(client)) await electLeaders(client, 'PREFERRED', partitions)
}

/**
 * Changes the throttle configs. Skips fenced brokers, which need no throttle, and topics that have been deleted in the
 * meantime.
 */
async function alterThrottles(client: Client, changes: readonly ConfigChange[]): Promise<void> {
  await retrying(client, async () => {
    const { brokers } = await clusterInfo(client)
    const live = new Set(brokers.filter(({ isFenced }) => !isFenced).map(({ id }) => String(id)))
    const wanted = changes.filter((change) => change.resourceType !== RESOURCE.BROKER || live.has(change.resourceName))
    checkAll(await alterConfigs(client, wanted), [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION])
  })
}

const nameOf = ({ topic, index }: Pick<Move, 'topic' | 'index'>): string => `${topic}-${index}`
