// Tests for health checks that cannot finish. The report must distinguish a check that ran into an error from a check
// that the cluster simply does not support.
import t, { type Test } from 'tap'
import { API_KEY, type ApiKey } from '../../../protocol/api/index.ts'
import { observationKey } from '../../../protocol/observation-requests.ts'
import { PeerError } from '../../../src/net/peer.ts'
import { Client, Connection } from '../../../src/tools/client/client.ts'
import { ClientError, NotOffered } from '../../../src/tools/client/client-error.ts'
import { unreachableBrokers } from '../../../src/tools/findings/checks/addresses.ts'
import { downNodes, lostQuorum, nodeFindings } from '../../../src/tools/findings/checks/nodes.ts'
import { replicasOutOfSync } from '../../../src/tools/findings/checks/replicas.ts'
import type { Finding } from '../../../src/tools/findings/finding.ts'
import type { Nodes } from '../../../src/tools/findings/nodes.ts'
import { reportOf, Unchecked } from '../../../src/tools/findings/report.ts'
import { Survey } from '../../../src/tools/findings/survey.ts'
import { NoAnswer } from '../../../src/tools/findings/time-limit.ts'
import { start } from '../controls/setup.ts'
import { connect, doctor, runCheck } from './setup.ts'

/**
 * Intercepts the requests of all clients in this process until the test ends. If `replace` returns a response for a
 * request, the client gets that response, and the request is not sent.
 */
function intercept(t: Test, replace: (key: ApiKey, body: object) => Promise<unknown> | undefined): void {
  const { send } = Connection.prototype
  t.capture(Connection.prototype, 'send', function (this: Connection, key: ApiKey, body: object, options?: object) {
    return replace(key, body) ?? send.call(this, key, body as never, options)
  })
}

/** The broker of these tests answers, which takes a slow machine longer than doctor waits by default. */
const patientDoctor = (bootstrap: string, ...args: string[]) => doctor(bootstrap, '--timeout', '2m', ...args)

/**
 * Imitates an Apache Kafka broker, which returns nothing for the config keys `odradek.observations.*`. Odradek uses
 * those keys to serve its diagnostic data.
 */
const withoutHistory = (key: ApiKey, body: object) =>
  key === API_KEY.DESCRIBE_CONFIGS && JSON.stringify(body).includes('odradek.observations.')
    ? Promise.resolve({ results: [{ errorCode: 0, configs: [] }] })
    : undefined

t.test(
  '`odradek doctor` exits with code 0 for a healthy Apache Kafka cluster, although the checks that need Odradek brokers cannot run',
  async (t) => {
    const { broker } = await start(t, { orders: {} })
    intercept(t, withoutHistory)
    const stdout = /^Not checked:\n.*Only Odradek brokers.*\n\nNo findings in what could be checked\.\n$/
    t.match(await patientDoctor(broker.bootstrapServers), { code: 0, stdout })
  },
)

t.test('`odradek doctor` does not judge a node of another release, and says which doctor does', async (t) => {
  const { broker } = await start(t, { orders: {} })
  const configs = [{ name: observationKey('evidence'), value: JSON.stringify({ nowMs: 0 }) }]
  intercept(t, (key, body) =>
    key === API_KEY.DESCRIBE_CONFIGS && JSON.stringify(body).includes(configs[0]!.name)
      ? Promise.resolve({ results: [{ errorCode: 0, configs }] })
      : undefined,
  )
  const { code, stdout } = await patientDoctor(broker.bootstrapServers)
  t.equal(code, 3)
  t.match(stdout, 'Node 1 runs another release of Odradek: use the command of that release.')
})

t.test('`odradek scrub` does not say "no damage" if all nodes run another release', async (t) => {
  const { broker } = await start(t, { orders: {} })
  const configs = [{ name: observationKey('scrub'), value: JSON.stringify([{ nodeId: 1 }]) }]
  intercept(t, (key, body) =>
    key === API_KEY.DESCRIBE_CONFIGS && JSON.stringify(body).includes(configs[0]!.name)
      ? Promise.resolve({ results: [{ errorCode: 0, configs }] })
      : undefined,
  )
  t.match(await runCheck('scrub', broker.bootstrapServers), {
    code: 3,
    stdout: /Node 1 runs another release.*\nNo node was checked\.\n$/,
  })
})

