// Needs: own process
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { Peer } from '../../../src/net/peer.ts'

const COUNT = 200
/** Version 0 of a subscription to the topic t, with 27 bytes of user data. */
const SUBSCRIPTION = Buffer.concat([Buffer.from('0000000000010001740000001b', 'hex'), Buffer.alloc(27)])
const NO_ASSIGNMENT = Buffer.from('000000000000ffffffff', 'hex')

setFlagsFromString('--expose-gc')
setFlagsFromString('--no-concurrent-array-buffer-sweeping')
function bufferBytes(): number {
  runInNewContext('gc(), gc()')
  return process.memoryUsage().arrayBuffers
}

async function joinAndSync(peer: Peer, groupId: string): Promise<number> {
  const protocols = [{ name: 'range', metadata: SUBSCRIPTION }]
  const timeouts = { sessionTimeoutMs: 600_000, rebalanceTimeoutMs: 600_000 }
  const join = { groupId, memberId: '', protocolType: 'consumer', protocols, ...timeouts }
  const { memberId, generationId } = await peer.send(API_KEY.JOIN_GROUP, join, { version: 3 })
  const assignments = [{ memberId, assignment: NO_ASSIGNMENT }]
  return (await peer.send(API_KEY.SYNC_GROUP, { groupId, memberId, generationId, assignments }, { version: 3 }))
    .errorCode
}

/** Each stores one thing, and resolves with the error code. */
const KINDS: Record<string, (peer: Peer, at: number) => Promise<number>> = {
  'classic members': (peer, at) => joinAndSync(peer, `classic-${at}`),
  async 'members whose group has changed its protocol'(peer, at) {
    const groupId = `mixed-${at}`
    await joinAndSync(peer, groupId)
    const join = { memberId: 'new', memberEpoch: 0, rebalanceTimeoutMs: 600_000, topicPartitions: [] }
    return (await peer.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, { groupId, subscribedTopicNames: ['t'], ...join }))
      .errorCode
  },
  async users(peer, at) {
    const secrets = { salt: Buffer.alloc(20), saltedPassword: Buffer.alloc(32) }
    const upsertions = [{ name: `user-${at}`, mechanism: 1, iterations: 4096, ...secrets }]
    return (await peer.send(API_KEY.ALTER_USER_SCRAM_CREDENTIALS, { upsertions, deletions: [] })).results[0]!.errorCode
  },
  async 'newest batches of partitions'(peer, index) {
    const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: Buffer.alloc(40) }] })
    const topicData = [{ name: 't', partitionData: [{ index, records }] }]
    const { responses } = await peer.send(API_KEY.PRODUCE, { acks: 1, timeoutMs: 30_000, topicData }, { version: 9 })
    return responses[0]!.partitionResponses[0]!.errorCode
  },
  async 'transactional ids'(peer, at) {
    const request = { transactionalId: `writer-${at}`, transactionTimeoutMs: 60_000 }
    return (await peer.send(API_KEY.INIT_PRODUCER_ID, request, { version: 2 })).errorCode
  },
}

for (const [kind, store] of Object.entries(KINDS)) {
  t.test(`stored ${kind} do not keep the pools of other buffers in memory`, async (t) => {
    await using broker = await startBroker({ topics: { t: COUNT + 1 } })
    const address = { host: '127.0.0.1', port: broker.port }
    const peer = await Peer.connect({ system: createSystem(), address, clientId: 'test', requestTimeoutMs: 60_000 })
    t.teardown(() => peer.close())
    for (const keyType of [0, 1]) await peer.send(API_KEY.FIND_COORDINATOR, { key: 'any', keyType }, { version: 3 })
    await store(peer, COUNT)
    const [before, codes] = [bufferBytes(), new Set<number>()]
    for (let at = 0; at < COUNT; at++) {
      // Other traffic uses up the pool.
      for (let used = 0; used <= Buffer.poolSize; used += 1000) Buffer.allocUnsafe(1000)
      codes.add(await store(peer, at))
    }
    const each = (bufferBytes() - before) / COUNT
    t.same([...codes], [0])
    t.ok(each < 8192, `${Math.round(each)} bytes for each`)
  })
}
