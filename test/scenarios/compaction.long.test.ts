import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { batches } from '../../protocol/records/batch.ts'
import { buildBatch } from '../../protocol/records/build.ts'
import { readRecords } from '../../protocol/records/record.ts'
import { BEFORE_ALL_CHANGES } from '../../src/log/changes.ts'
import { type ScenarioCluster, scenario } from './cluster.ts'

const configs = { 'cleanup.policy': 'compact', 'segment.ms': '500', 'min.cleanable.dirty.ratio': '0.01' }
const start = (t: Parameters<typeof scenario>[0], deleteRetentionMs: number) =>
  scenario(t, {
    controllers: 1,
    isChecked: false,
    config: {
      'log.cleaner.backoff.ms': '500',
      'replica.lag.time.max.ms': '2000',
      'transaction.state.log.num.partitions': '1',
    },
    topics: {
      __transaction_state: { replicas: [[1]] },
      t: { replicas: [[1, 2, 3]], configs: { ...configs, 'delete.retention.ms': String(deleteRetentionMs) } },
    },
  })

async function write(c: ScenarioCluster, key: string, value: string | null, producer = {}, transactionalId?: string) {
  const timestamp = Math.floor(c.world.time.wallMs())
  const record = { timestamp, key: Buffer.from(key), value: value === null ? null : Buffer.from(value) }
  const topicData = [
    { name: 't', partitionData: [{ index: 0, records: buildBatch({ ...producer, records: [record] }) }] },
  ]
  const body = { transactionalId: transactionalId ?? null, acks: -1, timeoutMs: 30_000, topicData }
  await c.ask(1, API_KEY.PRODUCE, body, { version: 12 })
}

/** Writes for ten seconds, so that the log is compacted several times. */
async function keepWriting(c: ScenarioCluster): Promise<void> {
  for (let round = 0; round < 10; round++) {
    await write(c, 'filler', String(round))
    await c.run(1000)
  }
}

const keysOn = (c: ScenarioCluster, id: number): string[] => {
  const all = [...c.replica(id).log.batches(0)].flatMap((bytes) => [...batches(bytes)])
  const records = all.filter(({ isControl }) => !isControl).flatMap((batch) => [...readRecords(batch)])
  return [...new Set(records.map(({ key }) => String(key)))]
}

t.test(
  'a restarted replica drops deleted and aborted records, even if compaction removed the abort marker while it was down; the tombstone waits for it',
  async (t) => {
    const c = await start(t, 500)
    const transactionalId = 'billing'
    const init = { transactionalId, transactionTimeoutMs: 60_000 }
    const { producerId, producerEpoch } = await c.ask(1, API_KEY.INIT_PRODUCER_ID, init, { version: 4 })
    await write(c, 'deleted', 'value')
    const batch = { producerId: Number(producerId), producerEpoch, baseSequence: 0, isTransactional: true }
    await write(c, 'aborted', 'value', batch, transactionalId)
    await c.stop(3)
    await write(c, 'deleted', null)
    await c.ask(1, API_KEY.END_TXN, { transactionalId, producerId, producerEpoch, committed: false }, { version: 5 })
    await keepWriting(c)
    t.same(keysOn(c, 1), ['deleted', 'filler'])
    await c.boot(3)
    await c.allInSync()
    await c.run(1000)
    t.same(keysOn(c, 3), ['deleted', 'filler'])
    t.equal(c.replica(3).lastStableOffset, c.replica(1).lastStableOffset)
    await keepWriting(c)
    for (const id of [1, 2, 3]) t.same(keysOn(c, id), ['filler'])
  },
)

t.test(
  'a follower that was down for less than delete.retention.ms cannot have missed a tombstone, so it catches up without refetching the whole compacted log',
  async (t) => {
    const c = await start(t, 3_600_000)
    await write(c, 'deleted', 'value')
    await c.stop(3)
    await write(c, 'deleted', null)
    await keepWriting(c)
    t.ok(c.replica(1).log.compactedTo! > 2, 'the leader has compacted what the replica lacks')
    await c.boot(3)
    await c.allInSync()
    t.notOk(c.replica(3).log.wasCutSince(BEFORE_ALL_CHANGES))
  },
)

t.test(
  'a replica that was down during a DeleteRecords request has the new log start offset by the time it joins the ISR',
  async (t) => {
    const c = await scenario(t, { controllers: 1, config: { 'replica.fetch.wait.max.ms': '5000' } })
    await c.outcome(c.produce(1, ['a', 'b']))
    await c.stop(3)
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset: 2 }] }]
    await c.ask(1, API_KEY.DELETE_RECORDS, { topics, timeoutMs: 30_000 })
    // Broker 3 must not join the ISR before it has received the new log start offset in a Fetch response. The leader's
    // responses to broker 3 are delayed, so that the test notices if broker 3 joins earlier.
    c.world.extraLatencyMs.set('n1 n3', 500)
    await c.boot(3)
    await c.until(() => c.partition().isr.includes(3), 'broker 3 is in the ISR')
    t.equal(c.replica(3).log.logStartOffset, 2)
  },
)
