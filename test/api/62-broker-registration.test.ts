import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { clusterOf, registrationOf } from '../controller/harness.ts'
import { controllerApi, isServedToClients } from './controller-api.ts'

t.test(
  'BrokerRegistration succeeds from v2 on, and fails in older versions, whose requests cannot list log directories',
  async (t) => {
    t.notOk(isServedToClients(API_KEY.BROKER_REGISTRATION))
    for (const version of controllerApi(clusterOf()).versionsOf(API_KEY.BROKER_REGISTRATION)) {
      const { send, controller } = controllerApi(clusterOf())
      const answer = await send(API_KEY.BROKER_REGISTRATION, version, registrationOf(3))
      // At this cluster's metadata.version, a broker must list its log directories when it registers. The request has
      // no field for log directories before v2, so the older versions fail.
      const expected = version < 2 ? ErrorCode.INVALID_REGISTRATION : ErrorCode.NONE
      t.equal(answer.errorCode, expected, `v${version}`)
      t.equal(controller.image.cluster.brokers.has(3), version >= 2)
    }
  },
)

t.test('BrokerRegistration fails for a broker of another cluster', async (t) => {
  const { send } = controllerApi(clusterOf())
  const answer = await send(API_KEY.BROKER_REGISTRATION, 4, { ...registrationOf(3), clusterId: 'another' })
  t.equal(answer.errorCode, ErrorCode.INCONSISTENT_CLUSTER_ID)
})
