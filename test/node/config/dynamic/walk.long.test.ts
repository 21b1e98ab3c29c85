// Sets each dynamic key at each of its levels, and looks at what the nodes do: at once, after a restart, and once the
// key is deleted again.
import t, { type Test } from 'tap'
import { API_KEY } from '../../../../protocol/api/index.ts'
import { ErrorCode } from '../../../../protocol/errors.ts'
import { type ConfigTable, synonymOf } from '../../../../src/base/config.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { createSystem } from '../../../../src/base/system/create-system.ts'
import { topicConfig } from '../../../../src/log/topic-config.ts'
import { withoutListener } from '../../../../src/metadata/broker-values.ts'
import { clientMetricsKeys } from '../../../../src/metadata/client-metrics.ts'
import { groupKeys } from '../../../../src/metadata/group-config.ts'
import { RESOURCE } from '../../../../src/metadata/image.ts'
import { acceptedKeys } from '../../../../src/node/config/accepted-keys.ts'
import { brokerConfig } from '../../../../src/node/config/config.ts'
import { setUp } from '../../../../src/node/config/options.ts'
import { Node } from '../../../../src/node/node.ts'
import { CLIENT_PORT, CONTROLLER_PORT, type ScenarioCluster, scenario } from '../../../scenarios/cluster.ts'
import { testCa } from '../../../security/tls/certificates.ts'
import { temporaryDir } from '../../../temporary-dir.ts'
import { brokerCases } from './broker-cases.ts'
import { clientMetricsCases, deadLetterBrokerCases, deadLetterTopicCases, groupCases } from './group-cases.ts'
import { type Case, type Cases, Probe } from './probe.ts'
import { tieredBrokerCases, tieredTopicCases } from './tiered-cases.ts'
import { type TlsCase, tlsCases } from './tls-cases.ts'
import { topicCases } from './topic-cases.ts'

const brokerKeys: ConfigTable = { ...acceptedKeys(), ...brokerConfig }

const TABLES: { type: number; table: ConfigTable; cases: Cases }[] = [
  { type: RESOURCE.TOPIC, table: topicConfig, cases: { ...topicCases, ...tieredTopicCases, ...deadLetterTopicCases } },
  { type: RESOURCE.GROUP, table: groupKeys, cases: groupCases },
  { type: RESOURCE.CLIENT_METRICS, table: clientMetricsKeys, cases: clientMetricsCases },
  {
    type: RESOURCE.BROKER,
    table: brokerKeys,
    cases: { ...brokerCases, ...tieredBrokerCases, ...deadLetterBrokerCases },
  },
]

const BASE = {
  'min.insync.replicas': '1',
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'log.initial.task.delay.ms': '100',
  'log.retention.check.interval.ms': '500',
  'log.cleaner.backoff.ms': '500',
}

/** Where a key is set: for the topic, group or subscription of each observation, for each node, or for all nodes. */
interface Level {
  readonly key: string
  readonly at: 'own' | 'node' | 'all'
}

function levelsOfBroker(key: string): Level[] {
  const { update } = brokerKeys[withoutListener(brokerKeys, key)!]!
  const places = { 'read-only': [], 'per-broker': ['node'], 'cluster-wide': ['node', 'all'] } as const
  return places[update].map((at) => ({ key, at }))
}

function levelsOf(type: number, table: ConfigTable, key: string): Level[] {
  if (type === RESOURCE.BROKER) return levelsOfBroker(key)
  return [{ key, at: 'own' }, ...table[key]!.synonyms.flatMap((synonym) => levelsOfBroker(synonymOf(synonym).key))]
}

/** Scripts write `True`, and leave blanks. */
const respelled = (value: string): string => ` ${value.replace(/^(true|false)$/, (word) => word.toUpperCase())} `

async function alter(
  c: ScenarioCluster,
  id: number,
  resourceType: number,
  resourceName: string,
  name: string,
  value: string | null,
) {
  const resources = [
    { resourceType, resourceName, configs: [{ name, value, configOperation: value === null ? 1 : 0 }] },
  ]
  const port = c.components(id).broker ? CLIENT_PORT : CONTROLLER_PORT
  const { responses } = await c.ask(id, API_KEY.INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly: false }, { port })
  if (responses[0]!.errorCode !== ErrorCode.NONE) throw new Error(`${name}: ${responses[0]!.errorMessage}`)
}

async function restart(c: ScenarioCluster): Promise<void> {
  for (const { id } of c.world.nodes) await c.stop(id)
  for (const node of c.world.nodes) node.boot()
  await c.allInSync()
}

