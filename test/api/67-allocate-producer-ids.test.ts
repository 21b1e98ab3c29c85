import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { clusterOf } from '../controller/harness.ts'
import { controllerApi, isServedToClients } from './controller-api.ts'

t.test('AllocateProducerIds never hands out the same block of producer ids twice', async (t) => {
  t.notOk(isServedToClients(API_KEY.ALLOCATE_PRODUCER_IDS))
  const { send } = controllerApi(clusterOf(1, 2))
  const block = async (brokerId: number) =>
    (await send(API_KEY.ALLOCATE_PRODUCER_IDS, 0, { brokerId, brokerEpoch: BigInt(brokerId) })).producerIdStart
  const first = await block(1)
  t.strictSame([await block(2), await block(1)], [first + 1000n, first + 2000n])
  t.equal(
    (await send(API_KEY.ALLOCATE_PRODUCER_IDS, 0, { brokerId: 1, brokerEpoch: 9n })).errorCode,
    ErrorCode.STALE_BROKER_EPOCH,
  )
})
