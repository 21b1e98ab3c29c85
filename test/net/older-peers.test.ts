import t from 'tap'
import { API_KEY, type ApiKey, type ApiOf, apiByKey } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import type { AnyMessage } from '../../protocol/schema/message.ts'
import { Reader } from '../../protocol/wire/reader.ts'
import { Writer } from '../../protocol/wire/writer.ts'
import { requestFor } from '../../src/net/older-peers.ts'

const ID = 'AQEBAQEBAQEBAQEBAQEBAQ'

/** Returns what a peer with this version reads. */
function received<Key extends ApiKey>(key: Key, version: number, body: ApiOf<Key>['request']['Input']): unknown {
  const request: AnyMessage = apiByKey(key).request
  const writer = new Writer()
  request.encode(writer, version, requestFor({ versions: new Map(), versionFor: () => version }, key, body as never))
  return request.decode(new Reader(writer.finishContiguous()), version)
}

t.test('a heartbeat has the directories that the version of the controller knows', async (t) => {
  const broker = { brokerId: 1, currentMetadataOffset: 1, wantFence: false, wantShutDown: false }
  const dirs = { offlineLogDirs: [ID], cordonedLogDirs: [ID] }
  t.match(
    [0, 1, 2].map((version) => received(API_KEY.BROKER_HEARTBEAT, version, { ...broker, ...dirs })),
    [{ offlineLogDirs: [], cordonedLogDirs: null }, { offlineLogDirs: [ID], cordonedLogDirs: null }, dirs],
  )
})

t.test('an older controller gets the ISR and the id of a fetcher in their former fields', async (t) => {
  const newIsrWithEpochs = [{ brokerId: 2, brokerEpoch: 5n }]
  const partitions = [{ partitionIndex: 0, leaderEpoch: 1, partitionEpoch: 1, newIsrWithEpochs }]
  const change = { brokerId: 2, topics: [{ topicId: ID, partitions }] }
  t.match(received(API_KEY.ALTER_PARTITION, 2, change), { topics: [{ partitions: [{ newIsr: [2] }] }] })
  t.match(received(API_KEY.ALTER_PARTITION, 3, change), change)
  const fetch = { replicaState: { replicaId: 2 }, maxWaitMs: 0, minBytes: 0, topics: [] }
  t.match(received(API_KEY.FETCH, 13, fetch), { replicaId: 2 })
  t.match(received(API_KEY.FETCH, 15, fetch), fetch)
})

t.test('an Envelope is not sent with a request that is too new for the controller', async (t) => {
  const peer = { versions: new Map([[45, [0, 0] as const]]), versionFor: () => 0 }
  const send = (version: number) => () =>
    requestFor(peer, API_KEY.ENVELOPE, {
      requestData: Buffer.from([0, 45, 0, version]),
      requestPrincipal: null,
      clientHostAddress: Buffer.alloc(4),
    })
  t.doesNotThrow(send(0))
  t.throws(send(1), { code: ErrorCode.UNSUPPORTED_VERSION })
})
