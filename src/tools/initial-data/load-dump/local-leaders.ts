// A dump's batches can be appended at their original offsets only if the partition's leader runs in this process. So
// this module moves partition leadership to this process before a dump is loaded, and moves the leadership back
// afterwards.
import { ErrorCode } from '../../../../protocol/errors.ts'
import type { PartitionImage } from '../../../metadata/image.ts'
import type { Client } from '../../client/client.ts'
import { checkAll } from '../../client/outcomes.ts'
import { electLeaders, reassignPartitions } from '../../client/replicas.ts'
import { partitionKey, type TopicPartition } from '../../client/topic-partitions.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'

const MOVED_WITHIN_MS = 60_000

interface Assignment extends TopicPartition {
  readonly replicas: readonly number[]
}

/**
 * Moves leadership of the topics' partitions to brokers in this process, so that the callback `fill` can write to them
 * locally. Restores the original replica assignment afterwards.
 */
export async function withLocalLeaders(
  view: ClusterView,
  client: Client,
  topics: readonly string[],
  fill: () => Promise<void>,
): Promise<void> {
  const local = view.brokers.map(({ nodeId }) => nodeId)
  const ledElsewhere = topics.flatMap((topic) =>
    [...view.topic(topic).partitions].flatMap(([partition, { leader, replicas }]): Assignment[] =>
      local.includes(leader) ? [] : [{ topic, partition, replicas }],
    ),
  )
  const ledHere = ledElsewhere.map((assignment) => ({
    ...assignment,
    replicas: [...new Set([local[0]!, ...assignment.replicas])],
  }))
  await assign(view, client, ledHere)
  await fill()
  await assign(view, client, ledElsewhere)
}

/** Reassigns partitions, and resolves when all their replicas are in sync and the first replica leads. */
async function assign(view: ClusterView, client: Client, targets: readonly Assignment[]): Promise<void> {
  if (targets.length === 0) return
  const untilAll = (problem: string, holds: (partition: PartitionImage, replicas: readonly number[]) => boolean) => {
    const late = () =>
      targets.find(({ topic, partition, replicas }) => !holds(view.topic(topic).partitions.get(partition)!, replicas))
    const progress = () => `${partitionKey(late() ?? targets[0]!)} ${problem}`
    return view.waits.until(() => (late() ? undefined : true), progress, { timeoutMs: MOVED_WITHIN_MS })
  }
  checkAll(await reassignPartitions(client, targets))
  await untilAll(
    'has replicas that are not in sync',
    (partition, replicas) => partition.replicas.join() === replicas.join() && partition.isr.length === replicas.length,
  )
  checkAll(await electLeaders(client, 'PREFERRED', targets), [ErrorCode.ELECTION_NOT_NEEDED])
  await untilAll('has not got its new leader', ({ leader }, replicas) => leader === replicas[0])
}
