// Finds the first record of a topic that a group has yet to commit.
import type { BatchView } from '../../../../protocol/records/batch.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import type { Partition } from '../../../replica/partition.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import { Interrupted } from '../../local-cluster/waits.ts'
import { committedBatches } from '../messages.ts'
import { safeLine } from '../report/lines.ts'

/** The number of bytes to read in order to find the first batch after an offset. */
const PEEK_BYTES = 4096
const MAX_KEY_BYTES = 100

export interface Unread {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** The last stable offset of the partition. */
  readonly end: number
  readonly batch: BatchView
}

/**
 * Returns the first record that a read_committed consumer gets from an offset on. Transaction markers and aborted
 * records do not count, because some clients never commit an offset past them.
 */
export async function unreadFrom(leader: Partition, from: number): Promise<Unread | undefined> {
  for await (const batch of committedBatches(leader, { from, readBytes: PEEK_BYTES })) {
    if (batch.isControl || batch.recordCount === 0) continue
    const offset = Math.max(from, batch.baseOffset, leader.log.logStartOffset)
    return { topic: leader.topic, partition: leader.index, offset, end: leader.lastStableOffset, batch }
  }
  return undefined
}

/** Returns the first record that `find` finds in a partition, or why a partition cannot be judged. */
export function firstUnread(view: ClusterView, topic: string, find: Find): Promise<Unread | string | undefined> {
  const read: Partition[] = []
  const searching = search(view, topic, (leader) => {
    read[0] = leader
    return find(leader)
  })
  return view.reading(read, searching).catch((error) => {
    if (error instanceof Interrupted) return `${topic}-${read[0]!.index} has no leader`
    throw error
  })
}

type Find = (leader: Partition) => Promise<Unread | undefined>

async function search(view: ClusterView, topic: string, find: Find): Promise<Unread | string | undefined> {
  const partitions = view.findTopic(topic)?.partitions
  if (partitions === undefined) return view.describeMissing(topic)
  for (const index of partitions.keys()) {
    const leader = view.findLeader(topic, index)?.partition
    if (leader === undefined) return `${topic}-${index} has no leader`
    const unread = await find(leader)
    if (unread !== undefined) return unread
    // A leader that has just restarted may still have a stale high watermark from its checkpoint file.
    if (!leader.knowsLatest)
      return `the new leader of ${topic}-${index} does not know its high watermark, since too few replicas are in sync`
  }
  return undefined
}

export function describeRecord({ topic, partition, offset: from, batch }: Omit<Unread, 'end'>): string {
  for (const { offset, key } of readRecords(batch))
    if (offset >= from) return `offset ${offset} of ${topic}-${partition} (${describeKey(key)})`
  return `offset ${from} of ${topic}-${partition}`
}

export const describeKey = (key: Buffer | null): string =>
  key === null
    ? 'no key'
    : `key ${safeLine(JSON.stringify(key.toString('utf8', 0, MAX_KEY_BYTES)), Infinity)}${key.length > MAX_KEY_BYTES ? '…' : ''}`
