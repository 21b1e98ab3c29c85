import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { type Cluster, clusterWithTopic } from '../cluster.ts'
import { batch, PRODUCE_VERSION } from '../world.ts'

/** Sends one record of an idempotent producer to a broker, and returns the error code. */
async function send(c: Cluster, id: number, baseSequence: number) {
  const records = batch(['x'], { producerId: 7, producerEpoch: 0, baseSequence })
  const entries = [{ topic: 't', topicId: ZERO_UUID, partition: 0, records }]
  const connection = { remote: { host: 'client', port: 1 } }
  const request = { acks: -1, timeoutMs: 1000, origin: 'client' as const, apiVersion: PRODUCE_VERSION, connection }
  const results = c.node(id).replicas.append({ ...request, entries })
  await c.run(2000)
  return (await results)[0]!.errorCode
}

t.test('a leader that has been replaced does not call a batch out of order', async (t) => {
  const c = await clusterWithTopic()
  t.equal(await send(c, 1, 0), ErrorCode.NONE)
  c.node(1).receivesMetadata = false
  c.change({ leader: 2, isr: [2, 3] })
  t.equal(await send(c, 2, 1), ErrorCode.NONE)
  t.equal(await send(c, 1, 2), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  for (const id of [2, 3]) c.kill(id)
  t.equal(await send(c, 1, 2), ErrorCode.NOT_LEADER_OR_FOLLOWER, 'nor if it cannot find that out')
})

t.test('the current leader does, also when a replica outside the ISR is down', async (t) => {
  const c = await clusterWithTopic()
  t.same([await send(c, 1, 0), await send(c, 1, 2)], [ErrorCode.NONE, ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER])
  c.kill(3)
  c.change({ isr: [1, 2] })
  t.equal(await send(c, 1, 2), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
})
