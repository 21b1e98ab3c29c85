// Needs: bundles
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import type {
  About,
  Cluster,
  Config,
  Group,
  Groups,
  NextRecords,
  Reset,
  State,
  TopicSummary,
  TopicUse,
  Transactions,
} from '../../../src/tools/console/answers.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { routesAt } from './routes.ts'

const resetToEarliest = (servers: string, group: string, topic: string) =>
  runCommand(['groups', 'reset-offsets', group, '--topic', topic, '--to-earliest', '--execute', '-b', servers])

t.test(
  'when the cluster has no active controller, the console does not show the partitions and groups of a dead broker as available',
  async (t) => {
    const config = { 'offsets.topic.num.partitions': 3 }
    await using cluster = await startCluster({ console: true, topics: { orders: 3 }, config })
    const { get, until } = routesAt(cluster.consoleUrl)
    await cluster.produce(
      'orders',
      [0, 1, 2].map((partition) => ({ value: 'x', partition })),
    )
    // Each of the three group ids hashes to a different partition of __consumer_offsets, so each broker coordinates one
    // group.
    for (const group of ['a', 'b', 'c']) await resetToEarliest(cluster.bootstrapServers, group, 'orders')
    t.match(await get<Groups>('groups'), {
      groups: Array(3).fill({ lag: 3, isLagMissing: false }),
      problems: { length: 0 },
    })
    await until<State>('state', ({ troubles, unchecked }) => troubles.length + unchecked.length === 0)

    await Promise.all([cluster.node(1).kill(), cluster.node(2).kill()])
    const state = await until<State>('state', ({ troubles }) => troubles[0]?.kind === 'no-quorum')
    t.match(state, { down: [1, 2], voters: [1, 2, 3], controllerId: null })
    const { unhealthy, written } = await until<Cluster>('cluster', () => true)
    t.same(
      unhealthy.flatMap(({ topic, health }) => (topic === 'orders' ? health : [])),
      ['offline', 'offline', 'under-replicated'],
    )
    t.equal(written, null)
    t.match(await get<TopicSummary[]>('topics'), { 1: { name: 'orders', health: 'offline', records: null } })
    const groups = await get<Groups>('groups')
    t.match(groups, {
      groups: [{ lag: null, isLagMissing: true }],
      problems: [/broker 1 are missing/, /broker 2 are missing/],
    })
    t.match(await until<Transactions>('transactions/open', () => true), { unchecked: { length: 2 } })
    t.same(await get('past'), [])
  },
)

t.test(
  'the console resets the offset of a group in one partition, and tells which record the group reads next',
  async (t) => {
    await using broker = await startBroker({ console: true, topics: { orders: 2 } })
    const { get, post, refusal } = routesAt(broker.consoleUrl)
    const timestamp = Date.now() - 60_000
    await broker.produce(
      'orders',
      [0, 1, 1].map((partition, at) => ({ value: 'x', partition, timestamp: timestamp + at })),
    )
    await resetToEarliest(broker.bootstrapServers, 'app', 'orders')
    const { changes } = await get<Reset>('group/reset-preview?id=app&topic=orders&partition=1&to=shift&value=1')
    t.match(changes, [{ topic: 'orders', partition: 1, current: 0, offset: 1 }])
    await post('group/offsets', { id: 'app', offsets: changes })
    t.match(await get<Group>('group?id=app'), { partitions: [{ committed: 0 }, { committed: 1 }] })
    const { records } = await get<NextRecords>('group/next-records?id=app&topic=orders&partition=1')
    t.match(records, { length: 1, 0: { partition: 1, offset: 1, timestamp: timestamp + 2 } })
    t.ok(records[0]!.ageMs >= 59_000)
    t.match(
      await refusal('GET', 'group/reset-preview?id=app&topic=orders&partition=2&to=latest'),
      /^400 .* no partition 2/,
    )
    t.match(
      await refusal('GET', 'group/reset-preview?id=app&partition=1&to=latest'),
      /^400 A partition needs its topic/,
    )
  },
)

t.test(
  'the console shows the time of the last write and the retention of each topic, and the configs and injected faults of a broker',
  async (t) => {
    await using broker = await startBroker({
      console: true,
      topics: ['idle', 'orders'],
      config: { 'num.partitions': 2 },
    })
    const { get } = routesAt(broker.consoleUrl)
    for (const timestamp of [Date.now() - 1000, Date.now()]) {
      await broker.produce('orders', [{ value: 'x', timestamp }])
      t.match(await get<TopicUse[]>('topic-uses'), [
        { name: 'idle', lastWriteMs: -1 },
        {
          name: 'orders',
          lastWriteMs: timestamp,
          cleanupPolicy: 'delete',
          retentionMs: 604_800_000,
          retentionBytes: -1,
        },
      ])
    }
    const keys = (await get<Config[]>('topics/idle/configs')).map(({ name }) => name)
    t.same(keys.slice(0, 4), ['cleanup.policy', 'retention.ms', 'retention.bytes', 'min.insync.replicas'])
    const configs = await get<Config[]>('broker/configs?id=1')
    t.match(
      configs.find(({ name }) => name === 'num.partitions'),
      { value: '2', isOwn: true },
    )
    const fault = broker.faults.error('Produce', 'NOT_ENOUGH_REPLICAS')
    await broker.clock.advance('1h')
    const { faults, clockAheadMs } = await get<About>('about')
    t.same([faults, Math.round(clockAheadMs / 60_000)], [['Produce: NOT_ENOUGH_REPLICAS'], 60])
    fault.remove()
  },
)
