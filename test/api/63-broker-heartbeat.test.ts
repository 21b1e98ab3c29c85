import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { clusterOf, directoryOf, heartbeatOf } from '../controller/harness.ts'
import { controllerApi, isServedToClients } from './controller-api.ts'

t.test('every version of BrokerHeartbeat unfences a broker that has caught up with the metadata log', async (t) => {
  t.notOk(isServedToClients(API_KEY.BROKER_HEARTBEAT))
  for (const version of controllerApi(clusterOf(1)).versionsOf(API_KEY.BROKER_HEARTBEAT)) {
    const { send, controller } = controllerApi(clusterOf({ id: 1, fenced: true }))
    const live = await send(API_KEY.BROKER_HEARTBEAT, version, heartbeatOf(1, 1n, 1000))
    t.match(
      live,
      { errorCode: ErrorCode.NONE, isCaughtUp: true, isFenced: false, shouldShutDown: false },
      `v${version}`,
    )
    t.equal(controller.image.cluster.brokers.get(1)!.fenced, false)
    const stale = await send(API_KEY.BROKER_HEARTBEAT, version, heartbeatOf(1, 7n, 1000))
    t.equal(stale.errorCode, ErrorCode.STALE_BROKER_EPOCH)
  }
})

t.test(
  'from v2 on, the controller stores the cordoned directories that a BrokerHeartbeat reports (KIP-1066)',
  async (t) => {
    const { send, controller } = controllerApi(clusterOf(1))
    await send(API_KEY.BROKER_HEARTBEAT, 2, { ...heartbeatOf(1, 1n, 1000), cordonedLogDirs: [directoryOf(1)] })
    t.strictSame(controller.image.cluster.brokers.get(1)!.cordonedLogDirs, [directoryOf(1)])
  },
)
