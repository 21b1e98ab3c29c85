import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { record } from '../../src/metadata/record.ts'
import { batchOf } from '../api/harness.ts'
import { CONTROLLER_PORT, type ScenarioCluster, scenario } from './cluster.ts'

const { NONE, INVALID_REQUEST } = ErrorCode
const { BROKER, TOPIC } = RESOURCE
const UNCLEAN = 'unclean.leader.election.enable'
const ON_4_AND_5 = { t: { replicas: [[4, 5]] } }

async function setForEachVoter(c: ScenarioCluster, values: Record<string, string>): Promise<void> {
  for (const id of c.voters) await c.configure(BROKER, String(id), values, id)
  await c.metadataApplied()
}

/** Leaves only a replica that lacks an acknowledged record, and returns the leader after the periodic elections. */
async function leaderAfterLoss(c: ScenarioCluster): Promise<number> {
  await c.stop(5)
  await c.metadataApplied()
  await c.outcome(c.produce(4, ['acknowledged']))
  await c.stop(4)
  await c.boot(5)
  await c.run(12_000)
  return c.partition().leader
}

const cluster = (t: Parameters<typeof scenario>[0], config: Record<string, string> = {}) =>
  scenario(t, {
    brokers: 5,
    isChecked: false,
    topics: ON_4_AND_5,
    config: { 'min.insync.replicas': '1', 'unclean.leader.election.interval.ms': '3000', ...config },
  })

t.test("a node's own unclean.leader.election.enable=false overrules its file, and keeps the record", async (t) => {
  const c = await cluster(t, { [UNCLEAN]: 'true' })
  await setForEachVoter(c, { [UNCLEAN]: 'false' })
  t.equal(await leaderAfterLoss(c), -1)
  await c.boot(4)
  await c.allInSync()
  t.same(await c.read(c.partition().leader), ['acknowledged'])
})

t.test("a node's own unclean.leader.election.enable=true overrules the default of the cluster", async (t) => {
  const c = await cluster(t)
  await c.configure(BROKER, '', { [UNCLEAN]: 'false' })
  await setForEachVoter(c, { [UNCLEAN]: 'true' })
  t.equal(await leaderAfterLoss(c), 5)
})

t.test('unclean.leader.election.enable acts in any spelling', async (t) => {
  for (const [type, name, value] of [
    [TOPIC, 't', 'True'],
    [BROKER, '', ' TRUE '],
  ] as const) {
    const c = await cluster(t)
    t.equal(await c.configure(type, name, { [UNCLEAN]: value }), NONE)
    t.equal(await leaderAfterLoss(c), 5)
  }
})

t.test('a change that would let no client connect is refused', async (t) => {
  const c = await scenario(t, { brokers: 1, topics: {} })
  const [PER_IP, OVERRIDES] = ['max.connections.per.ip', 'max.connections.per.ip.overrides']
  for (const name of ['', '1']) {
    t.equal(await c.configure(BROKER, name, { 'max.connections': '0' }), INVALID_REQUEST)
    t.equal(await c.configure(BROKER, name, { [PER_IP]: '0' }), INVALID_REQUEST)
    t.equal(await c.configure(BROKER, name, { [PER_IP]: '0', [OVERRIDES]: '10.0.0.1:5' }), NONE)
    for (const value of [null, '']) t.equal(await c.configure(BROKER, name, { [OVERRIDES]: value }), INVALID_REQUEST)
    const resources = [{ resourceType: BROKER, resourceName: name, configs: [{ name: PER_IP, value: '0' }] }]
    const { responses } = await c.ask(1, API_KEY.ALTER_CONFIGS, { resources, validateOnly: false })
    t.equal(responses[0]!.errorCode, INVALID_REQUEST)
    t.equal(await c.configure(BROKER, name, { [PER_IP]: null, [OVERRIDES]: null }), NONE)
  }
})

t.test('a stored limit that would let no client connect is ignored, also after a restart', async (t) => {
  for (const name of ['max.connections', 'max.connections.per.ip']) {
    const c = await scenario(t, { brokers: 1, topics: {}, config: { [name]: '70' } })
    // The controller stores what no broker has checked.
    const resource = { resourceType: BROKER, resourceName: '1' }
    const resources = [{ ...resource, configs: [{ name, configOperation: 0, value: '0' }] }]
    await c.ask(1, API_KEY.INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly: false }, { port: CONTROLLER_PORT })
    await c.stop(1)
    await c.boot(1)
    const { results } = await c.ask(1, API_KEY.DESCRIBE_CONFIGS, {
      resources: [{ ...resource, configurationKeys: [name] }],
    })
    t.equal(results[0]!.configs[0]!.value, '70')
    t.equal(await c.configure(BROKER, '1', { 'log.retention.ms': '5000' }), NONE)
    t.equal(await c.configure(BROKER, '1', { [name]: null }), NONE)
  }
})

