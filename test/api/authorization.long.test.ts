import { inspect } from 'node:util'
import t, { type Test } from 'tap'
import { API_KEY, apiByKey } from '../../protocol/api/index.ts'
import { isDenialError } from '../../protocol/denial.ts'
import { ErrorCode, errorName } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { Dispatcher } from '../../src/api/dispatch/dispatcher.ts'
import type { Services } from '../../src/api/services.ts'
import { errorIn } from '../../src/api/witness/first-error.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { ACL_CODES } from '../../src/metadata/acls.ts'
import { setUp } from '../../src/node/config/options.ts'
import {
  aclOf,
  EVERY_ACL,
  type Grant,
  GuardedNode,
  onCluster,
  onGroup,
  onTopic,
  onTransactionalId,
  refusalsIn,
  STANDARD_AUTHORIZER,
} from './authorization.ts'
import { CASES, type Case } from './authorization-cases.ts'
import { batchOf } from './harness.ts'
import { TestProducer } from './test-producer.ts'

const { NONE, TOPIC_AUTHORIZATION_FAILED: TOPIC, GROUP_AUTHORIZATION_FAILED: GROUP } = ErrorCode

const nameOf = ({ key, version, on = 'broker', what = '' }: Case) =>
  `${apiByKey(key).name} v${version} on the ${on}'s listener ${what}`

/** Returns every combination that takes one grant from each list. */
function oneOfEach([first, ...rest]: readonly (readonly Grant[])[]): Grant[][] {
  if (first === undefined) return []
  if (rest.length === 0) return first.map((grant) => [grant])
  return first.flatMap((grant) => oneOfEach(rest).map((others) => [grant, ...others]))
}

t.test('every API refuses clients that lack the needed permissions, and serves clients that have them', async (t) => {
  const node = await GuardedNode.start(t)
  for (const name of ['t', 'goes-broker', 'goes-controller', '__consumer_offsets']) await node.createTopic(name)
  for (const one of CASES) {
    const { key, version, body, on = 'broker', refusal, grants = [] } = one
    const ask = async () => refusalsIn(await node.ask(key, version, body as never, on))
    await node.allowNothing()
    const refused = await node.ask(key, version, body as never, on)
    t.same(refusalsIn(refused), refusal === undefined ? [] : [refusal], nameOf(one))
    // An error message must not be the empty string, which the Java client would show in place of its default text.
    // FindCoordinator is exempt, since Apache Kafka sends an empty string there too.
    if (key !== API_KEY.FIND_COORDINATOR)
      t.notMatch(inspect(refused, { depth: null }), /errorCode: [1-9]\d*,\s+errorMessage: ''/, nameOf(one))
    // Each entry of `grants` is a set of permissions that is enough to allow the request. Take one permission away from
    // every set, and check that the request is then refused.
    for (const needed of oneOfEach(grants)) {
      await node.allowNothing()
      await node.allowAllBut(...needed)
      t.not((await ask()).length, 0, `${nameOf(one)} without ${needed.join(' and ')}`)
    }
    // Test the allowed requests after the denied ones, because an allowed request may change the cluster.
    for (const enough of grants) {
      await node.allowNothing()
      await node.allow(...enough)
      t.same(await ask(), [], `${nameOf(one)} with ${enough.join(' and ')}`)
    }
  }
})

t.test('every API serves a client that gets the rights which its denials name, one after another', async (t) => {
  const node = await GuardedNode.start(t)
  for (const name of ['t', 'goes-broker', '__consumer_offsets']) await node.createTopic(name)
  const { observer } = node.broker.components!.broker!
  for (const one of CASES.filter(({ on = 'broker', refusal }) => on === 'broker' && refusal !== undefined)) {
    await node.allowNothing()
    const given: Grant[] = []
    const ask = async () => errorName(errorIn(await node.ask(one.key, one.version, one.body as never)))
    for (observer.clear(); isDenialError(await ask());) {
      const denial = observer.refusals().at(-1)?.denial
      if (!denial || denial.isUnconfirmed) throw new Error(`${nameOf(one)}: ${inspect(denial)} after ${given}`)
      given.push([denial.operation, denial.resourceType, denial.name] as Grant)
      await node.allow(given.at(-1)!)
    }
    const needed = one.grants!.flat().map(String)
    t.same(
      given.filter((grant) => !needed.includes(String(grant))),
      [],
      nameOf(one),
    )
  }
})