t.test(
  '`odradek doctor` exits with code 0 for a healthy broker that does not support DescribeCluster, DescribeQuorum or DescribeLogDirs',
  async (t) => {
    const { broker } = await start(t, { orders: {} })
    const missing: ApiKey[] = [API_KEY.DESCRIBE_CLUSTER, API_KEY.DESCRIBE_QUORUM, API_KEY.DESCRIBE_LOG_DIRS]
    const { serves } = Client.prototype
    t.capture(Client.prototype, 'serves', function (this: Client, key: ApiKey, version?: number) {
      return !missing.includes(key) && serves.call(this, key, version)
    })
    intercept(t, (key, body) =>
      missing.includes(key) ? Promise.reject(new PeerError('EVERSION', 'no such API')) : withoutHistory(key, body),
    )
    t.match(await patientDoctor(broker.bootstrapServers), {
      code: 0,
      stdout: 'The disks of broker 1 could not be checked.',
    })
  },
)

t.test(
  'if a health check gets no answer from the broker, `odradek doctor` exits with code 3, and findings() returns a problem of kind "not-checked"',
  async (t) => {
    const { broker } = await start(t, { orders: {} })
    const at = broker.bootstrapServers
    intercept(t, (key) =>
      key === API_KEY.LIST_GROUPS ? Promise.reject(new PeerError('ETIMEDOUT', 'no answer')) : undefined,
    )
    const evidence = ['The groups of broker 1 could not be checked. No answer.']
    const findings = Promise.all([broker.findings(), broker.findings({ ignore: ['not-checked'] })])
    const { code, stdout } = await patientDoctor(at)
    t.equal(code, 3)
    t.match(stdout, evidence[0])
    t.notMatch(stdout, 'No findings')
    t.equal((await patientDoctor(at, '--ignore', 'not-checked')).code, 0)
    const [all, others] = await findings
    t.same(
      all.map(({ kind, evidence }) => ({ kind, evidence })),
      [{ kind: 'not-checked', evidence }],
    )
    t.same(others, [])
  },
)

t.test(
  'a health check that reaches its limit on the number of topics reports how many topics it skipped, and does not count as failed',
  async (t) => {
    const { broker } = await start(t)
    const survey = await Survey.take(await connect(t, broker.port))
    t.same(survey.firstOf(['a', 'b', 'c'], 1, 'topic'), ['a'])
    t.same([...survey.unchecked.sentences], ['2 topics could not be checked. The limit is 1 at a time.'])
    t.equal(survey.unchecked.failures.size, 0)
  },
)

t.test('a report with more than 20 findings of one kind leaves out warnings before it leaves out errors', async (t) => {
  const finding = (severity: Finding['severity'], summary: string): Finding => ({
    kind: 'records-lost',
    severity,
    summary,
    evidence: [],
    advice: '',
  })
  const warnings = Array.from({ length: 20 }, (_, i) => finding('warning', `A ${i}`))
  const { findings } = reportOf([...warnings, finding('error', 'B')], new Unchecked())
  t.equal(findings.length, 20)
  t.match(findings[0], { severity: 'error', summary: 'B' })
  t.same(findings.at(-1)!.evidence, ['Not shown: 1 more finding of this kind.'])
})

t.test('a silent broker has a wrong address only if that address takes no connection', async (t) => {
  const { broker } = await start(t)
  const client = await connect(t, broker.port)
  await client.topics([])
  const survey = { client, state: { silent: [1], unreachable: new Map([[1, 'no answer']]) } } as unknown as Survey
  t.same(await unreachableBrokers(survey), [])
  t.capture(client.system.network, 'connect', () => Promise.reject(new Error('timed out')))
  t.match(await unreachableBrokers(survey), [{ kind: 'advertised-address', nodeId: 1 }])
})

const BROKER = { id: 1, host: 'a', port: 1, rack: null, isFenced: false, registered: [] }

/**
 * Returns the description of a cluster with broker 1 and the controllers 7, 8 and 9. `fetchTimes` has the time of each
 * controller's last fetch. Controller 7 is the leader of the quorum.
 */
function withControllers(...fetchTimes: number[]): Nodes {
  const currentVoters = fetchTimes.map((atMs, at) => {
    const times = { lastFetchTimestamp: atMs, lastCaughtUpTimestamp: atMs }
    return { replicaId: 7 + at, replicaDirectoryId: '', logEndOffset: 0, ...times }
  })
  const quorum = { leaderId: 7, leaderEpoch: 1, highWatermark: 0, currentVoters, observers: [], nodes: [] }
  return { brokers: [BROKER], hasBootstrapAnswered: true, quorum, runningElsewhere: new Set() }
}