function warningsOf(c: ScenarioCluster): string[] {
  const lines: string[] = []
  c.world.logReaders.push((_node, line) => void (/no effect|ignored|has grown/.test(line) && lines.push(line)))
  return lines
}

const DAY_MS = 86_400_000

t.test('a start forgets no producer before it knows producer.id.expiration.ms', async (t) => {
  for (const change of ['before the stop', 'while the broker is down', 'never']) {
    const c = await scenario(t, { brokers: 2, controllers: 1, topics: { t: { replicas: [[1]] } } })
    const raise = () => c.configure(BROKER, '', { 'producer.id.expiration.ms': String(7 * DAY_MS) }, 2)
    const timestamp = Math.floor(c.world.time.wallMs())
    const write = async () => {
      const records = batchOf(['once'], { timestamp, producerId: 5, producerEpoch: 0, baseSequence: 0 })
      const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
      await c.ask(1, API_KEY.PRODUCE, { acks: -1, timeoutMs: 5000, topicData }, { version: 9 })
    }
    if (change === 'before the stop') await raise()
    await write()
    await c.stop(1)
    if (change === 'while the broker is down') await raise()
    c.world.time.setWallMs(c.world.time.wallMs() + 2 * DAY_MS)
    await c.boot(1)
    await c.allInSync()
    await write()
    t.equal((await c.read(1)).length, change === 'never' ? 2 : 1, change)
  }
})

const isServed = (c: ScenarioCluster, host: string, port: number): Promise<boolean> => {
  const client = c.workload.client(host)
  const software = { clientSoftwareName: 'test', clientSoftwareVersion: '1' }
  const answer = client.request({ host: 'n1', port }, API_KEY.API_VERSIONS, software, { timeoutMs: 2000 })
  return c.outcome(answer.then(Boolean, () => false).finally(() => client.close()))
}

t.test("the controller's listener admits what its file or the dynamic limits of connections allow", async (t) => {
  const [PER_IP, OVERRIDES] = ['max.connections.per.ip', 'max.connections.per.ip.overrides']
  const c = await scenario(t, { brokers: 1, topics: {}, config: { [PER_IP]: '0', [OVERRIDES]: 'client:9,old:9' } })
  const served = async (port = CONTROLLER_PORT) => {
    const answers = []
    for (const host of ['old', 'new', 'stranger']) answers.push(await isServed(c, host, port))
    return answers
  }
  t.same(await served(), [true, false, false])
  await c.configure(BROKER, '', { [OVERRIDES]: 'client:9,new:9' })
  t.same(await served(), [true, true, false])
  t.same(await served(9092), [false, true, false], 'the listener for clients')
  await c.stop(1)
  await c.boot(1)
  t.same(await served(), [true, true, false])
})

t.test('a node returns to its quorum although a dynamic limit admits only the clients', async (t) => {
  const c = await scenario(t, { topics: {} })
  await c.configure(BROKER, '', { 'max.connections.per.ip': '0', 'max.connections.per.ip.overrides': 'client:9' })
  await c.metadataApplied()
  for (const { id } of c.world.nodes) {
    await c.stop(id)
    c.node(id).boot()
    await c.until(() => c.node(id).state === 'up', `node ${id} is back`)
  }
  t.same(
    c.world.nodes.map(({ state }) => state),
    ['up', 'up', 'up'],
  )
})

t.test('voters that a dynamic limit keeps apart still elect a leader, so that it can be removed', async (t) => {
  const c = await scenario(t, { topics: {} })
  const limits = { 'max.connections.per.ip': '0', 'max.connections.per.ip.overrides': 'client:9' }
  await c.configure(BROKER, '', limits)
  await c.metadataApplied()
  for (const node of c.world.nodes) node.kill('written')
  for (const node of c.world.nodes) node.boot()
  const { id } = await c.waitForController()
  await c.until(() => c.node(id).state === 'up', 'the leader serves')
  t.equal(await c.configure(BROKER, '', { 'max.connections.per.ip': null }, id), NONE)
  await c.allInSync()
})

