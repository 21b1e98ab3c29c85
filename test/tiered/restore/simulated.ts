// Restores on simulated nodes.
import type { Test } from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import type { DumpedRecords } from '../../../src/tiered/restore/dumped-records.ts'
import type { RestoreOptions } from '../../../src/tiered/restore/restore.ts'
import { batchOf } from '../../api/harness.ts'
import { type Spec, type TieredTopic, tiered } from '../harness.ts'
import type { Layout } from './site.ts'

const BUCKET = {
  'odradek.tiered.storage': 's3://bucket',
  'rsm.config.storage.aws.access.key.id': 'key',
  'rsm.config.storage.aws.secret.access.key': 'secret',
}

export const simulated = (t: Test, { layout, ...spec }: Spec & { layout?: Layout } = {}): Promise<TieredTopic> =>
  tiered(t, {
    ...spec,
    config: {
      'transaction.partition.verification.enable': 'false',
      ...(layout === 'bucket' && BUCKET),
      ...spec.config,
    },
  })

export async function loseDisk({ cluster }: TieredTopic): Promise<void> {
  await cluster.stop(1)
  cluster.node(1).replaceDisk()
  await cluster.boot(1)
}

export function restore({ cluster }: TieredTopic, given: Partial<RestoreOptions> = {}) {
  const options = { owner: undefined, acceptsLoss: false, async prepare() {}, ...given }
  return cluster.outcome(cluster.components(1).broker!.tiering!.restore(options))
}

export async function beginTransaction(
  { cluster }: TieredTopic,
  value: string,
  producerId = 7,
  baseSequence = 0,
): Promise<void> {
  const timestamp = Math.floor(cluster.world.time.wallMs())
  const records = batchOf([value], { producerId, producerEpoch: 0, baseSequence, isTransactional: true, timestamp })
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
  await cluster.ask(1, API_KEY.PRODUCE, { transactionalId: 'a', acks: -1, timeoutMs: 1000, topicData }, { version: 9 })
}

export async function endTransaction({ cluster }: TieredTopic, isCommit: boolean, producerId = 7): Promise<void> {
  const marker = { producerId: BigInt(producerId), producerEpoch: 0, transactionResult: isCommit, coordinatorEpoch: 0 }
  const topics = [{ name: 't', partitionIndexes: [0] }]
  await cluster.ask(1, API_KEY.WRITE_TXN_MARKERS, { markers: [{ ...marker, topics }] })
}

/** Returns a dump of the topic `t` with these batches. */
export function dumpOf({ cluster }: TieredTopic, all: readonly Buffer[], id: string | undefined): DumpedRecords {
  const views = () => all.map((bytes) => BatchView.at(Buffer.from(bytes)))
  const partitions = [{ startOffset: views()[0]!.baseOffset, endOffset: views().at(-1)!.nextOffset }]
  return {
    takenMs: cluster.world.time.wallMs(),
    topics: [{ name: 't', id, configs: { 'max.message.bytes': '9999' }, partitions, records: all.length, groups: 1 }],
    async *batches() {
      yield views()
    },
  }
}

export const removeAll = ({ bucket }: TieredTopic, pattern: RegExp): void => {
  for (const key of bucket.objects.keys()) if (pattern.test(key)) bucket.objects.delete(key)
}
