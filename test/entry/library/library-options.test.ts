// Needs: bundles
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import type { BrokerOptions, ClusterOptions } from '../../../src/index.ts'
import { startBroker, startCluster } from '../../../src/index.ts'
import { Wire } from '../../api/harness.ts'
import { ROOT } from '../../node/broker-process.ts'

async function partitionsOf(port: number): Promise<Record<string, number>> {
  const wire = await Wire.open(port)
  const { topics } = await wire.send(API_KEY.METADATA, 9, { topics: null })
  wire.close()
  return Object.fromEntries(topics.map(({ name, partitions }) => [name, partitions.length]))
}

t.test(
  'the option `topics` accepts a list of names, or an object that maps each name to a partition count or to topic options',
  async (t) => {
    const cases: [BrokerOptions & ClusterOptions, Record<string, number>][] = [
      [
        { topics: ['orders', 'payments:3'], config: { 'num.partitions': 2 } },
        { orders: 2, payments: 3 },
      ],
      [{ topics: { o: 3, p: { partitions: 2, config: { 'retention.ms': 1000 } }, q: {} } }, { o: 3, p: 2, q: 1 }],
      [{ topics: [], config: { 'auto.create.topics.enable': false } }, {}],
    ]
    for (const [options, expected] of cases) {
      await using broker = await startBroker(options)
      t.strictSame(await partitionsOf(broker.port), expected)
    }
    await using cluster = await startCluster({ ...cases[0]![0], brokers: 1 })
    t.strictSame(await partitionsOf(cluster.node(1).port), cases[0]![1])
  },
)

t.test('an unknown option is refused, and the error suggests the most similar option', async (t) => {
  const refused = async (options: object, message: RegExp) => {
    await t.rejects(startBroker(options), { name: 'ConfigError', message })
    await t.rejects(startCluster(options), { name: 'ConfigError', message })
  }
  await refused({ prot: 5 }, /^start\w+ has no option prot: did you mean port\?$/)
  await refused({ colour: 5 }, /has no option colour: its options are .*port.*topics/)
  await refused({ topics: { o: { partition: 3 } } }, /^topic o has no option partition: did you mean partitions\?$/)
  await refused({ logLevel: 'loud' }, /^logLevel loud: choose one of error, warn, info, debug, trace$/)
  await refused({ topics: { o: '3' } }, /^topics: o must be a number of partitions or an object/)
  await refused({ topics: [{ topic: 'o' }] }, /^topics: a list must contain names, such as /)
  await refused(
    { config: { 'num.partitions': [3] } },
    /^config: num\.partitions must be a string, a number or a boolean$/,
  )
})

/** Resolves with the standard error of a program that uses the package. */
function errorsOf(program: string): Promise<string> {
  const preamble = `const { startBroker } = require(${JSON.stringify(join(ROOT, 'dist/index.cjs'))});`
  return new Promise((resolve) => {
    execFile(process.execPath, ['-e', preamble + program], (_error, _stdout, stderr) => resolve(stderr))
  })
}

t.test('a misspelt config key causes one warning per process, which suggests the most similar key', async (t) => {
  const start = "startBroker({ config: { 'num.partition': 3 } }).then((broker) => broker.stop())"
  const stderr = await errorsOf(`${start}.then(() => ${start})`)
  t.match(stderr, /^\S.* warn +unknown configuration key num\.partition: did you mean num\.partitions\?\n$/)
})

t.test('an uncaught error prints its message, but not the source code of the library bundle', async (t) => {
  const stderr = await errorsOf("startBroker({ config: { 'num.partitions': 'many' } })")
  t.match(stderr, /ConfigError: num\.partitions=many: expected a whole number/)
  t.ok(stderr.length < 4000, `${stderr.length} characters`)
})
