// Puts broker 1 into each state in which it cannot serve, and prints one line of TAP for each library.
// Each service reads in a group, and writes what it has read. Its topics and its coordinator are on brokers 2 and 3.
import { randomInt } from 'node:crypto'
import { tmpdir } from 'node:os'
import { parseArgs } from 'node:util'
import { Connection } from '../../../bench/connection.ts'
import { createTopic, setConfig } from '../../../bench/workload.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { run } from '../../../test/node/broker-process.ts'
import { freePortRow } from '../../../test/ports.ts'
import { Nodes, separate } from '../../../test/soak/nodes.ts'
import { Host, withPlatformatic2 } from '../../comparisons/profiles/clients.js'
import { Link } from '../../lib/link.js'
import { eventually } from '../../lib/runner.js'
import { PROGRAMS as OF_JOURNAL } from '../journal/application.js'

const PROGRAMS = { ...OF_JOURNAL, 'platformatic-2': withPlatformatic2(OF_JOURNAL.platformatic) }
const BROKER_RESOURCE = 4
const FEED_MS = 500
const WITHIN_MS = 90_000
const REFERS = 'sending clients to other brokers'
const LOGINS = {
  'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}

const hasLogins = (state) => state.endsWith('with-logins')
const isOfFirst = (clientId) => /\b1\b/.test(clientId)
const logs = (node, text) => eventually(`broker 1 logs "${text}"`, () => node.log.includes(text), WITHIN_MS)

async function addUser({ inner }, user) {
  const right = ['acls', 'add', '--allow-principal', `User:${user}`, '--topic', '*', '--group', '*']
  for (const args of [['users', 'set', user, '--password', user], right]) {
    const { code, stderr } = await run([...args, '-b', inner])
    if (code !== 0) throw new Error(stderr)
  }
}

/** Each causes its state in broker 1. */
const STATES = {
  async replaced({ first, toController }) {
    toController.cut(isOfFirst)
    await logs(first, REFERS)
  },
  /** The new services log in as a user whom broker 1 does not know. */
  async 'replaced-with-logins'(stage) {
    await STATES.replaced(stage)
    await addUser(stage, 'new')
  },
  /** Its followers cannot reach it, and it cannot fetch the metadata log. */
  async 'stepped-back'({ first, toController, toFirst }) {
    toController.cut((clientId, apiKey) => isOfFirst(clientId) && apiKey === API_KEY.FETCH)
    toFirst.cut()
    await logs(first, 'it has stepped back, and does not follow the metadata log')
  },
  async starting({ first, toController }) {
    await first.stop()
    toController.cut(isOfFirst)
    first.start().catch(() => {})
    await logs(first, 'still waiting to catch up')
  },
  /** The other voter refuses connections, so broker 1 opens its port for checks. */
  async 'starting-as-voter'({ nodes, first, toController }) {
    // Without a quorum, a broker has only the producer ids that it has fetched before.
    for (const address of nodes.bootstrap.slice(1)) {
      const broker = await Connection.open(address)
      const ask = () => broker.call(API_KEY.INIT_PRODUCER_ID, 0, { transactionalId: null, transactionTimeoutMs: 0 })
      await eventually('a producer id', async () => (await ask()).errorCode === 0)
      broker.close()
    }
    await first.stop()
    toController.close()
    first.start().catch(() => {})
    const check = await eventually('the port is open', () => Connection.open(nodes.bootstrap[0]), WITHIN_MS)
    check.close()
  },
  /** Without a controller, the hand-over takes its full 30 s. */
  async stopping({ first, toController }) {
    toController.cut(isOfFirst)
    first.stop().catch(() => {})
  },
  full: ({ nodes }) => setConfig(nodes.bootstrap[0], BROKER_RESOURCE, '1', 'max.connections', '1'),
}

/** Clients and brokers have separate listeners. Nodes reach the controller and broker 1 through links. */
async function startCluster(state) {
  const [toController, toFirst] = await Promise.all([new Link().open(), new Link().open()])
  const innerPort = await freePortRow(4)
  const ownVoter = state === 'starting-as-voter' && `127.0.0.1:${innerPort + 3}`
  toFirst.target = innerPort
  let id = 0
  const configOf = (listeners) => {
    if (++id === 4) {
      toController.target = Number(listeners.split(':').at(-1))
      return { 'advertised.listeners': `CONTROLLER://${toController.address}` }
    }
    const own = { listeners: `${listeners},INNER://127.0.0.1:${innerPort + id - 1}` }
    if (id > 1) return own
    return {
      ...own,
      'advertised.listeners': `${listeners},INNER://${toFirst.address}`,
      ...(ownVoter && { 'process.roles': 'broker,controller', listeners: `${own.listeners},CONTROLLER://${ownVoter}` }),
      // It must go on sending heartbeats, as a voter whose syncs hang does.
      ...(state === 'stepped-back' && { 'controller.quorum.fetch.timeout.ms': '600000' }),
    }
  }
  const config = {
    'controller.quorum.voters': `${ownVoter ? `1@${ownVoter},` : ''}4@${toController.address}`,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name': 'INNER',
    'group.initial.rebalance.delay.ms': '0',
    'broker.session.timeout.ms': '6000',
    'broker.heartbeat.interval.ms': '500',
    ...(hasLogins(state) && LOGINS),
  }
  const random = new SeededRandom(randomInt(1e9))
  const nodes = await Nodes.start({ random, roles: separate(1), config, configOf })
  return { nodes, first: nodes.node(1), toController, toFirst, inner: `127.0.0.1:${innerPort + 1}` }
}

/** Returns for each library what has not gone on. */
async function play(state, libraries) {
  const stage = await startCluster(state)
  const { nodes } = stage
  const client = await Connection.open(stage.inner)
  const hosts = []
  let round = 0
  const feeding = setInterval(() => feed().catch(() => {}), FEED_MS)

  async function feed() {
    const record = { timestamp: Date.now(), key: Buffer.from(`${++round}`), value: Buffer.from('xx') }
    const topicData = [{ name: 'in', partitionData: [{ index: 0, records: buildBatch({ records: [record] }) }] }]
    await client.call(API_KEY.PRODUCE, 12, { acks: 1, timeoutMs: 5000, topicData })
  }

  /** New services get new processes, since a library may share its connections in a process. */
  function startServices(age) {
    const login = hasLogins(state) ? ['env', `SCRAM_USER=${age}`] : []
    const own = new Map(
      [...new Set(libraries.map((one) => PROGRAMS[one]))].map((one) => [one, new Host([...login, ...one], tmpdir())]),
    )
    hosts.push(...own.values())
    return libraries.map((library) => {
      const { said } = own
        .get(PROGRAMS[library])
        .start(library.replace(/-2$/, ''), nodes.bootstrap.join(), `${library}-${age}`, '- in out')
      return { library, age, said }
    })
  }

  /** Resolves with the services that pass on no record from now on. */
  async function stuckAmong(services) {
    const since = round
    const stuck = () => services.filter(({ said }) => !said('wrote').some((text) => text.split(' ')[2] > since))
    const startMs = performance.now()
    let last = []
    const haveGoneOn = () => {
      if (stuck().length > 0) last = stuck()
      return stuck().length === 0
    }
    await eventually('all services go on', haveGoneOn, WITHIN_MS).catch(() => {})
    const names = last.map(({ library, age }) => `${library} (${age})`).join(', ')
    console.log(`# ${state}: waited ${Math.round((performance.now() - startMs) / 1000)} s, longest for ${names}`)
    return stuck()
  }

  try {
    const address = stage.inner
    if (hasLogins(state)) await addUser(stage, 'running')
    await createTopic(address, 'led-by-1', 1, [1, 2, 3])
    for (const topic of ['in', '__consumer_offsets']) await createTopic(address, topic, 1, [2, 3])
    await createTopic(address, 'out', 1, [3, 2])
    const running = startServices('running')
    const stuck = await stuckAmong(running)
    await STATES[state](stage)
    stuck.push(...(await stuckAmong([...running, ...startServices('new')])))
    return (library) => stuck.filter((one) => one.library === library)
  } finally {
    clearInterval(feeding)
    await Promise.all([client.close(), ...hosts.map((host) => host.kill())])
    nodes.end()
    for (const link of [stage.toController, stage.toFirst]) link.close()
    nodes.remove()
  }
}

const { values, positionals } = parseArgs({
  options: {
    library: { type: 'string', multiple: true, default: Object.keys(PROGRAMS) },
  },
  allowPositionals: true,
})
const counts = { passed: 0, failed: 0 }
for (const state of positionals.length > 0 ? positionals : Object.keys(STATES)) {
  const stuckOf = await play(state, values.library)
  for (const library of values.library) {
    const stuck = stuckOf(library)
    counts[stuck.length === 0 ? 'passed' : 'failed']++
    console.log(`${stuck.length === 0 ? 'ok' : 'not ok'} - the first broker is ${state}: ${library}`)
    for (const { age, said } of stuck) console.log(`  # the ${age} service is stuck: ${said('error').at(-1) ?? ''}`)
  }
}
console.log(`${counts.passed} passed, ${counts.failed} failed, 0 skipped`)
process.exit(counts.failed > 0 ? 1 : 0)