t.test('every served API has a test case in authorization-cases.ts', async (t) => {
  for (const kind of ['broker', 'controller'] as const) {
    const { served } = new Dispatcher({ logger: silentLogger } as unknown as Services, kind)
    const missing = served.filter(
      ({ apiKey }) => !CASES.some(({ key, on = 'broker' }) => key === apiKey && on === kind),
    )
    t.same(
      missing.map(({ apiKey }) => apiKey),
      [],
      kind,
    )
  }
})

/** Returns a node with the topics `seen` and `hidden`, of which clients may describe only the first. */
async function seenAndHidden(t: Test, ...grants: readonly Grant[]) {
  const node = await GuardedNode.start(t)
  const ids = { seen: await node.createTopic('seen'), hidden: await node.createTopic('hidden') }
  await node.createTopic('__consumer_offsets')
  await node.allow(onTopic('DESCRIBE', 'seen'), onTopic('ALTER', 'seen'), ...grants)
  return { node, ids }
}

const bits = (...operations: (keyof typeof ACL_CODES.OPERATION)[]): number =>
  operations.reduce((sum, operation) => sum + 2 ** ACL_CODES.OPERATION[operation], 0)

t.test(
  'Metadata returns the topics that a client may describe, and the operations that the client may perform on them (KIP-430)',
  async (t) => {
    const { node, ids } = await seenAndHidden(t)
    const all = await node.ask(API_KEY.METADATA, 10, {
      topics: null,
      includeTopicAuthorizedOperations: true,
      includeClusterAuthorizedOperations: true,
    })
    t.match(all.topics, [{ name: 'seen', topicAuthorizedOperations: bits('DESCRIBE', 'ALTER') }])
    t.equal(all.topics.length, 1)
    t.equal(all.clusterAuthorizedOperations, 0, 'empty without DESCRIBE on the cluster')
    const named = await node.ask(API_KEY.METADATA, 12, { topics: [{ name: 'hidden' }, { name: 'missing' }] })
    for (const topic of named.topics) t.match(topic, { errorCode: TOPIC, topicId: ZERO_UUID, partitions: [] })
    const byId = await node.ask(API_KEY.METADATA, 12, { topics: [{ name: null, topicId: ids.hidden }] })
    t.match(byId.topics, [{ errorCode: TOPIC, name: null, topicId: ids.hidden, partitions: [] }])
    await node.allow(onCluster('DESCRIBE'), onCluster('ALTER_CONFIGS'))
    const { clusterAuthorizedOperations } = await node.ask(API_KEY.DESCRIBE_CLUSTER, 1, {
      includeClusterAuthorizedOperations: true,
    })
    t.equal(clusterAuthorizedOperations, bits('DESCRIBE', 'ALTER_CONFIGS', 'DESCRIBE_CONFIGS'))
  },
)

t.test(
  'DescribeTransactions and ListTransactions reveal only the transactions and topics that a client may describe',
  async (t) => {
    const { node } = await seenAndHidden(t)
    const ids = ['mine', 'other']
    await node.allow(onTopic('WRITE', 'seen'), onTopic('WRITE', 'hidden'))
    await node.allow(...ids.map((id) => onTransactionalId('WRITE', id)))
    for (const id of ids) {
      const producer = await TestProducer.start({ send: (...request) => node.ask(...request) }, id)
      for (const topic of ['seen', 'hidden']) await producer.add(topic)
    }
    await node.allowNothing()
    await node.allow(onTransactionalId('DESCRIBE', 'mine'), onTopic('DESCRIBE', 'seen'))
    const described = await node.ask(API_KEY.DESCRIBE_TRANSACTIONS, 0, { transactionalIds: ids })
    t.match(described.transactionStates, [
      { transactionalId: 'mine', errorCode: NONE, transactionState: 'Ongoing' },
      { transactionalId: 'other', errorCode: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, transactionState: '' },
    ])
    t.strictSame(described.transactionStates[0]!.topics, [{ topic: 'seen', partitions: [0] }])
    const listed = await node.ask(API_KEY.LIST_TRANSACTIONS, 0, { stateFilters: [], producerIdFilters: [] })
    t.match(listed.transactionStates, [{ transactionalId: 'mine' }])
    t.equal(listed.transactionStates.length, 1)
  },
)

