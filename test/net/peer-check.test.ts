import t from 'tap'
import { API_KEY, apiByKey } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { encodeResponse } from '../../protocol/frame.ts'
import { silentLogger } from '../../src/base/logger.ts'
import type { Reply } from '../../src/base/request.ts'
import { Connector } from '../../src/net/connector.ts'
import { PeerChecks } from '../../src/net/peer-check.ts'
import { memoryServer } from './harness.ts'

const { NONE, NOT_LEADER_OR_FOLLOWER, OFFSET_OUT_OF_RANGE } = ErrorCode

/** Starts a peer that answers ApiVersions with `greeting`, and Fetch with a partition for each of `codes`. */
async function world(greeting: { errorCode?: number; nodeId?: number }) {
  const peer = { greeting, expectedId: 2, codes: [] as number[] }
  const lines: string[] = []
  const server = await memoryServer({
    dispatch: ({ header: { apiKey, apiVersion, correlationId } }): Reply => {
      const partitions = peer.codes.map((errorCode, partitionIndex) => ({
        partitionIndex,
        errorCode,
        highWatermark: 0,
        abortedTransactions: null,
        records: null,
      }))
      const body =
        apiKey === API_KEY.FETCH
          ? { errorCode: NONE, responses: [{ topic: 't', partitions }] }
          : { errorCode: NONE, apiKeys: [{ apiKey: API_KEY.FETCH, minVersion: 12, maxVersion: 12 }], ...peer.greeting }
      const frame = Buffer.concat(encodeResponse(apiByKey(apiKey)!, apiVersion, correlationId, body as never))
      return { kind: 'reply', chunks: [frame.subarray(4)] }
    },
  })
  const note = (line: string) => void lines.push(line)
  const logger = Object.assign(Object.create(silentLogger), { info: note, warn: note })
  const checks = new PeerChecks({
    clock: server.time,
    logger,
    nodeId: 1,
    detectsProxies: true,
    clusterId: () => 'ours',
  })
  const settled = async <T>(work: Promise<T>) => {
    work.catch(() => {})
    await server.time.run(0)
    return work
  }
  const open = (id = 2) => {
    const address = { id, host: 'localhost', port: 9092 }
    return settled(new Connector(server.system).connect(address, { clientId: 'test', check: checks.of(address) }))
  }
  /** Fetches once a second with each of `answers` in turn, and returns whether the connection has survived. */
  const survives = async (...answers: number[][]) => {
    const connection = await open(peer.expectedId)
    for (const codes of answers) {
      peer.codes = codes
      await settled(connection.send(API_KEY.FETCH, { maxWaitMs: 0, minBytes: 0, topics: [], forgottenTopicsData: [] }))
      await server.time.run(1000)
    }
    return !connection.closed
  }
  return { peer, lines, open, survives }
}

t.test(
  'a connection to another node than the expected one fails, and is logged once until the name is right',
  async (t) => {
    const { peer, lines, open } = await world({ nodeId: 3 })
    await t.rejects(open(), { code: 'EWRONGNODE' })
    await t.rejects(open(), { code: 'EWRONGNODE' })
    t.same(lines, ['localhost:9092 leads to node 3 instead of node 2; looking up its name again'])
    await t.resolves(open(-3), 'a bootstrap server may be any node')
    peer.greeting = { nodeId: 2 }
    await t.resolves(open())
    peer.greeting = { nodeId: 3 }
    await t.rejects(open())
    t.equal(lines.length, 2)
  },
)

t.test('a bootstrap server that is this node itself loses the connection if it knows no leader', async (t) => {
  const refusals = Array.from({ length: 4 }, () => [NOT_LEADER_OR_FOLLOWER])
  const [own, other] = [await world({ nodeId: 1 }), await world({ nodeId: 2 })]
  for (const { peer } of [own, other]) peer.expectedId = -3
  await t.rejects(own.survives(...refusals), { code: 'EWRONGNODE' })
  t.ok(await other.survives(...refusals))
})

t.test('a refusal of the expected ids fails the connection', async (t) => {
  const { peer, open } = await world({ errorCode: ErrorCode.REBOOTSTRAP_REQUIRED })
  await t.rejects(open(), { code: 'EWRONGNODE', message: /does not lead to node 2 of this cluster/ })
  peer.greeting = { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID }
  await t.rejects(open(-2), { code: 'EWRONGCLUSTER', message: /belongs to another cluster/ })
})

t.test(
  'a peer that does not tell its id loses the connection if it keeps answering only that it is not the leader',
  async (t) => {
    const { lines, survives } = await world({})
    const refused = [NOT_LEADER_OR_FOLLOWER, NOT_LEADER_OR_FOLLOWER]
    const thrice = (codes: number[]) => survives(codes, codes, codes)
    t.ok(await survives(refused, refused, [], refused, refused), 'short refusals')
    t.ok(await thrice([NOT_LEADER_OR_FOLLOWER, NONE]), 'it leads one partition')
    t.ok(await thrice([OFFSET_OUT_OF_RANGE]), 'an error of a leader')
    t.same(lines, [])
    t.notOk(await thrice(refused))
    t.notOk(await thrice(refused))
    t.match(lines, [/localhost:9092 keeps answering NOT_LEADER_OR_FOLLOWER/])
    t.equal(lines.length, 1)
  },
)

t.test('a peer that has confirmed its id keeps the connection whatever it answers', async (t) => {
  const { survives } = await world({ nodeId: 2 })
  t.ok(await survives(...Array(5).fill([NOT_LEADER_OR_FOLLOWER])))
})