t.test('configs that only an older release accepts get a warning, and block no change', async (t) => {
  const c = await scenario(t, { brokers: 1, topics: { t: {} } })
  const warnings = warningsOf(c)
  const stored = (resourceType: number, resourceName: string, name: string, value: string) =>
    record('ConfigRecord', 0, { resourceType, resourceName, name, value })
  await c.outcome(
    c
      .components(1)
      .quorum.append([
        stored(TOPIC, 't', 'message.format.version', '3.0-IV1'),
        stored(TOPIC, 't', 'segment.bytes', '100000'),
        stored(BROKER, '', 'log.segment.bytes', '100000'),
      ]),
  )
  await c.stop(1)
  warnings.length = 0
  await c.boot(1)
  t.match(warnings, [
    /message.format.version of topic t has no effect/,
    /segment.bytes of topic t has no effect here, so its default applies .*100000/,
    /dynamic config is ignored: log.segment.bytes=100000/,
  ])
  t.equal(await c.configure(TOPIC, 't', { 'retention.ms': '5000' }), NONE)
  t.equal(await c.configure(TOPIC, 't', { 'segment.bytes': '200000' }), ErrorCode.INVALID_CONFIG)
  t.equal(await c.configure(TOPIC, 't', { 'message.format.version': '2.8' }), ErrorCode.INVALID_CONFIG)
  t.equal(await c.configure(TOPIC, 't', { 'message.format.version': null }), NONE)
})

t.test('groups keep their offsets when __consumer_offsets gets more partitions', async (t) => {
  const config = { 'offsets.topic.replication.factor': '1' }
  const c = await scenario(t, { brokers: 1, topics: { t: {} }, config })
  const warnings = warningsOf(c)
  await c.ask(1, API_KEY.FIND_COORDINATOR, { coordinatorKeys: ['a'] })
  await c.run(1000)
  const groupIds = ['a', 'b', 'c']
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: 7, committedMetadata: '' }] }]
  for (const groupId of groupIds) await c.ask(1, API_KEY.OFFSET_COMMIT, { groupId, topics }, { version: 8 })
  const grown = [{ name: '__consumer_offsets', count: 5, assignments: null }]
  await c.ask(1, API_KEY.CREATE_PARTITIONS, { topics: grown, timeoutMs: 5000, validateOnly: false })
  await c.run(1000)
  const asked = groupIds.map((groupId) => ({ groupId, topics: null }))
  const { groups } = await c.ask(1, API_KEY.OFFSET_FETCH, { groups: asked }, { version: 8 })
  t.same(
    groups.map((group) => group.topics[0]?.partitions[0]?.committedOffset),
    [7, 7, 7],
  )
  t.match(warnings, [/__consumer_offsets has grown to 5 partitions/])
})

t.test("the controllers' addresses may have the name of their listener", async (t) => {
  const ids = [1, 2, 3]
  const voters = { 'controller.quorum.voters': ids.map((id) => `${id}@CONTROLLER://n${id}:9093`).join() }
  const servers = { 'controller.quorum.bootstrap.servers': ids.map((id) => `CONTROLLER://n${id}:9093`).join() }
  for (const spec of [{ config: voters }, { config: servers, dynamic: true }]) {
    const c = await scenario(t, { brokers: 4, ...spec })
    t.equal((await c.outcome(c.produce(1, ['a']))).errorCode, NONE)
  }
})

t.test("a group's value beyond the broker's bounds is described as it acts", async (t) => {
  const c = await scenario(t, { brokers: 1, topics: {} })
  const name = 'consumer.session.timeout.ms'
  t.equal(await c.configure(RESOURCE.GROUP, 'g', { [name]: '60000' }), NONE)
  await c.stop(1)
  c.node(1).flags = { ...c.node(1).flags, 'group.consumer.max.session.timeout.ms': '50000' }
  await c.boot(1)
  const resources = [{ resourceType: RESOURCE.GROUP, resourceName: 'g', configurationKeys: [name] }]
  t.equal((await c.ask(1, API_KEY.DESCRIBE_CONFIGS, { resources })).results[0]!.configs[0]!.value, '50000')
})

t.test("another spelling of the file's value does not count as overruling it", async (t) => {
  const c = await scenario(t, { brokers: 1, topics: {}, config: { [UNCLEAN]: 'true' } })
  const lines: string[] = []
  c.world.logReaders.push((_node, line) => void (line.includes('and that applies') && lines.push(line)))
  for (const value of ['True', 'False']) await c.configure(BROKER, '', { [UNCLEAN]: value })
  t.match(lines, [/stores unclean.leader.election.enable=False/])
})
