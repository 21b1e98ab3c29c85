import { BatchView } from '../../protocol/records/batch.ts'
import type { WorkerThread } from '../../src/base/ports.ts'
import type { Timers } from '../../src/base/time.ts'
import { answerJob, type ThreadJob, type ThreadOutcome } from '../../src/replica/codec-threads/thread-check.ts'
import type { SimNode } from './sim-node.ts'
import type { World } from './world.ts'

/** A call that is not quick lasts up to one of these times. The longest ones outlast an election or a transaction. */
const DELAYS_MS = [30, 30, 300, 300, 1500, 5000]
const IN_TRANSACTION = { odds: 6, delaysMs: [30, 300, 5000, 10_000] }

/** A codec thread that runs the real check in the simulator's own thread, after a drawn delay, and may die instead. */
export class SimCodecThread implements WorkerThread<ThreadJob | null, ThreadOutcome | null> {
  readonly #node: SimNode
  readonly #world: World
  readonly #timers: Timers
  #hasEnded = false

  constructor(world: World, node: SimNode, timers: Timers) {
    this.#world = world
    this.#node = node
    this.#timers = timers
  }

  async call(job: ThreadJob | null): Promise<ThreadOutcome | null> {
    const world = this.#world
    const { deathOdds } = world.traits.threads
    const batch = job && BatchView.at(Buffer.from(job.records))
    const countOvertaking = batch && this.#watch(batch)
    const ms = this.#delayMs(batch?.isTransactional === true)
    await new Promise<void>((resolve) => this.#timers.after(ms, resolve))
    if (this.#hasEnded) throw new Error('the codec thread has ended')
    if (deathOdds > 0 && world.threadRandom.below(job === null ? 8 : deathOdds) === 0) {
      world.count(job === null ? 'codec threads that cannot start' : 'deaths of a codec thread')
      world.trace.note(this.#node.host, 'loses a codec thread')
      throw new Error('injected')
    }
    countOvertaking?.()
    // The shared memory is read only now, so an early reuse of it shows.
    return structuredClone(answerJob(job, { monotonicMs: () => 0 }))
  }

  async end(): Promise<void> {
    this.#hasEnded = true
  }

  #delayMs(isTransactional: boolean): number {
    const world = this.#world
    const random = world.threadRandom
    const { odds, delaysMs } = isTransactional
      ? IN_TRANSACTION
      : { odds: world.traits.threads.delayOdds, delaysMs: DELAYS_MS }
    if (!world.mayStall || random.below(odds) > 0) return 0.1 + random.below(30) / 10
    const ms = random.below(random.pick(delaysMs))
    world.stalledUntilMs = Math.max(world.stalledUntilMs, world.time.monotonicMs() + ms)
    if (ms >= 1000) world.trace.note(this.#node.host, `has a codec thread that takes ${ms} ms`)
    return ms
  }

  /** Returns a function that counts what has happened meanwhile to the partitions that wait for a check. */
  #watch({ producerId, isTransactional }: BatchView): () => void {
    const world = this.#world
    const replicas = this.#node.components?.broker?.replicas
    const waiting = [...(replicas?.partitions() ?? [])].filter((partition) => replicas!.largeAppends.has(partition))
    const epochs = () => waiting.map(({ leaderEpoch }) => leaderEpoch).join()
    const epochsBefore = epochs()
    return () => {
      world.count('checks on a codec thread')
      if (epochs() !== epochsBefore) world.count('checks on a codec thread beside a change of leader')
      if (isTransactional && isAborting(world, producerId)) world.count('checks on a codec thread beside an abort')
    }
  }
}

const isAborting = ({ nodes }: World, producerId: number): boolean =>
  nodes.some(({ components }) => {
    const listed = components?.broker?.transactions.list({ states: ['PrepareAbort'], producerIds: [], openForMs: -1 })
    return typeof listed === 'object' && listed.some((one) => Number(one.producerId) === producerId)
  })
