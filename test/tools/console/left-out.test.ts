import t from 'tap'
import { OFFSET_OF } from '../../../src/tools/client/offsets.ts'
import { knownOffsets } from '../../../src/tools/console/partitions.ts'
import { start } from '../controls/setup.ts'
import { connect } from '../findings/setup.ts'

t.test(
  'an offset lookup reports the partitions whose leader is unavailable, and returns the offsets of the other partitions',
  async (t) => {
    const { broker } = await start(t, { orders: 3 })
    await broker.produce('orders', [{ value: 'a', partition: 0 }])
    const client = await connect(t, broker.port)
    await client.topics([])
    const partitions = [1, 2, 2].map((leaderId, partition) => ({ topic: 'orders', partition, leaderId }))
    const { offsets, problems } = await knownOffsets(client, partitions, OFFSET_OF.LATEST)
    t.same([...offsets], [['orders-0', 1]])
    t.same(problems, ['orders-1, orders-2 on broker 2. Broker 2 is not available.'])
  },
)
