import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { GuardedNode, onGroup, onTopic } from './authorization.ts'
import { compareTranscripts } from './consumer-group-player.ts'
import { type RequestOf, TestBroker } from './harness.ts'
import { joinOf, STREAMS_COMMANDS } from './streams-commands.ts'

/** A member that repeats a heartbeat with its previous epoch has missed a response, and gets its assignment again. */
const withRepeatedAssignment = (transcript: string) =>
  transcript.replace(
    /smaller member epoch.*\n> streams a 2 active=0:0,1\n.*? status=\[\] /,
    '$&activeTasks=[{subtopologyId=0 partitions=[0 1]}] standbyTasks=[] warmupTasks=[] ',
  )

t.test('the responses and stored records of streams groups match those recorded from Apache Kafka', (t) =>
  compareTranscripts(
    t,
    'streams-group-transcripts',
    STREAMS_COMMANDS,
    {
      'group.streams.assignment.interval.ms': 0,
      'group.streams.initial.rebalance.delay.ms': 0,
      'group.streams.heartbeat.interval.ms': 5000,
      'group.streams.max.size': 3,
      'group.consumer.heartbeat.interval.ms': 5000,
    },
    withRepeatedAssignment,
  ),
)

type Heartbeat = RequestOf<typeof API_KEY.STREAMS_GROUP_HEARTBEAT>

async function join(broker: TestBroker, topology: string, fields: Partial<Heartbeat> = {}) {
  await broker.send(API_KEY.FIND_COORDINATOR, 3, { key: 'g' })
  return broker.send(API_KEY.STREAMS_GROUP_HEARTBEAT, 1, { groupId: 'g', ...joinOf('a', topology), ...fields })
}

t.test('if the streams protocol is disabled, the error says how to enable it', async (t) => {
  const broker = await TestBroker.start(t, { logLevel: 'error' })
  const setLevel = (maxVersionLevel: number, upgradeType: number) =>
    broker.send(API_KEY.UPDATE_FEATURES, 2, {
      featureUpdates: [{ feature: 'streams.version', maxVersionLevel, upgradeType }],
    })
  await setLevel(0, 2)
  t.match(await join(broker, '0:orders'), {
    errorCode: ErrorCode.UNSUPPORTED_VERSION,
    errorMessage: /features set streams.version=1/,
  })
  const request = { groupIds: ['g'], includeAuthorizedOperations: false }
  t.match(await broker.send(API_KEY.STREAMS_GROUP_DESCRIBE, 1, request), {
    groups: [{ errorCode: ErrorCode.UNSUPPORTED_VERSION }],
  })
  await setLevel(1, 1)
  t.equal((await join(broker, '0:orders')).errorCode, ErrorCode.NONE)
})

t.test(
  'the internal topics of a streams topology are created with their configs, and a failed creation is reported in the heartbeat status',
  async (t) => {
    const broker = await TestBroker.start(t, { topics: ['orders'], logLevel: 'error' })
    const topology = '0:orders,>by-key,@counts;1:<by-key*2/3'
    const detail = async () => (await join(broker, topology)).status![0]!.statusDetail
    while (!(await detail()).includes('Creation failed'));
    t.match(await detail(), /^Internal topics are missing: by-key; Creation failed: by-key \(.*replication.*\)\.$/i)
    const resources = [{ resourceType: 2, resourceName: 'counts', configurationKeys: ['cleanup.policy'] }]
    const { results } = await broker.send(API_KEY.DESCRIBE_CONFIGS, 4, { resources, includeSynonyms: false })
    t.match(results[0]!.configs, [{ value: 'compact' }])
  },
)

t.test(
  'if two Streams groups both fail to create their internal topics, each group keeps getting "Creation failed" in every heartbeat response',
  async (t) => {
    const config = { 'group.streams.heartbeat.interval.ms': 1, 'group.streams.min.heartbeat.interval.ms': 1 }
    const broker = await TestBroker.start(t, { topics: ['orders'], logLevel: 'error', config })
    const hasReason = async (groupId: string) => {
      const { status } = await join(broker, `0:orders,@${groupId}-log/3`, { groupId })
      return status?.[0]?.statusDetail.includes('Creation failed')
    }
    while (!(await hasReason('g')) || !(await hasReason('h')));
    const seen = []
    for (let i = 0; i < 20; i++) seen.push(await hasReason('g'), await hasReason('h'))
    t.ok(seen.every(Boolean))
  },
)

