import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { type Cluster, clusterWithTopic } from '../cluster.ts'
import { batch, PRODUCE_VERSION } from '../world.ts'

/** Sends one record of an idempotent producer to a broker, and returns the error code. */
async function submit(c: Cluster, id: number, baseSequence: number) {
  const records = batch(['x'], { producerId: 7, producerEpoch: 0, baseSequence })
  const entries = [{ topic: 't', topicId: ZERO_UUID, partition: 0, records }]
  const connection = { remote: { host: 'client', port: 1 } }
  const request = { acks: -1, timeoutMs: 1000, origin: 'client' as const, apiVersion: PRODUCE_VERSION, connection }
  return (await c.node(id).replicas.append({ ...request, entries }))[0]!.errorCode
}

async function send(c: Cluster, id: number, baseSequence: number) {
  const code = submit(c, id, baseSequence)
  await c.run(2000)
  return code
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

t.test('a silent replica delays the answers by a second, and their questions do not pile up', async (t) => {
  const c = await clusterWithTopic()
  await send(c, 1, 0)
  c.pause(1)
  const probes = t.capture(c.node(1), 'onFetch', (request) => request)
  const codes: number[] = []
  for (let sequence = 2; sequence < 22; sequence++) void submit(c, 1, sequence).then((code) => codes.push(code))
  await c.run(1100)
  t.same(codes, Array(20).fill(ErrorCode.NOT_LEADER_OR_FOLLOWER))
  c.resume(1)
  await c.run(1000)
  t.equal(probes().length, 4, 'two rounds for each of two replicas')
})

t.test('a silent replica delays nothing once it has left the ISR', async (t) => {
  const c = await clusterWithTopic()
  await send(c, 1, 0)
  t.capture(c.node(3), 'serve', () => new Promise(() => {}))
  t.equal(await send(c, 1, 2), ErrorCode.NOT_LEADER_OR_FOLLOWER)
  c.pause(3)
  c.change({ isr: [1, 2] })
  t.equal(await send(c, 1, 2), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER)
})

t.test('a former leader also asks a replica that it has proposed for the ISR', async (t) => {
  const topic = { replicas: [1, 2], isr: [1], leader: -1, config: { 'min.insync.replicas': '1' } }
  const c = await clusterWithTopic({ brokers: 2, topic })
  c.controllerResponds = false
  c.change({ leader: 1 })
  await c.run(3000)
  await send(c, 1, 0)
  c.node(1).receivesMetadata = false
  c.change({ isr: [1, 2] })
  c.change({ leader: 2, isr: [2] })
  t.equal(await send(c, 1, 2), ErrorCode.NOT_LEADER_OR_FOLLOWER)
})
