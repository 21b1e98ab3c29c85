import { canTake, type Layout, lowest, type PlannedBroker, type PlannedPartition } from './layout.ts'

/**
 * Moves all replicas off the brokers that are to be emptied. Each replica goes to the available broker with the fewest
 * replicas, if possible in a rack that the partition does not use yet. If all available brokers have the partition
 * already or are full, the replica stays, so that the replication factor never falls.
 */
export function drain(layout: Layout): void {
  for (const partition of layout.partitions) {
    if (partition.frozen) continue
    for (const from of replicaBrokers(layout, partition)) if (from.role === 'drained') replace(layout, partition, from)
  }
}

/** Moves replicas so that each partition is spread as evenly as possible over the racks. */
export function spreadOverRacks(layout: Layout): void {
  for (const partition of layout.partitions) {
    if (partition.frozen) continue
    while (spreadBetter(layout, partition));
  }
}

function replace(layout: Layout, partition: PlannedPartition, from: PlannedBroker): void {
  const to = lowest(layout.members, (member) =>
    !canTake(member, partition)
      ? undefined
      : [layout.spreadChange(partition, from, member), member.held.size, topicLoad(member, partition), member.bytes],
  )
  if (to !== undefined) layout.move(partition, from, to)
}

function spreadBetter(layout: Layout, partition: PlannedPartition): boolean {
  const steps = replicaBrokers(layout, partition)
    .filter(({ role }) => role === 'member')
    .flatMap((from) => layout.members.map((to) => ({ from, to })))
  const step = lowest(steps, ({ from, to }) => {
    const change = layout.spreadChange(partition, from, to)
    if (change >= 0 || !canTake(to, partition)) return undefined
    const leads = from.leads.has(partition) ? 1 : 0
    return [change, layout.cost(partition, from, to), to.held.size, -from.held.size, leads, topicLoad(to, partition)]
  })
  if (step === undefined) return false
  layout.move(partition, step.from, step.to)
  return true
}

const replicaBrokers = (layout: Layout, { replicas }: PlannedPartition): PlannedBroker[] =>
  replicas.map((id) => layout.broker(id))

const topicLoad = ({ heldByTopic }: PlannedBroker, { topic }: PlannedPartition): number => heldByTopic.get(topic) ?? 0
