import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import {
  type DamageQuestion,
  type Observations,
  observationIn,
  observationKey,
} from '../../protocol/observation-requests.ts'
import { type DamageEvidence, EVIDENCE_VERSION } from '../../protocol/observations.ts'
import { RESOURCE } from '../metadata/image.ts'
import { PeerError } from '../net/peer.ts'
import type { Voter } from '../raft/types.ts'
import type { ControllerClient } from './controller-client.ts'
import { type HealthParts, healthOf } from './health/evidence.ts'
import type { NodeComponents } from './node-components.ts'
import { heldTopics } from './recovery/cleaning-holds.ts'

/** Below the time for which `findings()` waits for a broker. */
const VOTER_TIMEOUT_MS = 1500

/** Collects what the parts of a node know about damage, for metrics and findings. */
export function damageOf(
  nodeId: number,
  parts: HealthParts & Pick<NodeComponents, 'scrubber' | 'logs' | 'quorum' | 'controller'>,
): Omit<DamageEvidence, 'setup'> {
  const { logs, quorum, broker, controller, scrubber } = parts
  const damaged = [...logs.all()].filter(({ damage }) => damage.found + damage.repaired + damage.reported.length > 0)
  // A finding shows only the first few of a partition.
  const setAside = logs.environment.setAside.list().filter(({ isLoss }) => isLoss)
  return {
    version: EVIDENCE_VERSION,
    nodeId,
    health: healthOf(parts),
    logs: damaged.map(({ topic, partition, damage }) => {
      const { found, reported: ranges, obstacle, repaired, lastRepairs } = damage
      return { topic, partition, found, ranges, obstacle, repaired, lastRepairs }
    }),
    lost: [...logs.all()].flatMap(({ topic, partition, damage: { losses } }) =>
      losses.lost.map((offsets) => ({ topic, partition, ...offsets, file: losses.path })),
    ),
    uncheckedGaps: [...logs.all()].flatMap(({ topic, partition, logStartOffset, damage: { unchecked } }) => {
      const [gap] = unchecked.after(logStartOffset)
      return gap ? { topic, partition, ...gap, file: unchecked.path } : []
    }),
    comparisons: [...logs.all()].flatMap(({ topic, partition, damage: { comparison } }) =>
      comparison ? { topic, partition, ...comparison } : [],
    ),
    isRepairing: [...logs.all()].some(({ damage }) => damage.hasRepairJob && !damage.obstacle),
    scrub: scrubber.evidence,
    refusals: broker?.replicas.fetchers?.refusals ?? [],
    setAside: [...logs.strays.reported, ...setAside.sort((one, other) => other.createdMs - one.createdMs)],
    held: heldTopics(quorum.loader.image),
    metadata: quorum.damage,
    abstention: quorum.mayHaveForgotten,
    recoverCommand: quorum.recoverCommand,
    waiting: (controller?.role.waitingPartitions ?? []).map(({ leftMs, ...partition }) => {
      return { ...partition, leftMs: Number.isFinite(leftMs) ? leftMs : null }
    }),
  }
}

/** Asks voters for their damage, at their controller listeners. */
export function damageOfVoters(
  client: ControllerClient,
  voters: readonly Voter[],
  question: DamageQuestion,
): Promise<Observations['damage']> {
  const key = observationKey(question)
  const ask = async (voter: Voter) => {
    const resources = [{ resourceType: RESOURCE.BROKER, resourceName: String(voter.id), configurationKeys: [key] }]
    const { results } = await client.askVoter(voter, API_KEY.DESCRIBE_CONFIGS, { resources }, VOTER_TIMEOUT_MS)
    const { errorCode, configs } = results[0]!
    if (errorCode !== ErrorCode.NONE) throw new Error(`it answered with ${errorName(errorCode)}`)
    return observationIn<'damage'>(configs, key)?.[0] ?? { nodeId: voter.id, failure: null }
  }
  return Promise.all(
    voters.map((voter) =>
      ask(voter).catch((error: Error) => ({
        nodeId: voter.id,
        failure: error.message,
        ...(error instanceof PeerError && { code: error.code }),
      })),
    ),
  )
}
