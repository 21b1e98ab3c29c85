import { type MetadataImage, NO_LEADER, type PartitionImage } from '../../../metadata/image.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import { checkOptionNames, WAIT_OPTIONS } from '../../local-cluster/waits.ts'
import type { PartitionState, PartitionWaitOptions } from '../controls.ts'

const ascending = (ids: Iterable<number>): number[] => [...new Set(ids)].sort((one, other) => one - other)

export async function waitForPartition(
  view: ClusterView,
  topic: string,
  index: number,
  options: PartitionWaitOptions = {},
): Promise<PartitionState> {
  checkGoal(index, options)
  const partitionIn = ({ topics }: MetadataImage) => topics.byName.get(topic)?.partitions.get(index)
  const current = () => (view.nodes().length === 0 ? undefined : partitionIn(view.image))
  const isInEffect = ({ leader, partitionEpoch }: PartitionImage) =>
    (leader === NO_LEADER ||
      (view.hasBroker && view.findLeader(topic, index)?.partition.partitionEpoch === partitionEpoch)) &&
    view.liveBrokerNodes.every(({ loader }) => partitionIn(loader.image)?.partitionEpoch === partitionEpoch)
  const look = () => {
    const found = current()
    return found && meets(found, options) && isInEffect(found) ? found : undefined
  }
  const progress = () => {
    const found = current()
    if (found !== undefined)
      return [`${topic}-${index} has ${stateText(found)}`, causeOf(view, found, options)] as const
    if (view.nodes().length === 0) return 'no node is running'
    return view.findTopic(topic) ? `there is no partition ${topic}-${index}` : view.describeMissing(topic)
  }
  const { leader, leaderEpoch, replicas, isr } = await view.waits.until(look, progress, options, { topic })
  return { topic, partition: index, leader, leaderEpoch, replicas: [...replicas], isr: ascending(isr) }
}

function checkGoal(index: number, options: PartitionWaitOptions): void {
  if (!(Number.isInteger(index) && index >= 0))
    throw new TypeError(`a partition is a whole number, 0 or more, got ${index}`)
  checkOptionNames(options, ['leader', 'isr', ...WAIT_OPTIONS])
  const { leader = NO_LEADER, isr = [] } = options
  if (!Number.isInteger(leader)) throw new TypeError('leader must be the id of a broker, or -1 for none')
  if (!Array.isArray(isr) || !isr.every(Number.isInteger))
    throw new TypeError('isr must list the ids of brokers, such as 1, 2')
}

function meets(partition: PartitionImage, { leader, isr }: PartitionWaitOptions): boolean {
  if (isr !== undefined && ascending(isr).join() !== ascending(partition.isr).join()) return false
  return leader === undefined ? isr !== undefined || partition.leader !== NO_LEADER : partition.leader === leader
}

const stateText = ({ leader, isr }: PartitionImage): string =>
  `${leader === NO_LEADER ? 'no leader' : `the leader ${leader}`} and ${isr.length === 0 ? 'an empty ISR' : `the ISR ${ascending(isr).join()}`}`

function causeOf(view: ClusterView, partition: PartitionImage, goal: PartitionWaitOptions): string | undefined {
  const { leader = NO_LEADER, isr } = goal
  const stranger = [leader, ...(isr ?? [])].find((id) => id !== NO_LEADER && !partition.replicas.includes(id))
  if (stranger !== undefined) return `its replicas are on ${partition.replicas.join()}, not on ${stranger}`
  if (view.findController() === undefined) return 'no controller is active, so neither can change'
  if (meets(partition, goal)) return 'its leader does not serve it, or a broker has not learned of it'
  const stalled = view.stalledBrokers.find(({ nodeId }) => isr?.includes(nodeId) !== partition.isr.includes(nodeId))
  if (isr === undefined || stalled === undefined) return undefined
  return isr.includes(stalled.nodeId)
    ? `broker ${stalled.nodeId} is stalled`
    : `the stalled broker ${stalled.nodeId} leaves the ISR once it has lacked a record for replica.lag.time.max.ms: write one, and advance the clock`
}
