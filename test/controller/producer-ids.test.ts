import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { allocateProducerIds } from '../../src/controller/producer-ids.ts'
import { startBroker } from '../../src/entry/library/start-broker.ts'
import { Wire } from '../api/harness.ts'
import { clusterOf } from './harness.ts'

t.test('a broker on a temporary directory gives out no producer id of its earlier runs', async (t) => {
  const ids: number[] = []
  for (let run = 0; run < 2; run++) {
    await using broker = await startBroker()
    const wire = await Wire.open(broker.port)
    const request = { transactionalId: null, transactionTimeoutMs: 1000 }
    ids.push(Number((await wire.send(API_KEY.INIT_PRODUCER_ID, 2, request)).producerId))
    wire.close()
  }
  t.ok(ids[0]! > 0 && ids[1]! >= ids[0]! + 1000, ids.join())
})

t.test('producer ids ascend and stay below 2^53, whatever the clock says', async (t) => {
  const image = { ...clusterOf(1), producerIds: { next: 5000 } }
  const firstAt = (nowMs: number) =>
    allocateProducerIds(image, { brokerId: 1, brokerEpoch: 1n }, nowMs).response.producerIdStart
  t.strictSame([-1, 2, 7.5, 1.8e12, 1e13].map(firstAt), [5000n, 5000n, 7000n, 1_800_000_000_000_000n, 5000n])
})
