import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { observationValues } from '../../../protocol/observation-requests.ts'
import { IN_PROCESS } from '../../../src/api/handler.ts'
import { ClientHistories } from '../../../src/api/observer/clients.ts'
import { GroupHistories } from '../../../src/api/observer/groups.ts'
import { hasTopic, subjectOf } from '../../../src/api/witness/failure.ts'
import { firstError } from '../../../src/api/witness/first-error.ts'
import type { IncomingRequest } from '../../../src/base/request.ts'
import type { Clock } from '../../../src/base/time.ts'
import { Link } from '../../../src/clients/link.ts'
import { rebalanceEvent } from '../../../src/coordinator/group/group-event.ts'

const CLOCK = { wallMs: () => 0 } as Clock
const ALL = { group: () => true, topic: () => true, transactionalId: () => true }

const requestOf = (clientId: string) =>
  ({
    header: { apiKey: API_KEY.PRODUCE, apiVersion: 9, correlationId: 0, clientId },
    frame: Buffer.alloc(10),
    connection: { ...IN_PROCESS },
  }) as IncomingRequest

t.test('a client has one history for all loopback addresses', async (t) => {
  const clients = new ClientHistories(CLOCK)
  const from = (host: string) => clients.of(new Link({ ...IN_PROCESS, remote: { host, port: 1 } }, 0, 'app'))
  t.equal(from('127.0.0.1'), from('::1'))
  t.not(from('127.0.0.1'), from('10.0.0.2'))
})

t.test(
  'a broker remembers its connected clients and the last 1,000 disconnected clients, with up to 20 failed requests for each client',
  async (t) => {
    const clients = new ClientHistories(CLOCK)
    const connected = requestOf('x'.repeat(30_000))
    for (let i = 0; i < 50; i++)
      clients
        .of(new Link(connected.connection, 0, connected.header.clientId))
        .count(connected, { error: 'NOT_ENOUGH_REPLICAS', topic: 'orders' }, i)
    for (let i = 0; i < 3000; i++) clients.of(new Link({ ...IN_PROCESS }, i, `client-${i}`))
    const all = [...clients.all([connected.connection])]
    t.equal(all.length, 1001)
    const [history, connections] = all.at(-1)!
    t.match(history.summary(connections, ALL), { clientId: /^x{297}\.\.\.$/, connections: 1, requests: 50, errors: 50 })
    t.equal(history.requests(ALL).failures.length, 20)
    const last = { atMs: 49, api: 'Produce', version: 9, error: 'NOT_ENOUGH_REPLICAS', topic: 'orders', message: null }
    t.same(history.requests(ALL).failures.at(-1), last)
    const withoutTopics = history.requests({ ...ALL, topic: () => false })
    t.same(withoutTopics.failures.at(-1), { ...last, topic: null }, 'a topic that the ACLs hide is not named')
  },
)

t.test('a broker remembers the history of up to 2,000 groups, with up to 40 events each', async (t) => {
  const groups = new GroupHistories()
  for (let i = 0; i < 3000; i++) groups.addEvent({ groupId: `g${Math.min(i, 2500)}`, event: 'join', reason: `${i}` }, i)
  t.equal(groups.evidence(ALL, new Map(), 3000).length, 2000)
  t.equal(groups.events('g2500').length, 40)
  t.same(
    groups.evidence({ ...ALL, group: (id) => id === 'g2500' }, new Map(), 3000).map(({ groupId }) => groupId),
    ['g2500'],
  )
})

t.test('a rebalance is a dropout only if a member was late, whatever reason a client gives', async (t) => {
  const groups = new GroupHistories()
  groups.addEvent(rebalanceEvent('g', 'member a joined (it sent no heartbeat for a while)'), 1)
  groups.addEvent(rebalanceEvent('g', { late: 'member b is late' }), 2)
  t.same(groups.evidence(ALL, new Map(), 3)[0]!.dropouts, [{ atMs: 2, reason: 'member b is late' }])
})

t.test(
  "long diagnostic JSON, which the broker returns as DescribeConfigs values, is split to fit the protocol's limit of 32,767 bytes per string",
  async (t) => {
    const answer = ['😀ü'.repeat(20_000)]
    const values = observationValues(answer)
    t.ok(values.every((value) => Buffer.byteLength(value) <= 32_767))
    t.same(JSON.parse(values.map((value) => Buffer.from(value).toString()).join('')), answer)
  },
)

t.test(
  "the broker's request observer extracts the partition error code, topic and transactional id of a failed AddPartitionsToTxn request",
  async (t) => {
    const code = ErrorCode.PRODUCER_FENCED
    const resultsByPartition = [{ partitionIndex: 0, partitionErrorCode: code }]
    const response = { errorCode: 0, resultsByTopicV3AndBelow: [{ name: 'orders', resultsByPartition }] }
    t.equal(firstError(API_KEY.ADD_PARTITIONS_TO_TXN, response), code)
    const subject = subjectOf({ v3AndBelowTransactionalId: 'shop' }, response, code, () => undefined)
    t.match(subject, { topic: 'orders', transactionalId: 'shop' })
    t.ok(hasTopic(response, 'orders', () => undefined))
  },
)

t.test(
  "if a ShareFetch response reports a failed acknowledgement, the broker's request observer extracts the error code, error message and topic",
  async (t) => {
    const code = ErrorCode.INVALID_RECORD_STATE
    const partitions = [
      { errorCode: 0, errorMessage: null, acknowledgeErrorCode: code, acknowledgeErrorMessage: 'late' },
    ]
    const response = { errorCode: 0, responses: [{ topicId: 'id', partitions }] }
    t.equal(firstError(API_KEY.SHARE_FETCH, response), code)
    t.match(
      subjectOf({}, response, code, () => 'orders'),
      { topic: 'orders', message: 'late' },
    )
  },
)

t.test('firstError() returns OPERATION_NOT_ATTEMPTED only if a response contains no other error', async (t) => {
  const { OPERATION_NOT_ATTEMPTED, TOPIC_AUTHORIZATION_FAILED } = ErrorCode
  const errorOf = (...codes: number[]) =>
    firstError(API_KEY.ADD_PARTITIONS_TO_TXN, {
      errorCode: 0,
      resultsByTopicV3AndBelow: codes.map((partitionErrorCode) => ({ resultsByPartition: [{ partitionErrorCode }] })),
    })
  t.equal(errorOf(OPERATION_NOT_ATTEMPTED, TOPIC_AUTHORIZATION_FAILED), TOPIC_AUTHORIZATION_FAILED)
  t.equal(errorOf(OPERATION_NOT_ATTEMPTED, 0), OPERATION_NOT_ATTEMPTED)
})
