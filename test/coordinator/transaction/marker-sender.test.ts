import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { type Ending, MarkerSender } from '../../../src/coordinator/transaction/marker-sender.ts'
import { PartitionSet } from '../../../src/coordinator/transaction/partition-set.ts'
import type { MarkerPorts } from '../../../src/coordinator/transaction/ports.ts'
import type { Transaction } from '../../../src/coordinator/transaction/transaction.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'

/** Returns a sender whose only leader responds when the test calls `answer`. */
function setUp() {
  const time = new ManualTime()
  /** The producer ids in each request. */
  const sent: number[][] = []
  const ended: string[] = []
  const waiting: ((code: ErrorCode) => void)[] = []
  const ports: MarkerPorts = {
    leaderOf: () => 0,
    async write(_, markers) {
      sent.push(markers.map(({ producerId }) => producerId))
      const code = await new Promise<ErrorCode>((resolve) => waiting.push(resolve))
      return markers.map(({ partitions }) => partitions.map(() => code))
    },
  }
  const sender = new MarkerSender({ ports, timers: time, logger: silentLogger })
  const start = (producerId: number, length = 1) => {
    const partitions = PartitionSet.of(Array.from({ length }, (_, partition) => ({ topic: 't', partition })))
    const ending: Ending = {
      transaction: { producerId, partitions } as Transaction,
      coordinatorEpoch: () => 0,
      onWritten: () => ended.push(`written ${producerId}`),
      onRefused: () => ended.push(`refused ${producerId}`),
    }
    sender.start(ending)
    return ending
  }
  const answer = async (code: ErrorCode = ErrorCode.NONE) => {
    await time.settle()
    waiting.shift()!(code)
    await time.settle()
  }
  return { time, sender, sent, ended, start, answer }
}

t.test('markers that are cancelled before their request are not sent', async (t) => {
  const { time, sender, sent, ended, start, answer } = setUp()
  sender.cancel(start(1))
  await time.settle()
  sender.cancel(start(2))
  start(3)
  await answer()
  t.same([sent, ended], [[[3]], ['written 3']])
})

t.test('the response to a cancelled marker has no effect', async (t) => {
  for (const code of [ErrorCode.NONE, ErrorCode.INVALID_PRODUCER_EPOCH, ErrorCode.REQUEST_TIMED_OUT]) {
    const { time, sender, ended, start, answer } = setUp()
    const ending = start(1)
    await time.settle()
    sender.cancel(ending)
    await answer(code)
    t.same([ended, time.pending], [[], 0])
  }
})

t.test('cancelling one transaction keeps the retry of another', async (t) => {
  const { time, sender, sent, ended, start, answer } = setUp()
  const first = start(1)
  start(2)
  await answer(ErrorCode.REQUEST_TIMED_OUT)
  sender.cancel(first)
  await time.run(100)
  await answer()
  t.same([sent, ended], [[[1, 2], [2]], ['written 2']])
})

t.test('markers beyond a full request go into the next, and their transaction waits for it', async (t) => {
  const { sent, ended, start, answer } = setUp()
  start(1, 10_001)
  start(2)
  await answer()
  t.same([sent, ended], [[[1], [1, 2]], []])
  await answer()
  t.same(ended, ['written 1', 'written 2'])
})

t.test('with four requests in flight to a leader, further markers wait for a response', async (t) => {
  const { time, sent, start, answer } = setUp()
  for (const producerId of [1, 2, 3, 4, 5, 6]) {
    start(producerId)
    await time.settle()
  }
  t.same(sent.splice(0), [[1], [2], [3], [4]])
  await answer()
  t.same(sent, [[5, 6]])
})
