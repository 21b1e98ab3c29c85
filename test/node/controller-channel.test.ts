import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { Connector } from '../../src/net/connector.ts'
import { ControllerChannel } from '../../src/node/controller-channel.ts'
import { apiVersionsReply, memoryServer } from '../net/harness.ts'

const SELF = 2
const heartbeat = {
  brokerId: SELF,
  brokerEpoch: 7n,
  currentMetadataOffset: 1,
  wantFence: false,
  wantShutDown: false,
  offlineLogDirs: [],
}

t.test('a request that the controller does not answer is sent again to the next active controller', async (t) => {
  let requests = 0
  const server = await memoryServer({
    dispatch: (request) => {
      if (request.header.apiKey === API_KEY.API_VERSIONS)
        return apiVersionsReply(request, [[API_KEY.BROKER_HEARTBEAT, 0, 1]])
      requests++
      return new Promise(() => {})
    },
  })
  let leader = { id: 1, endpoint: { host: 'localhost', port: 9092 } as { host: string; port: number } | undefined }
  const channel = new ControllerChannel({
    system: { clock: server.time, timers: server.time },
    connector: new Connector({ ...server.system, timers: server.time }),
    nodeId: SELF,
    clientId: 'test',
    leader: () => leader,
    callLocal: async () => ({ errorCode: ErrorCode.NONE, isCaughtUp: true }),
  })
  const answer = channel.send(API_KEY.BROKER_HEARTBEAT, heartbeat, { timeoutMs: 30_000 })
  await server.time.run(10)
  t.equal(requests, 1)
  const beforeMs = server.time.monotonicMs()
  leader = { id: -1, endpoint: undefined }
  channel.dropFormerLeaders()
  await server.time.run(100)
  leader = { id: SELF, endpoint: undefined }
  channel.dropFormerLeaders()
  let caughtUp: boolean | undefined
  answer.then(({ isCaughtUp }) => {
    caughtUp = isCaughtUp
  })
  await server.time.run(100)
  t.equal(caughtUp, true)
  t.ok(server.time.monotonicMs() - beforeMs < 30_000)
  channel.close()
  await server.time.run(0)
})
