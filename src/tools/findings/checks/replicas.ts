import type { NodeEvidence } from '../../../../protocol/observations.ts'
import type { ClusterCommands } from '../../../base/advice.ts'
import type { Client, TopicMetadata } from '../../client/client.ts'
import { NotOffered } from '../../client/client-error.ts'
import { type Reassignment, reassignmentKey } from '../../client/cluster-info.ts'
import { MIN_ISR, minIsrsOf } from '../../client/replicas.ts'
import { NO_LEADER, partitionKey } from '../../client/topic-partitions.ts'
import type { Finding } from '../finding.ts'
import { known, type ProbedBroker } from '../nodes.ts'
import type { Survey } from '../survey.ts'
import { count, duration, listed } from '../words.ts'

type Partitions = TopicMetadata['partitions']
type Partition = Partitions[number]

const indexesOf = (partitions: Partitions): string =>
  `Partition${partitions.length === 1 ? '' : 's'} ${listed(partitions.map(({ partitionIndex }) => partitionIndex))}`

/** A replica on a running broker is reported when it has been out of the ISR for this long. */
const OUT_OF_SYNC_MS = 60_000

/**
 * Returns whether a partition has a running leader. The metadata alone cannot tell, because a dead leader is not
 * replaced while the cluster has no active controller.
 */
const hasLeader = ({ leaderId }: Partition, down: readonly number[]): boolean =>
  leaderId !== NO_LEADER && !down.includes(leaderId)

/** Finds partitions that have no leader, or whose leader is down. */
export const offlinePartitions = (topics: readonly TopicMetadata[], down: readonly number[]): Finding[] =>
  topics.flatMap(({ name: topic, partitions }) => {
    const offline = partitions.filter((partition) => !hasLeader(partition, down))
    if (offline.length === 0) return []
    const deadLeaders = offline.map(({ leaderId }) => leaderId).filter((id) => id !== NO_LEADER)
    return {
      kind: 'partition-offline',
      severity: 'error',
      summary: `Topic ${topic} has ${count(offline.length, 'partition')} without a leader, which clients can neither write nor read.`,
      evidence: [
        `${indexesOf(offline)}: the replicas are on broker ${listed(offline.flatMap(({ replicaNodes }) => replicaNodes))}.`,
        ...(deadLeaders.length > 0 ? [`The metadata still names broker ${listed(deadLeaders)} as the leader.`] : []),
      ],
      advice: 'Start the brokers that have the replicas, or look for a failed disk in their logs.',
      topic,
    }
  })

/**
 * Finds topics in which writes with acks=all fail. A controller soon removes a broker that is down from the ISR. Without
 * one it stays there, so the leader stores such writes, and waits for it in vain.
 */
export async function tooFewInSync(
  client: Client,
  topics: readonly TopicMetadata[],
  down: readonly number[],
  hasController: boolean,
): Promise<Finding[]> {
  const running = ({ isrNodes }: Partition) => isrNodes.filter((id) => !down.includes(id))
  const lacking = ({ partitions }: TopicMetadata) =>
    partitions.filter((one) => hasLeader(one, down) && running(one).length < one.replicaNodes.length)
  const candidates = topics.filter((topic) => lacking(topic).length > 0)
  const minIsrs = await minIsrsOf(client, candidates)
  return candidates.flatMap((metadata) => {
    const topic = metadata.name
    const minIsr = minIsrs.get(topic) ?? 1
    const isrOf = (one: Partition) => (hasController ? running(one) : one.isrNodes)
    const isShort = (one: Partition) => isrOf(one).length < Math.min(minIsr, one.replicaNodes.length)
    const short = lacking(metadata).filter(isShort)
    const stuck = lacking(metadata).filter((one) => !isShort(one) && isrOf(one).length > running(one).length)
    const behind = short.flatMap((one) => one.replicaNodes.filter((id) => !running(one).includes(id)))
    return [
      ...(short.length > 0 ? [refusedWrites(topic, short, minIsr, behind)] : []),
      ...(stuck.length > 0 ? [stuckWrites(topic, stuck, down)] : []),
    ]
  })
}

const refusedWrites = (topic: string, short: Partitions, minIsr: number, behind: number[]): Finding => ({
  kind: 'too-few-in-sync',
  severity: 'error',
  summary: `Topic ${topic} refuses writes with acks=all in ${count(short.length, 'partition')}: too few replicas are in sync.`,
  evidence: [`${MIN_ISR} is ${minIsr}.`, `${indexesOf(short)}: not in sync on broker ${listed(behind)}.`],
  advice: 'Start the missing brokers, or find out why they fall behind their leaders.',
  topic,
})

const stuckWrites = (topic: string, stuck: Partitions, down: readonly number[]): Finding => ({
  kind: 'too-few-in-sync',
  key: [topic, 'time out'],
  severity: 'error',
  summary: `Writes with acks=all to topic ${topic} time out in ${count(stuck.length, 'partition')}, and may be stored all the same.`,
  evidence: [
    `${indexesOf(stuck)}: the ISR still has broker ${listed(down.filter((id) => stuck.some(({ isrNodes }) => isrNodes.includes(id))))}, since only an active controller can shrink it.`,
    'Consumers get the stored records when the high watermark moves again.',
  ],
  advice: 'Start the missing nodes, so that the controllers have a majority.',
  topic,
})

