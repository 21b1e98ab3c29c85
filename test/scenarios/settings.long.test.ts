import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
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