async function walk(t: Test, type: number, levels: readonly Level[], one: Case): Promise<void> {
  const config = { ...BASE, ...one.cluster?.config }
  const c = await scenario(t, { brokers: 1, ...one.cluster, config, topics: {}, isChecked: false })
  await one.prepare?.(c)
  let count = 0
  const newProbe = async () => {
    const name = `p${count++}x`
    if ((await c.createTopic(name, { replicas: [[1]], ...one.topic })) !== ErrorCode.NONE) throw new Error('no topic')
    if (one.group) await c.configure(RESOURCE.GROUP, name, one.group)
    await c.allInSync()
    return new Probe(c, name)
  }
  const set = async ({ key, at }: Level, { name }: Probe, value: string | null) => {
    if (at === 'node') for (const { id } of c.world.nodes) await alter(c, id, RESOURCE.BROKER, String(id), key, value)
    else await alter(c, 1, at === 'all' ? RESOURCE.BROKER : type, at === 'all' ? '' : name, key, value)
    await c.allInSync()
  }
  const [usual, changed] = one.effect
  const value = respelled(one.value)
  t.strictSame(await one.observe(await newProbe()), usual, 'without the key')
  for (const level of levels) {
    const where = `${level.key} (${level.at})`
    const first = await newProbe()
    await set(level, first, value)
    t.strictSame(await one.observe(first), changed, `${where} is set`)
    const second = await newProbe()
    if (level.at === 'own') await set(level, second, value)
    await restart(c)
    t.strictSame(await one.observe(second), changed, `${where} after a restart`)
    const third = await newProbe()
    if (level.at === 'own') await set(level, third, value)
    for (const probe of level.at === 'own' ? [first, second, third] : [third]) await set(level, probe, null)
    t.strictSame(await one.observe(third), usual, `${where} is deleted`)
  }
}

const ca = testCa(temporaryDir())
const TLS_CASES = tlsCases(ca, testCa(temporaryDir(), 'stranger'))

async function walkTls(t: Test, { values, config, effect: [usual, changed], observe }: TlsCase): Promise<void> {
  const stores = { 'ssl.keystore.location': ca.keyStore('node.pem'), 'ssl.truststore.location': ca.trustStore }
  const setup = setUp({ flags: { listeners: 'SSL://127.0.0.1:0', ...stores, ...config }, dataDir: t.testdir() })
  const start = async () => {
    const started = new Node(createSystem(), setup, silentLogger, (error) => t.error(error))
    await started.start()
    return started
  }
  let node = await start()
  t.teardown(() => node.stop())
  const replace = async (wanted: typeof values) => {
    const configs = Object.entries(wanted).map(([name, value]) => ({ name, value }))
    const resources = [{ resourceType: RESOURCE.BROKER, resourceName: '1', configs }]
    const { responses } = await node.components!.broker!.call(API_KEY.ALTER_CONFIGS, { resources, validateOnly: false })
    t.equal(responses[0]!.errorMessage, null)
  }
  // As in Apache Kafka, only stores change at once. A mistake in another key leaves the operator a way in to undo it.
  const isOfStore = Object.keys(values).every((key) => /\.(keystore|key|truststore)\./.test(key))
  t.equal(await observe(node), usual, 'without the keys')
  await replace(values)
  t.equal(await observe(node), isOfStore ? changed : usual, 'they are set')
  await node.stop()
  node = await start()
  t.equal(await observe(node), changed, 'after a restart')
  await replace({})
  t.equal(await observe(node), isOfStore ? usual : changed, 'they are deleted')
}

const isDynamic = (type: number, { update, inert }: ConfigTable[string]): boolean =>
  !inert && (type !== RESOURCE.BROKER || update !== 'read-only')

/** The tables take these from Apache Kafka as dynamic. The keys of TLS stores are so with the prefix of a listener. */
const needsRestart = (name: string): boolean => brokerKeys[name]?.needsRestart === true && !name.startsWith('ssl.')

t.test(
  'each dynamic key of the config tables has a case, unless it is marked as inert or as needing a restart',
  async (t) => {
    const ofBrokers = [
      ...TABLES.flatMap(({ type, table, cases }) => Object.keys(cases).flatMap((key) => levelsOf(type, table, key)))
        .filter(({ at }) => at !== 'own')
        .map(({ key }) => key),
      ...TLS_CASES.flatMap(({ values }) => Object.keys(values).map((key) => withoutListener(brokerKeys, key))),
    ]
    for (const { type, table, cases } of TABLES) {
      const shown = type === RESOURCE.BROKER ? ofBrokers : Object.keys(cases)
      const dynamic = Object.keys(table).filter((name) => isDynamic(type, table[name]!) && !needsRestart(name))
      t.same(
        dynamic.filter((name) => !shown.includes(name)),
        [],
      )
      for (const [name, { effect }] of Object.entries(cases)) t.strictNotSame(effect[0], effect[1], name)
    }
  },
)

t.test('a key that needs a restart cannot be set dynamically', async (t) => {
  const c = await scenario(t, { brokers: 1, topics: {} })
  for (const [name, key] of Object.entries(brokerKeys).filter(([, key]) => key.needsRestart))
    await t.rejects(alter(c, 1, RESOURCE.BROKER, '1', name, key.format(key.default) ?? 'x'), /cannot be changed/, name)
})

for (const { type, table, cases } of TABLES)
  for (const [key, one] of Object.entries(cases))
    t.test(`${key} acts as it is set`, (t) => walk(t, type, levelsOf(type, table, key), one))

for (const one of TLS_CASES) t.test(`${Object.keys(one.values).join(', ')} act as they are set`, (t) => walkTls(t, one))