t.test(
  'a topic that a client may not describe is omitted by DescribeTopicPartitions, or refused if requested by name',
  async (t) => {
    const { node } = await seenAndHidden(t)
    const all = await node.ask(API_KEY.DESCRIBE_TOPIC_PARTITIONS, 0, { topics: [] })
    t.match(all.topics, [{ name: 'seen', errorCode: NONE, topicAuthorizedOperations: bits('DESCRIBE', 'ALTER') }])
    t.equal(all.topics.length, 1)
    const { topics } = await node.ask(API_KEY.DESCRIBE_TOPIC_PARTITIONS, 0, {
      topics: [{ name: 'hidden' }, { name: 'seen' }],
    })
    t.match(topics, [
      { name: 'seen', errorCode: NONE },
      { name: 'hidden', errorCode: TOPIC, topicId: ZERO_UUID, partitions: [] },
    ])
    const cursor = { topicName: 'seen', partitionIndex: 0 }
    const named = [{ name: 'hidden' }, { name: 'seen' }]
    const rest = await node.ask(API_KEY.DESCRIBE_TOPIC_PARTITIONS, 0, { topics: named, cursor })
    t.same(
      rest.topics.map(({ name }) => name),
      ['seen'],
      'topics before the cursor are not repeated',
    )
  },
)

t.test(
  'OffsetCommit and OffsetFetch handle offsets only for the topics that the client is authorized for',
  async (t) => {
    const { node, ids } = await seenAndHidden(
      t,
      onGroup('READ', 'g'),
      onTopic('READ', 'seen'),
      onTopic('READ', 'hidden'),
    )
    const offset = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }]
    const both = [
      { name: 'seen', partitions: offset },
      { name: 'hidden', partitions: offset },
    ]
    t.same(refusalsIn(await node.ask(API_KEY.OFFSET_COMMIT, 8, { groupId: 'g', topics: both })), [])
    await node.allowNothing()
    await node.allow(onGroup('READ', 'g'), onTopic('READ', 'seen'))
    const { topics: committed } = await node.ask(API_KEY.OFFSET_COMMIT, 8, { groupId: 'g', topics: both })
    t.match(committed, [
      { name: 'seen', partitions: [{ errorCode: NONE }] },
      { name: 'hidden', partitions: [{ errorCode: TOPIC }] },
    ])
    const byId = [ids.hidden, ids.seen].map((topicId) => ({ topicId, partitions: offset }))
    const { topics: committedById } = await node.ask(API_KEY.OFFSET_COMMIT, 10, { groupId: 'g', topics: byId })
    t.match(committedById, [
      { topicId: ids.seen, partitions: [{ errorCode: NONE }] },
      { topicId: ids.hidden, partitions: [{ errorCode: TOPIC }] },
    ])
    for (const version of [2, 7]) {
      const { topics } = await node.ask(API_KEY.OFFSET_FETCH, version, { groupId: 'g', topics: null })
      t.same(
        topics.map(({ name }) => name),
        ['seen'],
        `v${version}: null requests all topics`,
      )
    }
    const wanted = [
      { name: 'hidden', partitionIndexes: [0] },
      { name: 'seen', partitionIndexes: [0] },
    ]
    const { topics } = await node.ask(API_KEY.OFFSET_FETCH, 7, { groupId: 'g', topics: wanted })
    t.match(topics, [
      { name: 'seen', partitions: [{ committedOffset: 1, errorCode: NONE }] },
      { name: 'hidden', partitions: [{ committedOffset: -1, errorCode: TOPIC }] },
    ])
    const groups = [
      { groupId: 'other', topics: null },
      { groupId: 'g', topics: null },
      { groupId: 'g', topics: [ids.hidden, ids.seen].map((topicId) => ({ topicId, partitionIndexes: [0] })) },
    ]
    const several = await node.ask(API_KEY.OFFSET_FETCH, 10, { groups })
    t.match(several.groups, [
      { groupId: 'g', topics: [{ topicId: ids.seen, partitions: [{ committedOffset: 1 }] }] },
      {
        groupId: 'g',
        topics: [
          { topicId: ids.seen, partitions: [{ committedOffset: 1, errorCode: NONE }] },
          { topicId: ids.hidden, partitions: [{ committedOffset: -1, errorCode: TOPIC }] },
        ],
      },
      { groupId: 'other', topics: [], errorCode: GROUP },
    ])
    t.equal(several.groups[0]!.topics.length, 1)
  },
)