/**
 * Finds brokers that are running, but whose replicas stay out of the ISR. The `moves` callback lists the reassignments
 * in progress, so that replicas that are still being added are not reported.
 */
export async function replicasOutOfSync(
  topics: readonly TopicMetadata[],
  brokers: readonly ProbedBroker[],
  down: readonly number[],
  moves: () => Promise<readonly Reassignment[]>,
): Promise<Finding[]> {
  const lagging = brokers.flatMap(({ id: leader, evidence, registered }) => {
    if (registered === undefined || down.includes(leader)) return []
    const recorded = known(evidence)?.outOfSync.filter(({ forMs }) => forMs >= OUT_OF_SYNC_MS)
    // `recorded` lists the replicas that, according to the leader, have been out of sync for a while. If the leader did
    // not provide that data, fall back to the replicas that are out of the ISR right now.
    return recorded ?? outOfSyncNow(topics, leader)
  })
  const onRunning = lagging.filter(({ replica }) => !down.includes(replica))
  // Fetch the pending reassignments, so that replicas that are still being added are not reported as lagging. Those
  // replicas have no recorded lag time (`forMs` is 0). If every replica has a lag time, skip the request.
  const pending = onRunning.some(({ forMs }) => forMs === 0) ? await moves() : []
  const adding = new Map(pending.map((move) => [reassignmentKey(move), move.addingReplicas]))
  // A replica that a reassignment is still adding is expected to be out of the ISR, so do not report it.
  const unexpected = onRunning.filter(
    ({ topic, partition, replica }) =>
      !adding.get(reassignmentKey({ topic, partitionIndex: partition }))?.includes(replica),
  )
  return Array.from(
    Map.groupBy(unexpected, ({ replica }) => replica),
    ([nodeId, replicas]) => {
      const longestMs = replicas.reduce((longest, { forMs }) => Math.max(longest, forMs), 0)
      return {
        kind: 'replica-out-of-sync',
        severity: 'warning',
        summary: `Broker ${nodeId} runs, but is out of the ISR of ${count(replicas.length, 'partition')}.`,
        evidence: [
          `The partitions are ${listed(replicas.map(partitionKey))}.`,
          ...(longestMs > 0 ? [`It has been out of the ISR for ${duration(longestMs)}.`] : []),
        ],
        advice:
          `If broker ${nodeId} is not just catching up after a restart, look for errors in its log, for a slow or ` +
          'failed disk, for a replication throttle, and check the network between it and the leaders.',
        nodeId,
      }
    },
  )
}

const outOfSyncNow = (topics: readonly TopicMetadata[], leader: number): NodeEvidence['outOfSync'] =>
  topics.flatMap(({ name: topic, partitions }) =>
    partitions
      .filter(({ leaderId }) => leaderId === leader)
      .flatMap(({ partitionIndex: partition, replicaNodes, isrNodes }) =>
        replicaNodes.filter((id) => !isrNodes.includes(id)).map((replica) => ({ topic, partition, replica, forMs: 0 })),
      ),
  )

/** Finds topics that will refuse writes with acks=all when a single broker stops. */
export async function minInSyncReplicas({ client, topics, unchecked, state }: Survey): Promise<Finding[]> {
  // Topics with a single replica are not checked. They cannot survive a broker failure anyway, and they are normal on a
  // development broker.
  const replicated = [...topics.values()].filter(({ partitions }) =>
    partitions.some((one) => one.replicaNodes.length > 1),
  )
  const minIsrs = await minIsrsOf(client, replicated)
  const hidden = replicated.map(({ name }) => name).filter((name) => !minIsrs.has(name))
  if (hidden.length > 0)
    unchecked.add(
      `The setting ${MIN_ISR} of ${listed(hidden)}`,
      new NotOffered('The broker did not describe the configs to this user.'),
    )
  return replicated.flatMap((topic) =>
    noSpareReplica(topic, minIsrs.get(topic.name) ?? 1, state.brokers.length, client.commands),
  )
}

function noSpareReplica(
  { name: topic, partitions, isInternal }: TopicMetadata,
  minIsr: number,
  brokers: number,
  commands: ClusterCommands,
): Finding[] {
  const factor = partitions.reduce((least, { replicaNodes }) => Math.min(least, replicaNodes.length), Infinity)
  // Warn about a replicated topic that would fall below min.insync.replicas if one replica failed. Internal topics with
  // two replicas are exempt, because the default settings would trigger this warning in every two-broker cluster.
  if (factor === 1 || minIsr < factor || (isInternal && factor === 2)) return []
  const lower = commands.configureTopic(topic, [`${MIN_ISR}=${factor - 1}`])
  return [
    {
      kind: 'min-insync-replicas',
      severity: 'warning',
      summary: `Topic ${topic} refuses writes with acks=all as soon as one of its brokers stops.`,
      evidence: [`It has ${factor} replicas, and ${MIN_ISR} is ${minIsr}.`],
      advice: '',
      command: `${minIsr < brokers ? `Give the topic ${minIsr + 1} replicas, or lower` : 'Lower'} the limit: ${lower}`,
      topic,
    },
  ]
}
