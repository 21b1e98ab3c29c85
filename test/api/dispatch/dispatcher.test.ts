import t from 'tap'
import { API_KEY, type ApiKey, type ApiOf, apiByKey } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ResponseHeader, responseHeaderVersion } from '../../../protocol/header.ts'
import { Reader } from '../../../protocol/wire/reader.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { Writer } from '../../../protocol/wire/writer.ts'
import { Dispatcher } from '../../../src/api/dispatch/dispatcher.ts'
import type { Services } from '../../../src/api/services.ts'
import { AssertionFailure } from '../../../src/base/assert.ts'
import { buffersOf } from '../../../src/base/chunks.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { ANONYMOUS } from '../../../src/security/principal.ts'
import { batchOf } from '../harness.ts'

/**
 * Returns a function that sends requests to a dispatcher with broken services. Every call to one of those services
 * throws `failure`, except the note of a refused batch.
 */
function broken(failure: Error) {
  const fail = () => {
    throw failure
  }
  const room = new Proxy({}, { get: () => fail })
  const known: Record<string, unknown> = {
    logger: silentLogger,
    image: fail,
    replicas: new Proxy({}, { get: (_, name) => (name === 'refuseBatch' ? () => {} : fail) }),
    requests: undefined,
    memory: undefined,
    faults: undefined,
    quotas: undefined,
    observer: undefined,
    witness: undefined,
    journal: undefined,
    clients: undefined,
  }
  const services = new Proxy(known, { get: (_, name: string) => (name in known ? known[name] : room) })
  const api = new Dispatcher(services as unknown as Services, 'broker')
  return async <Key extends ApiKey>(key: Key, version: number, body: ApiOf<Key>['request']['Input']) => {
    const writer = new Writer()
    const definition = apiByKey(key)
    definition.request.encode(writer, version, body as never)
    const frame = Buffer.concat(writer.finish())
    const reply = await api.dispatch({
      header: { apiKey: key, apiVersion: version, correlationId: 1, clientId: 'test' },
      body: new Reader(frame),
      frame,
      bytes: frame.length,
      release() {},
      connection: { listener: 'PLAINTEXT', remote: { host: '127.0.0.1', port: 1 }, principal: ANONYMOUS },
    })
    if (reply.kind !== 'reply') return reply
    const reader = new Reader(Buffer.concat(buffersOf(reply.chunks)))
    ResponseHeader.decode(reader, responseHeaderVersion(key, version)!)
    return definition.response.decode(reader, version) as ApiOf<Key>['response']['T']
  }
}

const topicData = [{ name: 'topic', partitionData: [{ index: 3, records: batchOf(['v']) }] }]
const produce = (acks: number) => ({ acks, timeoutMs: 1000, topicData })
const fetch = {
  maxWaitMs: 0,
  minBytes: 0,
  sessionId: 7,
  topics: [
    { topic: 'topic', topicId: ZERO_UUID, partitions: [{ partition: 3, fetchOffset: 0, partitionMaxBytes: 1 }] },
  ],
  forgottenTopicsData: [],
}

t.test('an unexpected error in a request handler is returned to the client as UNKNOWN_SERVER_ERROR', async (t) => {
  const send = broken(new TypeError('not a thing'))
  const errorCode = ErrorCode.UNKNOWN_SERVER_ERROR
  t.match(await send(API_KEY.METADATA, 9, { topics: [{ name: 'topic' }] }), {
    brokers: [],
    topics: [{ name: 'topic', errorCode }],
  })
  t.match(await send(API_KEY.PRODUCE, 9, produce(-1)), {
    responses: [{ name: 'topic', partitionResponses: [{ index: 3, errorCode, baseOffset: -1, logStartOffset: -1 }] }],
  })
  for (const version of [4, 12]) {
    t.match(await send(API_KEY.FETCH, version, fetch), {
      errorCode: version < 7 ? 0 : errorCode,
      sessionId: version < 7 ? 0 : 7,
      responses: [{ topic: 'topic', partitions: [{ partitionIndex: 3, errorCode, records: Buffer.alloc(0) }] }],
    })
  }
  t.match(
    await send(API_KEY.FETCH, 13, fetch),
    { errorCode, sessionId: 7, responses: [] },
    'with topic ids: only at the top',
  )
  const { memberId, ...join } = (await send(API_KEY.JOIN_GROUP, 7, {
    groupId: 'g',
    sessionTimeoutMs: 6000,
    rebalanceTimeoutMs: 6000,
    memberId: 'm',
    protocolType: 'consumer',
    protocols: [],
  })) as ApiOf<typeof API_KEY.JOIN_GROUP>['response']['T']
  t.match(join, { errorCode, generationId: -1, protocolName: null, leader: '' })
  t.equal(memberId, '')
  const topics = [{ name: 'topic', partitionIndexes: [3] }]
  t.match(await send(API_KEY.OFFSET_FETCH, 1, { groupId: 'g', topics }), {
    topics: [{ name: 'topic', partitions: [{ partitionIndex: 3, committedOffset: -1, errorCode }] }],
  })
  t.match(await send(API_KEY.OFFSET_FETCH, 7, { groupId: 'g', topics }), { topics: [], errorCode })
})

t.test('an unexpected error with acks=0 closes the connection, as there is no response', async (t) => {
  t.match(await broken(new TypeError('not a thing'))(API_KEY.PRODUCE, 9, produce(0)), { kind: 'close' })
})

t.test(
  'if an assertion fails in a request handler, the dispatcher rethrows the failure instead of sending an error response',
  async (t) => {
    const send = broken(new AssertionFailure('impossible'))
    await t.rejects(Promise.resolve(send(API_KEY.METADATA, 9, { topics: null })), AssertionFailure)
  },
)