t.test(
  'ListGroups returns the groups that a client may describe, or all groups if it has DESCRIBE on the cluster',
  async (t) => {
    const { node } = await seenAndHidden(t, onGroup('READ', 'g'), onGroup('READ', 'h'), onTopic('READ', 'seen'))
    const topics = [{ name: 'seen', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }]
    for (const groupId of ['g', 'h'])
      t.same(refusalsIn(await node.ask(API_KEY.OFFSET_COMMIT, 8, { groupId, topics })), [])
    const listed = async () => (await node.ask(API_KEY.LIST_GROUPS, 4, {})).groups.map(({ groupId }) => groupId).sort()
    t.same(await listed(), ['g', 'h'])
    await node.allowNothing()
    t.same(await listed(), [])
    await node.allow(onGroup('DESCRIBE', 'h'))
    t.same(await listed(), ['h'])
    const { groups } = await node.ask(API_KEY.DESCRIBE_GROUPS, 5, {
      groups: ['g', 'h'],
      includeAuthorizedOperations: true,
    })
    t.match(groups, [
      { groupId: 'h', authorizedOperations: bits('DESCRIBE') },
      { groupId: 'g', errorCode: GROUP },
    ])
    await node.allow(onCluster('DESCRIBE'))
    t.same(await listed(), ['g', 'h'])
  },
)

t.test('CreateTopics returns the configs only to clients with DESCRIBE_CONFIGS', async (t) => {
  const node = await GuardedNode.start(t)
  await node.allow(onCluster('CREATE'))
  const create = async (name: string) =>
    (
      await node.ask(API_KEY.CREATE_TOPICS, 7, {
        topics: [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
      })
    ).topics[0]!
  t.match(await create('a'), {
    errorCode: NONE,
    topicConfigErrorCode: TOPIC,
    numPartitions: -1,
    replicationFactor: -1,
    configs: [],
  })
  await node.allow(onTopic('DESCRIBE_CONFIGS', 'b'))
  const shown = await create('b')
  t.match(shown, { errorCode: NONE, topicConfigErrorCode: NONE, numPartitions: 1, replicationFactor: 1 })
  t.not(shown.configs?.length, 0)
})

t.test('DeleteTopics does not reveal to clients without permission whether a topic exists', async (t) => {
  const { node, ids } = await seenAndHidden(t)
  const topics = [
    { name: 'seen', topicId: ZERO_UUID },
    { name: 'hidden', topicId: ZERO_UUID },
    { name: 'missing', topicId: ZERO_UUID },
  ]
  const byName = await node.ask(API_KEY.DELETE_TOPICS, 6, { topics, timeoutMs: 1000 })
  t.same(
    byName.responses.map(({ errorCode }) => errorCode),
    [TOPIC, TOPIC, TOPIC],
  )
  const byId = await node.ask(API_KEY.DELETE_TOPICS, 6, {
    topics: [ids.seen, ids.hidden].map((topicId) => ({ name: null, topicId })),
    timeoutMs: 1000,
  })
  const outcomes = new Map(byId.responses.map(({ topicId, name, errorCode }) => [topicId, [name, errorCode]]))
  t.same(outcomes.get(ids.seen), ['seen', TOPIC])
  t.same(outcomes.get(ids.hidden), [null, TOPIC])
})

t.test('Produce and Fetch serve the permitted topics of a request, and refuse the others', async (t) => {
  const { node, ids } = await seenAndHidden(t, onTopic('READ', 'seen'), onTopic('WRITE', 'seen'))
  const partitionData = () => [{ index: 0, records: batchOf(['v']) }]
  const produced = await node.ask(API_KEY.PRODUCE, 13, {
    acks: -1,
    timeoutMs: 1000,
    topicData: [ids.hidden, ids.seen].map((topicId) => ({ topicId, partitionData: partitionData() })),
  })
  const codes = new Map(produced.responses.map(({ topicId, partitionResponses: [one] }) => [topicId, one!.errorCode]))
  t.same([codes.get(ids.hidden), codes.get(ids.seen)], [TOPIC, NONE])
  const fetched = await node.ask(API_KEY.FETCH, 17, {
    maxWaitMs: 0,
    minBytes: 0,
    topics: [ids.hidden, ids.seen].map((topicId) => ({
      topicId,
      partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }],
    })),
    forgottenTopicsData: [],
  })
  t.match(fetched.responses, [
    { topicId: ids.seen, partitions: [{ errorCode: NONE, highWatermark: 1 }] },
    { topicId: ids.hidden, partitions: [{ errorCode: TOPIC, highWatermark: -1, records: Buffer.alloc(0) }] },
  ])
})

