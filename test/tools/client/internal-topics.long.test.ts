import t from 'tap'
import { INTERNAL_TOPICS } from '../../../src/api/internal-topics.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { SCHEMAS_TOPIC } from '../../../src/registry/config.ts'
import { isInternal } from '../../../src/tools/client/internal-topics.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { routesAt } from '../console/routes.ts'

const schemas = { 'a-value': { schema: '"string"' } }
const broker = await startBroker({ console: true, topics: { orders: 1 }, schemaRegistry: { schemas } })
t.teardown(() => broker.stop())
const odradek = (line: string, input?: string) => runCommand([...line.split(' '), '-b', broker.bootstrapServers], input)
await broker.produce('orders', ['a'])
// The commit creates __consumer_offsets.
await odradek('groups reset-offsets billing --topic orders --to-latest --execute')

const TOPICS = ['_schemas', '__consumer_offsets']

async function stateOf(topic: string): Promise<string[]> {
  const results = [await odradek(`topics describe ${topic}`), await odradek(`topics offsets ${topic}`)]
  return results.map(({ stdout }) => stdout)
}

t.test('every topic in which the broker or the schema registry keeps its state is treated as internal', async (t) => {
  for (const name of [SCHEMAS_TOPIC, ...INTERNAL_TOPICS.map((topic) => topic.name)])
    t.ok(isInternal({ name, isInternal: false }), name)
})

t.test('every command that can damage an internal topic is refused without --allow-internal', async (t) => {
  for (const topic of TOPICS) {
    const before = await stateOf(topic)
    t.match(before[0], /cleanup\.policy=compact/)
    for (const line of [
      `topics delete orders ${topic}`,
      `topics alter orders ${topic} --partitions 60`,
      `topics truncate orders ${topic}`,
      `topics create ${topic}`,
      `configs alter topic ${topic} --add-config cleanup.policy=delete`,
      `configs alter topic ${topic} --add-config retention.ms=1`,
      `configs alter topic ${topic} --add-config retention.bytes=1`,
      `configs alter topic ${topic} --delete-config cleanup.policy`,
      `produce ${topic}`,
      'produce --json',
    ]) {
      const result = await odradek(line, `{"topic":"${topic}","key":"k","value":"v"}`)
      t.match(result, { code: 1, stderr: new RegExp(`${topic} .*add --allow-internal`) }, line)
    }
    t.strictSame(await stateOf(topic), before)
  }
  t.match((await odradek('topics offsets orders')).stdout, /OFFSET\norders +0 +0 +1\n$/, 'other topics are unchanged')
})

t.test('the web console refuses every change to an internal topic', async (t) => {
  const { refusal } = routesAt(broker.consoleUrl)
  for (const topic of TOPICS) {
    const before = await stateOf(topic)
    const changes: [method: string, path: string, body?: object][] = [
      ['DELETE', `topics/${topic}`],
      ['DELETE', `topics/${topic}/records`],
      ['POST', 'topics', { name: topic }],
      ['POST', `topics/${topic}/partitions`, { count: 60 }],
      ['POST', `topics/${topic}/configs`, { name: 'cleanup.policy', value: 'delete' }],
      ['POST', `topics/${topic}/configs`, { name: 'max.message.bytes', value: '1' }],
      ['POST', `topics/${topic}/records`, { record: { key: 'k', value: 'v' } }],
      ['POST', 'topics/orders/replay', { place: '0:0', to: topic }],
    ]
    for (const change of changes)
      t.equal(await refusal(...change), `400 ${topic} is an internal topic, which the console does not change.`)
    t.strictSame(await stateOf(topic), before)
  }
})

t.test(
  'harmless changes to an internal topic work without --allow-internal, and harmful changes work with that option',
  async (t) => {
    for (const line of [
      'configs alter topic __consumer_offsets --add-config segment.bytes=2000000',
      'configs alter topic _schemas --add-config cleanup.policy=compact --add-config retention.ms=-1',
      'topics create __transaction_state --config cleanup.policy=compact',
      'configs alter topic _schemas --add-config cleanup.policy=compact,delete --allow-internal',
      'produce _schemas --json --allow-internal',
      'topics truncate _schemas --allow-internal',
      'topics alter __transaction_state --partitions 2 --allow-internal',
      'topics delete _schemas --allow-internal',
    ])
      t.match(await odradek(line, '{"key":{"keytype":"NOOP","magic":0},"value":null}'), { code: 0 }, line)
  },
)
