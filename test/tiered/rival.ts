// Leaves the store as another copy of the cluster does.
import { API_KEY } from '../../protocol/api/index.ts'
import type { RemoteSegment } from '../../src/tiered/metadata/catalog.ts'
import { newSegmentId } from '../../src/tiered/segment-ids.ts'
import { LocalLayout } from '../../src/tiered/store/local-layout.ts'
import type { TieredTopic } from './harness.ts'

export function claimAsRival({ bucket }: TieredTopic): void {
  const key = [...bucket.objects.keys()].find((name) => name.startsWith('odradek/owners/'))!
  bucket.objects.set(key.replace(/\/\d{12}-\w+/, `/000000009999-${'a'.repeat(32)}`), bucket.objects.get(key)!)
}

/** Stores a segment of the leader's epoch. The store must have one of the cluster's own. */
export async function storeAsRival(
  topic: TieredTopic,
  offsets: Pick<RemoteSegment, 'startOffset' | 'endOffset'>,
  bytes: Buffer,
): Promise<void> {
  const store = new LocalLayout(topic.bucket.open(undefined as never))
  const none = Buffer.alloc(0)
  const { clusterId } = await topic.cluster.ask(topic.leader, API_KEY.METADATA, { topics: [] })
  const segment = {
    ...(await store.describe((await store.list(topic.log))[0]!)),
    ...offsets,
    segmentId: newSegmentId(topic.cluster.world.random, clusterId!, none),
    sizeBytes: bytes.length,
    leaderEpochs: [{ epoch: topic.cluster.partition().leaderEpoch, startOffset: offsets.startOffset }],
  }
  const indexes = { offset: none, timestamp: none, producerSnapshot: none, leaderEpoch: none, transaction: none }
  await store.upload(segment, [bytes], indexes)
}