t.test('ACLs can be created, described and deleted, and the controller listener serves ACL requests too', async (t) => {
  const node = await GuardedNode.start(t, { 'super.users': 'User:ANONYMOUS' })
  const creations = [aclOf(onTopic('READ', 't'), 'User:a'), aclOf(onTopic('WRITE', 't'), 'User:b', '10.0.0.1')]
  const { results } = await node.ask(API_KEY.CREATE_ACLS, 3, {
    creations: [...creations, aclOf(onTopic('READ', ''), 'User:a')],
  })
  t.same(
    results.map(({ errorCode }) => errorCode),
    [NONE, NONE, ErrorCode.INVALID_REQUEST],
  )
  for (const on of ['broker', 'controller'] as const) {
    const { errorCode, resources } = await node.ask(API_KEY.DESCRIBE_ACLS, 3, EVERY_ACL, on)
    t.equal(errorCode, NONE)
    t.match(resources, [{ resourceType: 2, resourceName: 't', patternType: 3 }])
    const acls = resources.flatMap((resource) => resource.acls).map(({ principal, host }) => `${principal} ${host}`)
    t.same(acls.sort(), ['User:a *', 'User:b 10.0.0.1'])
  }
  const unknown = await node.ask(API_KEY.DESCRIBE_ACLS, 3, { ...EVERY_ACL, operation: 0 })
  t.match(unknown, { errorCode: ErrorCode.INVALID_REQUEST, resources: [] })
  const { filterResults } = await node.ask(API_KEY.DELETE_ACLS, 3, {
    filters: [{ ...EVERY_ACL, principalFilter: 'User:a' }],
  })
  t.match(filterResults, [{ errorCode: NONE, matchingAcls: [{ principal: 'User:a', resourceName: 't' }] }])
  const { resources } = await node.ask(API_KEY.DESCRIBE_ACLS, 3, { ...EVERY_ACL, resourceNameFilter: 't' })
  t.match(resources, [{ acls: [{ principal: 'User:b' }] }])
})

t.test(
  'the broker refuses to start with an unsupported authorizer, an unsupported principal builder or an invalid super user',
  async (t) => {
    const start = (config: Readonly<Record<string, string>>) => () => setUp({ flags: config, dataDir: '/nowhere' })
    t.throws(start({ 'authorizer.class.name': 'com.example.Authorizer' }), {
      message: /authorizer\.class\.name.*only supported authorizer/,
    })
    t.throws(start({ 'super.users': 'User:a;bob' }), { message: /super\.users.*bob is not a principal/ })
    t.throws(start({ 'principal.builder.class': 'com.example.Names' }), { message: /principal\.builder\.class/ })
    const usual = 'org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder'
    t.doesNotThrow(start({ 'principal.builder.class': usual }))
    t.doesNotThrow(start({ 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': ' User:a; User:CN=b,O=c ;' }))
  },
)

t.test('a Fetch of the empty topic name needs a permission like any other', async (t) => {
  const node = await GuardedNode.start(t)
  const topics = [{ topic: '', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }] }]
  const answer = await node.ask(API_KEY.FETCH, 12, { maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] })
  t.same(refusalsIn(answer), [TOPIC])
})