const findingsOf = (nodes: Nodes) => [...lostQuorum(nodes, downNodes(nodes)), ...nodeFindings(downNodes(nodes))]

t.test('a controller that has not fetched for 5 seconds, or has never fetched, is reported as down', async (t) => {
  t.same(findingsOf(withControllers(60_000, 59_500, 55_001)), [])
  for (const atMs of [55_000, -1]) {
    const findings = findingsOf(withControllers(60_000, 59_500, atMs))
    t.same(
      findings.map(({ kind, summary }) => [kind, summary]),
      [['controller-down', 'Controller 9 is down.']],
    )
  }
})

t.test(
  'the health checks do not assume that a controller is down just because its last fetch time is unknown',
  async (t) => {
    t.same(findingsOf(withControllers(-1, -1, -1)), [])
  },
)

t.test(
  'a lost quorum is reported if a broker knows no quorum leader, even if no controller can be queried',
  async (t) => {
    const withLeader = (leaderId: number, quorum: Error): Nodes => {
      const evidence = { metadataOffset: 0, quorum: { leaderId, voters: [7, 8, 9] }, outOfSync: [] }
      return { ...withControllers(), brokers: [{ ...BROKER, evidence }], quorum }
    }
    for (const error of [new NotOffered('The controller runs in another process.'), new ClientError('It failed.')]) {
      t.same(findingsOf(withLeader(7, error)), [])
      t.match(findingsOf(withLeader(-1, error)), [{ kind: 'no-quorum' }])
    }
  },
)

const quorumSummaries = (nodes: Nodes) => lostQuorum(nodes, downNodes(nodes)).map(({ summary }) => summary)

t.test('if DescribeQuorum times out, a lost quorum is reported only if no broker knows a running leader', async (t) => {
  const brokerOf = (id: number, leaderId: number) => ({
    ...BROKER,
    id,
    evidence: { metadataOffset: 0, quorum: { leaderId, voters: [1, 2, 3] }, outOfSync: [] },
  })
  const summaries = (...brokers: Nodes['brokers']) =>
    quorumSummaries({ ...withControllers(), brokers, quorum: new NoAnswer(0) })
  const dead = { ...BROKER, id: 3, failure: new PeerError('ECONNREFUSED', 'refused') }
  const slow = (id: number) => ({ ...BROKER, id, failure: new NoAnswer(0) })
  t.same(summaries(brokerOf(1, 3), slow(2), slow(3)), [], 'timeouts prove nothing')
  t.same(summaries(brokerOf(1, -1), brokerOf(2, 3), brokerOf(3, 3)), [])
  t.same(summaries(brokerOf(1, -1), brokerOf(2, -1), brokerOf(3, -1)), ['The cluster has no active controller.'])
  t.same(summaries(brokerOf(1, -1), brokerOf(2, 3), dead), ['The cluster has no active controller: voter 3 is down.'])
})

t.test('a lost quorum is reported if exactly half of the voters are down', async (t) => {
  t.same(quorumSummaries(withControllers(60_000, 60_000, 60_000, -1)), [])
  t.same(quorumSummaries(withControllers(60_000, 60_000, -1, -1)), [
    'The cluster has no quorum and no active controller: voters 9, 10 are down.',
  ])
})

t.test(
  'with Apache Kafka brokers, a DescribeQuorum timeout counts as a lost quorum only if a node is down',
  async (t) => {
    const allUp = { ...withControllers(), quorum: new NoAnswer(0) }
    const oneDown = { ...allUp, brokers: [BROKER, { ...BROKER, id: 2, isFenced: true }] }
    t.same(quorumSummaries(allUp), [])
    t.same(quorumSummaries(oneDown), ['The cluster has no active controller.'])
    t.same(quorumSummaries({ ...oneDown, quorum: new ClientError('It failed.') }), [], 'another error does not count')
  },
)

t.test(
  'when the health checks look for out-of-sync replicas in topic metadata, they ignore a replica that a reassignment is still adding',
  async (t) => {
    const partitions = [{ partitionIndex: 0, leaderId: 1, leaderEpoch: 0, replicaNodes: [1, 2, 3], isrNodes: [1] }]
    const topics = [{ name: 'orders', topicId: '', isInternal: false, partitions }]
    const move = { topic: 'orders', partitionIndex: 0, replicas: [1, 2, 3], addingReplicas: [3], removingReplicas: [] }
    const findings = await replicasOutOfSync(topics, [BROKER], [], async () => [move])
    t.same(
      findings.map(({ nodeId }) => nodeId),
      [2],
    )
  },
)
