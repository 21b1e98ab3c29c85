import type { DamageEvidence } from '../../../protocol/observations.ts'
import { repairedIn } from '../../../protocol/observations.ts'
import { pause } from '../../base/time.ts'
import type { Client } from './client.ts'
import { ClientError, NotOffered } from './client-error.ts'
import { brokersAt } from './cluster-info.ts'
import { damageReports, isDenied, type NodeIds } from './damage.ts'
import { hasQuorum, quorumInfo } from './quorum-info.ts'

/** One node's part in a scrub: its reports at the start and at the end. */
export interface NodeScrub {
  readonly first: DamageEvidence
  last: DamageEvidence
}

export interface ClusterScrub {
  readonly brokers: readonly number[]
  readonly nodes: readonly NodeScrub[]
  /** The nodes that have not finished a round, with the reason. */
  readonly unchecked: ReadonlyMap<number, Error>
}

/** A short scrub ends promptly, and a long one asks rarely. */
const pollMs = (elapsedMs: number): number => Math.min(500, 10 + Math.floor(elapsedMs / 50))
/** How long a node may fail to answer during its round. */
const SILENCE_MS = 10_000
/** How long a node may neither read nor finish a repair. */
const STALL_MINUTES = 5

const isBusy = ({ first, last }: NodeScrub): boolean =>
  last.isRepairing || last.scrub.requestedRounds < first.scrub.requestedRounds + first.scrub.pendingRounds

const progressOf = (report: DamageEvidence): string => `${report.scrub.running?.bytes} ${repairedIn(report)}`

interface Watched extends NodeScrub {
  heardMs: number
  progressMs: number
}

/** Takes the next report of a node. Returns the reason if it is no use to wait for that node any longer. */
function follow(node: Watched, report: DamageEvidence | Error, nowMs: number): Error | undefined {
  if (report instanceof Error) return nowMs - node.heardMs > SILENCE_MS ? report : undefined
  if (report.scrub.sinceMs !== node.first.scrub.sinceMs) return new ClientError('It has restarted meanwhile.')
  if (!isBusy(node) || progressOf(report) !== progressOf(node.last)) node.progressMs = nowMs
  node.last = report
  node.heardMs = nowMs
  if (nowMs - node.progressMs <= STALL_MINUTES * 60_000) return undefined
  return new ClientError(`It has neither read nor finished a repair for ${STALL_MINUTES} minutes, and keeps trying.`)
}

/**
 * Has every node read all its logs, and waits for the repairs that can succeed.
 *
 * @throws ClientError if the user may not do that, or if no node has a scrubber
 */
export async function scrubCluster(
  client: Client,
  onProgress: (nodes: readonly NodeScrub[]) => void,
): Promise<ClusterScrub> {
  const { clock, timers } = client.system
  const ids = await nodeIds(client)
  const { nodes, unchecked } = await startRounds(client, ids)
  const startedMs = clock.monotonicMs()
  const isLive = (id: number) => !unchecked.has(id)
  // Nodes that have finished are still asked, since the repair of another node may meet more damage in their logs.
  while (nodes.some((node) => isLive(node.first.nodeId) && isBusy(node))) {
    await pause(timers, pollMs(clock.monotonicMs() - startedMs))
    const reports = await damageReports(client, {
      brokers: ids.brokers.filter(isLive),
      voters: ids.voters.filter(isLive),
    })
    for (const node of nodes.filter(({ first }) => isLive(first.nodeId))) {
      const failure = follow(node, reports.get(node.first.nodeId)!, clock.monotonicMs())
      if (failure !== undefined) unchecked.set(node.first.nodeId, failure)
    }
    onProgress(nodes)
  }
  return { brokers: ids.brokers, nodes, unchecked }
}

const denied = () => new ClientError('A scrub needs the permissions ALTER and DESCRIBE_CONFIGS on the cluster.')

async function nodeIds(client: Client): Promise<NodeIds> {
  await client.topics([])
  const brokers = (await brokersAt(client, client)).map(({ id }) => id)
  if (!hasQuorum(client)) return { brokers, voters: [] }
  const { currentVoters } = await quorumInfo(client).catch((error) =>
    Promise.reject(isDenied(error) ? denied() : error),
  )
  return { brokers, voters: currentVoters.map(({ replicaId }) => replicaId).filter((id) => !brokers.includes(id)) }
}

async function startRounds(client: Client, ids: NodeIds) {
  const nowMs = client.system.clock.monotonicMs()
  const nodes: Watched[] = []
  const unchecked = new Map<number, Error>()
  for (const [nodeId, report] of await damageReports(client, ids, 'scrub')) {
    if (isDenied(report)) throw denied()
    if (report instanceof Error) unchecked.set(nodeId, report)
    else nodes.push({ first: report, last: report, heardMs: nowMs, progressMs: nowMs })
  }
  if (ids.brokers.every((id) => unchecked.get(id) instanceof NotOffered))
    throw new NotOffered(
      'These brokers have no scrubber: they run another Kafka. ' +
        '"odradek dump-log --verify DIR" checks the files of a stopped broker.',
    )
  return { nodes, unchecked }
}
