import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { replayed } from '../../src/controller/replayed.ts'
import { record } from '../../src/metadata/record.ts'
import { clusterOf } from '../controller/harness.ts'
import { controllerApi } from './controller-api.ts'
import { TestBroker } from './harness.ts'

function withController(controllerId: number, featureLevel: number, voterIds = [1]) {
  const registration = { controllerId, incarnationId: ZERO_UUID, zkMigrationReady: false, endPoints: [], features: [] }
  const { send, controller } = controllerApi(
    replayed(clusterOf(1), [
      record('FeatureLevelRecord', 0, { name: 'metadata.version', featureLevel }),
      record('RegisterControllerRecord', 0, registration),
    ]),
    { voterIds },
  )
  const unregister = async () => (await send(API_KEY.UNREGISTER_CONTROLLER, 0, { controllerId })).errorCode
  return { unregister, isRegistered: () => controller.image.cluster.controllers.has(controllerId) }
}

t.test(
  "UnregisterController removes a controller's registration, and returns an error if the same controller is unregistered again",
  async (t) => {
    const { unregister, isRegistered } = withController(7, 33)
    t.equal(await unregister(), ErrorCode.NONE)
    t.notOk(isRegistered())
    t.equal(await unregister(), ErrorCode.CONTROLLER_ID_NOT_REGISTERED)
  },
)

t.test('UnregisterController requires metadata.version 33', async (t) => {
  const { unregister, isRegistered } = withController(7, 32)
  t.equal(await unregister(), ErrorCode.UNSUPPORTED_VERSION)
  t.ok(isRegistered())
})

t.test('the active controller does not unregister itself', async (t) => {
  const broker = await TestBroker.start(t)
  const { errorCode } = await broker.send(API_KEY.UNREGISTER_CONTROLLER, 0, { controllerId: broker.broker.nodeId })
  t.equal(errorCode, ErrorCode.INVALID_REQUEST)
})

t.test('a voter cannot be unregistered until it has been removed from the quorum', async (t) => {
  const voterIds = [1, 7]
  const { unregister, isRegistered } = withController(7, 33, voterIds)
  t.same([await unregister(), isRegistered()], [ErrorCode.INVALID_REQUEST, true])
  voterIds.pop()
  t.equal(await unregister(), ErrorCode.NONE)
})
