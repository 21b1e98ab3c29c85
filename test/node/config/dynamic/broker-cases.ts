import { API_KEY } from '../../../../protocol/api/index.ts'
import { errorName } from '../../../../protocol/errors.ts'
import { Log } from '../../../../src/log/log.ts'
import { CLIENT_PORT, type Config, type ScenarioCluster } from '../../../scenarios/cluster.ts'
import type { Case, Cases, Probe } from './probe.ts'
import { COMPACTED, isCompacted, TWO_BROKERS, throttled } from './topic-cases.ts'

const TWO_DIRS = { 'log.dirs': '/data,/second' }

/** Opens connections from one host at once, and returns how many of them get an answer within half a second. */
async function served(c: ScenarioCluster, host: string, count: number): Promise<number> {
  const clients = Array.from({ length: count }, () => c.workload.client(host))
  let answers = 0
  const software = { clientSoftwareName: 'test', clientSoftwareVersion: '1' }
  for (const client of clients)
    client.request({ host: 'n1', port: CLIENT_PORT }, API_KEY.API_VERSIONS, software).then(
      () => answers++,
      () => {},
    )
  await c.run(500)
  for (const client of clients) client.close()
  // The closed connections still count for the rate.
  await c.run(30_000)
  return answers
}

const limitsClients = (value: string): Case => ({
  value,
  effect: [true, false],
  observe: async (p) => (await served(p.c, 'crowd', 30)) === 30,
})

/** Shows whether the keys of a log fit into the cleaner's table, so that one pass compacts it. */
const needsPasses = (value: string, config: Record<string, string> = {}): Case => ({
  value,
  cluster: { config },
  topic: { configs: { ...COMPACTED, 'min.cleanable.dirty.ratio': '0' } },
  effect: [false, true],
  async observe(p) {
    let passes = 0
    p.c.world.eventReaders.push(
      ({ event, fields }) => void (event === 'compaction' && fields.topic === p.name && passes++),
    )
    for (let index = 0; index < 12; index++) await p.write({ key: `k${index}`, ageMs: 60_000 + 20 * (12 - index) })
    await p.write({ key: 'last' })
    await p.c.run(2000)
    return passes > 1
  },
})

async function move(p: Probe) {
  const path = p.log.parentDir.endsWith('data') ? '/second' : '/data'
  const dirs = [{ path, topics: [{ name: p.name, partitions: [0] }] }]
  await p.c.ask(1, API_KEY.ALTER_REPLICA_LOG_DIRS, { dirs })
  return () => p.files('.log').every((file) => file.startsWith(path))
}

