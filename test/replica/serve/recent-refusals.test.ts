import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { batch, World } from '../world.ts'

const { NONE, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER_SEQUENCE_NUMBER: OUT_OF_ORDER, MESSAGE_TOO_LARGE } = ErrorCode

/** Returns a partition that has the producer's first batch. */
async function start() {
  const w = await World.start()
  w.createTopic('t', { replicas: [1, 2], config: { 'min.insync.replicas': '2', 'max.message.bytes': '1000' } })
  const own = { remote: { host: '10.0.0.1', port: 1 } }
  const send = async (baseSequence: number, { connection = own, bytes = 1, isReplicated = true } = {}) => {
    const records = batch(bytes, { producerId: 7, producerEpoch: 0, baseSequence })
    const results = w.append([{ records }], { connection, acks: -1 })
    await w.time.settle()
    const { leaderEpoch: currentLeaderEpoch, log } = w.partition('t')
    if (isReplicated) await w.fetch([{ fetchOffset: log.logEndOffset, currentLeaderEpoch }], { replicaId: 2 })
    else await w.time.run(1000)
    return (await results)[0]!.errorCode
  }
  const refuse = async (sequence: number) => {
    w.change('t', 0, { isr: [1] })
    const code = await send(sequence)
    w.change('t', 0, { isr: [1, 2] })
    return code
  }
  await send(0)
  return { w, send, refuse }
}

t.test('the batches in flight behind a refused one get its error, although the follower is back', async (t) => {
  const { w, send, refuse } = await start()
  t.same([await refuse(1), await send(2), await send(3)], Array(3).fill(NOT_ENOUGH_REPLICAS))
  t.same([await send(1), await send(2), await send(3)], [NONE, NONE, NONE])
  t.equal(w.partition('t').log.logEndOffset, 4)
  t.equal(await send(9), OUT_OF_ORDER, 'a later gap is reported at once')
})

t.test('so do those behind a batch that has timed out, and was truncated', async (t) => {
  const { w, send } = await start()
  t.equal(await send(1, { isReplicated: false }), ErrorCode.REQUEST_TIMED_OUT)
  w.change('t', 0, { leader: 2 })
  await w.time.settle()
  await w.partition('t').truncate({ kind: 'cut', to: 1 }, {})
  w.change('t', 0, { leader: 1 })
  await w.time.settle()
  t.equal(await send(2), ErrorCode.REQUEST_TIMED_OUT)
})

t.test('a producer that gives the refused batch up learns of the gap at its first retry', async (t) => {
  const { send, refuse } = await start()
  await refuse(1)
  t.same([await send(2), await send(2), await send(3)], [NOT_ENOUGH_REPLICAS, OUT_OF_ORDER, OUT_OF_ORDER])
})

t.test('a final error is not repeated, and no error reaches another connection', async (t) => {
  const { send, refuse } = await start()
  t.same([await send(1, { bytes: 2000 }), await send(2)], [MESSAGE_TOO_LARGE, OUT_OF_ORDER])
  await refuse(1)
  t.equal(await send(2, { connection: { remote: { host: '10.0.0.1', port: 2 } } }), OUT_OF_ORDER)
})