t.test('an invalid or oversized topology is refused, and the group keeps working', async (t) => {
  const broker = await TestBroker.start(t, { topics: ['orders'] })
  const { topology: valid } = joinOf('a', '0:orders!')
  const copartitionGroups = [{ sourceTopics: [1], sourceTopicRegex: [], repartitionSourceTopics: [] }]
  const numbered = (count: number) => Array.from({ length: count }, (_, i) => i)
  await join(broker, '0:orders!')
  for (const [text, fields, errorMessage] of [
    ['0:orders;0:orders', {}, /Subtopology 0 is defined twice/],
    ['0:orders,>x;1:<x*-1', {}, /cannot have -1 partitions/],
    ['', { topology: { ...valid, epoch: -1 } }, /must be non-negative/],
    ['', { topology: { epoch: 0, subtopologies: [{ ...valid.subtopologies[0]!, copartitionGroups }] } }, /lacks/],
    [`${numbered(1001).join(':orders;')}:orders`, {}, /more than 1000 subtopologies/],
    [`0:${numbered(20_001)}`, {}, /more than 20000 times/],
  ] as const) {
    const response = await join(broker, text, { memberId: 'b', ...(fields as Partial<Heartbeat>) })
    t.match(response, { errorCode: ErrorCode.STREAMS_INVALID_TOPOLOGY, errorMessage })
  }
  t.match(await join(broker, '0:orders!'), { memberEpoch: 2, activeTasks: [{ partitions: [0] }] })
  const { status } = await join(broker, '0:orders,>x;1:<x*2147483647', { groupId: 'huge' })
  t.match(status, [{ statusCode: 2, statusDetail: /2147483648 tasks, and the limit is 100000/ }])
})

t.test(
  'a TestBroker assigns tasks without an initial delay, and tells Java members to send a heartbeat every 200 ms',
  async (t) => {
    const broker = await TestBroker.start(t, { topics: ['orders'] })
    await broker.send(API_KEY.API_VERSIONS, 3, { clientSoftwareName: 'apache-kafka-java', clientSoftwareVersion: '1' })
    t.match(await join(broker, '0:orders'), { heartbeatIntervalMs: 200, activeTasks: [{ partitions: [0] }] })
    t.match(await join(broker, '0:orders', { memberId: 'b' }), { memberEpoch: 3 })
  },
)

t.test(
  'creating internal topics needs the CREATE permission, and describing a group needs DESCRIBE on all its topics',
  async (t) => {
    const node = await GuardedNode.start(t, {
      'group.streams.initial.rebalance.delay.ms': '0',
      'group.streams.assignment.interval.ms': '0',
    })
    for (const name of ['orders', '__consumer_offsets']) await node.createTopic(name)
    const heartbeat = () =>
      node.ask(API_KEY.STREAMS_GROUP_HEARTBEAT, 1, { groupId: 'g', ...joinOf('a', '0:orders,@counts') })
    const describe = async () =>
      (await node.ask(API_KEY.STREAMS_GROUP_DESCRIBE, 1, { groupIds: ['g'], includeAuthorizedOperations: false }))
        .groups[0]
    await node.allowNothing()
    await node.allow(onGroup('READ', 'g'), onTopic('DESCRIBE', 'orders'), onTopic('DESCRIBE', 'counts'))
    while ((await heartbeat()).errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    t.match((await heartbeat()).status, [
      { statusDetail: /missing: counts; Unauthorized to CREATE on topics counts\.$/ },
    ])
    await node.allow(onTopic('CREATE', 'counts'))
    while (!(await heartbeat()).activeTasks?.length);
    t.match(await describe(), { groupState: 'Stable' })
    await node.allowNothing()
    await node.allow(onGroup('READ', 'g'), onTopic('DESCRIBE', 'orders'))
    t.match(await describe(), {
      errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
      topology: null,
      members: { length: 0 },
    })
  },
)