export const brokerCases: Cases = {
  'max.connections': limitsClients('20'),
  'max.connections.per.ip': limitsClients('20'),
  'max.connections.per.ip.overrides': limitsClients('crowd:1'),
  'max.connection.creation.rate': limitsClients('1'),
  'listener.name.plaintext.max.connection.creation.rate': limitsClients('1'),
  'cordoned.log.dirs': {
    value: '/second',
    cluster: { config: TWO_DIRS },
    effect: [true, false],
    async observe({ c, name }) {
      await c.createTopic(`${name}-new`, { partitions: 8 })
      await c.allInSync()
      return c
        .node(1)
        .disk.paths()
        .some((path) => path.startsWith(`/second/${name}-new`))
    },
  },
  'log.cleaner.backoff.ms': {
    value: '500',
    cluster: { config: { 'log.cleaner.backoff.ms': '3600000' } },
    topic: { configs: COMPACTED },
    effect: [false, true],
    observe: isCompacted,
  },
  'log.cleaner.dedupe.buffer.size': needsPasses('150'),
  'log.cleaner.io.buffer.load.factor': needsPasses('0.001', { 'log.cleaner.dedupe.buffer.size': '100000' }),
  'log.cleaner.io.max.bytes.per.second': {
    value: '0.001',
    topic: { configs: COMPACTED },
    effect: [true, false],
    observe: isCompacted,
  },
  'num.recovery.threads.per.data.dir': {
    value: '1',
    topic: { replicas: [[1], [1], [1], [1]] },
    effect: [2, 1],
    async observe({ c }) {
      const { openAsync } = Log
      let [loading, most] = [0, 0]
      await c.stop(1)
      Log.openAsync = (options) => {
        most = Math.max(most, ++loading)
        return openAsync.call(Log, options).finally(() => loading--)
      }
      await c.boot(1).finally(() => Object.assign(Log, { openAsync }))
      return most
    },
  },
  // Only a node that has the key in its configuration holds its clients back.
  'odradek.await.load': {
    value: 'false',
    effect: [false, true],
    async observe({ c }) {
      const { flags } = c.node(1)
      const restartWith = async (more: Config) => {
        await c.stop(1)
        c.node(1).flags = { ...flags, ...more }
        await c.boot(1)
      }
      await restartWith({ 'odradek.await.load': 'true' })
      const client = Object.assign(c.workload.client('application'), { software: { name: 'test', version: '1' } })
      const answer = client.request({ host: 'n1', port: CLIENT_PORT }, API_KEY.METADATA, { topics: [] })
      const isServed = await c.outcome(answer.then(Boolean, () => false))
      await restartWith({})
      return isServed
    },
  },
  'odradek.scrub.interval.ms': {
    value: '2000',
    effect: [false, true],
    observe(p) {
      const last = () => p.c.components(1).scrubber.evidence.last?.endedMs
      const before = last()
      return p.within(10_000, () => last() !== before)
    },
  },
  'producer.id.expiration.ms': {
    value: '1000',
    cluster: { config: { 'producer.id.expiration.check.interval.ms': '500' } },
    effect: [1, 2],
    async observe(p) {
      const batch = { producerId: 5, producerEpoch: 0, baseSequence: 0 }
      await p.write(batch)
      await p.c.run(2000)
      await p.write(batch)
      return (await p.batches()).length
    },
  },
  'num.replica.fetchers': {
    value: '2',
    cluster: TWO_BROKERS,
    topic: { replicas: Array(4).fill([1, 2]) },
    effect: [1, 2],
    async observe({ c }) {
      await c.ask(1, API_KEY.ELECT_LEADERS, { topicPartitions: null, timeoutMs: 5000 })
      await c.run(1000)
      return [...c.components(1).broker!.server.connections].filter(({ clientId }) => /fetcher/i.test(clientId ?? ''))
        .length
    },
  },
  'leader.replication.throttled.rate': throttled('1000', {}, { 'leader.replication.throttled.replicas': '*' }),
  'follower.replication.throttled.rate': throttled('1000', {}, { 'follower.replication.throttled.replicas': '*' }),
  'replica.alter.log.dirs.io.max.bytes.per.second': {
    value: '1000',
    cluster: { config: { ...TWO_DIRS, 'replica.fetch.max.bytes': '50000' } },
    effect: [true, false],
    async observe(p) {
      await p.writeMany(6, { value: Buffer.alloc(40_000) })
      return p.within(3000, await move(p))
    },
  },
  'transaction.partition.verification.enable': {
    value: 'false',
    prepare: (c) => c.ask(1, API_KEY.FIND_COORDINATOR, { keyType: 1, coordinatorKeys: ['x'] }),
    effect: ['INVALID_TXN_STATE', 'NONE'],
    async observe(p) {
      const init = { transactionalId: p.name, transactionTimeoutMs: 60_000 }
      const { producerId, producerEpoch, errorCode } = await p.c.ask(1, API_KEY.INIT_PRODUCER_ID, init, { version: 4 })
      if (errorCode !== 0) return errorName(errorCode)
      const producer = { producerId: Number(producerId), producerEpoch, baseSequence: 0 }
      return p.write({ ...producer, isTransactional: true, transactionalId: p.name })
    },
  },
}
