import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { exporterMetrics } from '../../../src/node/metrics/exporter/exporter.ts'
import { SimulatedCluster } from './simulated-cluster.ts'

/** Broker 4 coordinates all groups. The partitions of `orders` have 10, 20 and 30 records, on brokers 1, 4 and 5. */
async function withCommits(groups: Record<string, number[]>) {
  const cluster = await new SimulatedCluster({ count: 5 }).start()
  await cluster.createTopic('__consumer_offsets', [4, 2])
  await cluster.createTopic('orders', [1], [4], [5])
  for (const [index, leaderId] of [1, 4, 5].entries())
    await cluster.produce(leaderId, 'orders', index, 10 * (index + 1))
  for (const [groupId, offsets] of Object.entries(groups)) {
    const partitions = offsets.map((committedOffset, partitionIndex) => ({
      partitionIndex,
      committedOffset,
      committedMetadata: '',
    }))
    const topics = [{ name: 'orders', partitions }]
    await cluster.send(4, API_KEY.OFFSET_COMMIT, 8, { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics })
  }
  /** Scrapes all running nodes. The returned function lists the series of a metric as "node: labels = value". */
  const scrape = async (maxSeries = 1000) => {
    const { time } = cluster.world
    const scrapes = cluster.nodes.map(({ components }) =>
      components ? exporterMetrics(components, maxSeries, { clock: time, timers: time }) : [],
    )
    const all = await cluster.finish(Promise.all(scrapes))
    return (name: string) =>
      all.flatMap((metrics, index) =>
        (metrics.find((metric) => metric.name === name)?.samples ?? []).map(
          ({ labels = {}, value }) => `${[`${index + 1}:`, ...Object.values(labels)].join(' ')} = ${value}`,
        ),
      )
  }
  return { cluster, scrape }
}

t.test('the coordinator reports lag from the offsets of the leaders, and each series exists once', async (t) => {
  const { scrape } = await withCommits({ g: [1, 2, 3], odd: [-1, 25] })
  const series = await scrape()
  t.same(series('kafka_consumergroup_lag'), [
    '4: g orders 0 = 9',
    '4: g orders 1 = 18',
    '4: g orders 2 = 27',
    '4: odd orders 1 = 0',
  ])
  t.same(series('kafka_consumergroup_lag_sum'), ['4: g orders = 54'])
  t.same(series('odradek_consumergroup_least_lag'), ['4: odd orders = 0'], 'records wait without a commit')
  t.same(series('kafka_consumergroup_current_offset_sum'), ['4: g orders = 6', '4: odd orders = 25'])
  t.same(series('kafka_consumergroup_members'), ['4: g = 0', '4: odd = 0'])
  t.same(series('kafka_topic_partitions').sort(), ['1: __consumer_offsets = 1', '1: orders = 3'])
  const ends = series('kafka_topic_partition_current_offset').filter((line) => line.includes('orders'))
  t.same(ends, ['1: orders 0 = 10', '4: orders 1 = 20', '5: orders 2 = 30'])
})

t.test('a partition without a commit leaves the sum alone once its records are deleted', async (t) => {
  const { cluster, scrape } = await withCommits({ g: [1, 2] })
  const sumAfterDeleting = async (offset: number) => {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 2, offset }] }]
    await cluster.send(5, API_KEY.DELETE_RECORDS, 2, { topics, timeoutMs: 1000 })
    return (await scrape())('kafka_consumergroup_lag_sum')
  }
  t.same(await sumAfterDeleting(29), [])
  t.same(await sumAfterDeleting(30), ['4: g orders = 27'])
})

t.test('a partition whose leader is silent or gone has no lag, and its topic has no sum', async (t) => {
  const { cluster, scrape } = await withCommits({ g: [1, 2, 3] })
  cluster.node(5).kill('synced')
  for (const waitMs of [0, 12_000]) {
    await cluster.world.run(waitMs)
    const series = await scrape()
    t.same(series('kafka_consumergroup_lag'), ['4: g orders 0 = 9', '4: g orders 1 = 18'])
    t.same(series('kafka_consumergroup_lag_sum'), [])
    t.equal(series('kafka_consumergroup_current_offset').length, 3)
    t.ok(series('odradek_metrics_unknown_lag_partitions').includes('4: = 1'))
    t.equal(series('kafka_topic_partition_leader').includes('1: orders 2 = -1'), waitMs > 0)
  }
})

t.test('a coordinator that is cut off leaves its groups to its successor', async (t) => {
  const { cluster, scrape } = await withCommits({ g: [1] })
  for (const { host } of cluster.nodes) cluster.world.extraLatencyMs.set(`n4 ${host}`, 600_000)
  await cluster.world.run(15_000)
  const series = await scrape()
  t.same(series('odradek_consumergroup_least_lag'), ['2: g orders = 9'])
  t.same(series('kafka_consumergroup_members'), ['2: g = 0'])
})

t.test(
  'at the limit of series the sums stay, a group is whole or absent, and a huge id counts many times',
  async (t) => {
    const { scrape } = await withCommits({ ['x'.repeat(30_000)]: [0], a: [1, 2, 3], b: [0, 0, 0] })
    const series = await scrape(7 + 6 + 2 * 7)
    t.same(series('kafka_consumergroup_lag_sum'), ['4: a orders = 54', '4: b orders = 60'])
    t.same(series('kafka_consumergroup_lag'), ['4: a orders 0 = 9', '4: a orders 1 = 18', '4: a orders 2 = 27'])
    t.ok(series('odradek_metrics_omitted_series').includes(`4: = ${5 + 6}`), 'two groups, and no topic')
    t.same((await scrape(0))('odradek_metrics_omitted_series'), [])
  },
)

t.test('at the limit of series, topics do not displace the lags, and the lags take what topics leave', async (t) => {
  const { scrape } = await withCommits({ a: [1], b: [0, 0, 0], c: [0, 0, 0], d: [0, 0, 0] })
  // Broker 4 has one series of its own, three totals for each group, and seven series for each of two partitions.
  const shown = async (room: number) => {
    const series = await scrape(1 + 4 * 3 + room)
    const own = (name: string) => series(name).filter((line) => line.startsWith('4:')).length
    return { lags: own('kafka_consumergroup_lag'), partitions: own('kafka_topic_partition_leader') }
  }
  t.same(await shown(14), { lags: 1, partitions: 1 })
  t.same(await shown(28), { lags: 7, partitions: 2 })
  t.same(await shown(34), { lags: 10, partitions: 2 })
})
