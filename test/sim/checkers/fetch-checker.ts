import { canSpareReplica } from '../../../src/metadata/spare-replica.ts'
import type { ReplicaManager } from '../../../src/replica/replica-manager.ts'
import type { FetchEntry } from '../../../src/replica/serve/fetch-entry.ts'
import { isFollower, readAll } from '../../../src/replica/serve/fetch-read.ts'
import { FetchSet } from '../../../src/replica/serve/fetch-set.ts'
import type { FetchRequest } from '../../../src/replica/types.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'

/**
 * Checks that each pass of an incremental Fetch gives what a pass over all partitions of its session would give. It
 * reads those that the broker passes over: they must add nothing to the answer, or to the leader's view of a follower.
 */
export class FetchChecker implements Checker {
  readonly #world: World
  readonly #observed = new WeakSet<ReplicaManager>()

  constructor(world: World) {
    this.#world = world
  }

  check(touched: ReadonlySet<SimNode>): void {
    for (const { host, components } of touched) {
      const replicas = components?.broker?.replicas
      if (replicas !== undefined && !this.#observed.has(replicas)) this.#observe(host, replicas)
    }
  }

  #observe(host: string, replicas: ReplicaManager): void {
    this.#observed.add(replicas)
    const fetch = replicas.fetch.bind(replicas)
    replicas.fetch = (request, set) => {
      if (!set.isIncremental) return fetch(request, set)
      const arrivedMs = replicas.clock.monotonicMs()
      set.due = () => {
        const due = FetchSet.prototype.due.call(set)
        const skipped = [...set.all()].filter((entry) => entry.state !== 'refused' && !due.includes(entry))
        // The node would catch a violation that is thrown.
        try {
          if (skipped.length > 0) this.#compare({ host, replicas, request, arrivedMs }, skipped)
        } catch (violation) {
          this.#world.fail(violation)
        }
        return due
      }
      return fetch(request, set)
    }
  }

  #compare({ host, replicas, request, arrivedMs }: Pass, skipped: readonly FetchEntry[]): void {
    this.#world.count(`passes over quiet partitions: ${isFollower(request) ? 'followers' : 'consumers'}`)
    const outcome = readAll(replicas, request, skipped, (place, partition) => {
      if (!isFollower(request)) return
      const { topic, index, leaderState, isr, effectiveMinIsr, log } = partition
      const { fetchOffset, logStartOffset } = skipped[place]!
      const remote = leaderState!.remote(request.replicaId)!
      const isSpare = replicas.hasSteppedBack(remote.brokerId) && canSpareReplica(isr.length, effectiveMinIsr)
      must(
        (isr.includes(remote.brokerId) || isSpare) &&
          fetchOffset === log.logEndOffset &&
          remote.logEndOffset === fetchOffset &&
          remote.logStartOffset === logStartOffset &&
          remote.brokerEpoch === request.replicaEpoch &&
          remote.lastCaughtUpMs >= arrivedMs,
        "a Fetch passes over a follower's progress",
        () =>
          `${topic}-${index} on ${host} ends at ${log.logEndOffset}, has the ISR ${isr}, ` +
          `is fetched from ${fetchOffset}, and knows ${JSON.stringify(remote)}`,
      )
    })
    const missed = outcome instanceof Promise ? 'records on the disk' : outcome.results[0]
    must(
      missed === undefined,
      'a Fetch passes over a changed partition',
      () => `${host} does not send to ${request.replicaId}: ${JSON.stringify(missed).slice(0, 400)}`,
    )
  }
}

interface Pass {
  readonly host: string
  readonly replicas: ReplicaManager
  readonly request: FetchRequest
  readonly arrivedMs: number
}
