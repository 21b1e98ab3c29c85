// The administrator who throttles replication (KIP-73), and forgets to lift the last throttle.
import { hasCommitted } from '../../src/replica/isr/isr.ts'
import type { Partition } from '../../src/replica/partition.ts'
import type { ClusterClient } from './cluster-client.ts'
import { alter, insist } from './settings.ts'
import type { World } from './world.ts'

/** The in-sync followers alone use up the lowest rate. */
const RATES = [1, 2000, undefined, undefined]
const FETCHES_WITHIN_MS = 2000

const rateKey = ({ traits }: World): string => `${traits.replication.throttledSide}.replication.throttled.rate`

export const throttledReplicas = ({ traits: { replication } }: World): Record<string, string> =>
  replication.throttledSide ? { [`${replication.throttledSide}.replication.throttled.replicas`]: '*' } : {}

/** Returns false if the client needs new metadata. */
export const changeThrottle = (world: World, client: ClusterClient): Promise<boolean> =>
  alter(world, client, 'all nodes', rateKey(world), client.random.pick(RATES))

/** Lifts the throttle if `rate` is undefined. */
export const setThrottle = (world: World, client: ClusterClient, rate?: number): Promise<void> =>
  insist(world, client, 'all nodes', rateKey(world), rate)

/** Lists the followers that fetch, have all committed records, and are outside the ISR. No throttle may keep them there. */
export const findKeptOut = ({ nodes }: World): string[] =>
  nodes.flatMap(({ components }) => {
    const replicas = components?.broker?.replicas
    return replicas ? [...replicas.partitions()].flatMap((one) => keptOutOf(one, replicas.clock.monotonicMs())) : []
  })

const keptOutOf = ({ topic, index, isr, leaderState, highWatermark, epochStartOffset }: Partition, nowMs: number) =>
  [...(leaderState?.remotes() ?? [])]
    .filter((remote) => !isr.includes(remote.brokerId) && remote.hasFetchedSince(nowMs - FETCHES_WITHIN_MS))
    .filter((remote) => hasCommitted(remote, highWatermark, epochStartOffset))
    .map(({ brokerId }) => `broker ${brokerId} is outside the ISR of ${topic}-${index}`)
