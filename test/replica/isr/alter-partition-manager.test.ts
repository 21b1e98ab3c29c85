import t from 'tap'
import type { AlterPartitionRequest } from '../../../protocol/api/56-alter-partition.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { AlterPartitionManager } from '../../../src/replica/isr/alter-partition-manager.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'

const DECISION = { isr: [1], leaderEpoch: 0, partitionEpoch: 1 }
const REFUSED = { errorCode: ErrorCode.NOT_CONTROLLER, topics: [] }
const INCOMPLETE = { errorCode: ErrorCode.NONE, topics: [] }
const accepted = (partitionIndex: number) => ({
  errorCode: ErrorCode.NONE,
  topics: [{ topicId: 't', partitions: [{ partitionIndex, errorCode: ErrorCode.NONE, ...DECISION }] }],
})

/** Returns a manager that has sent a change of partition 0. `open` has a function to answer each open request. */
async function sent() {
  const time = new ManualTime()
  const open: ((response: unknown) => void)[] = []
  const outcomes: unknown[] = []
  const requests: AlterPartitionRequest[] = []
  const warnings: unknown[] = []
  const logger = {
    ...silentLogger,
    warn: (_: string, fields?: { reason?: unknown }) => void warnings.push(fields?.reason),
  }
  const alterPartition = (request: AlterPartitionRequest) => {
    requests.push(request)
    return new Promise((resolve) => open.push(resolve))
  }
  const controller = { alterPartition }
  const ports = { brokerEpoch: () => 1, controller } as never
  const manager = new AlterPartitionManager({ brokerId: 1, ports, timers: time, logger })
  const submit = (index: number) => {
    manager.submit({
      topicId: 't',
      index,
      leaderEpoch: 0,
      partitionEpoch: 0,
      isr: [],
      settle: (one) => outcomes.push(one),
    })
    return time.settle()
  }
  const answer = (response: unknown) => {
    open.shift()!(response)
    return time.settle()
  }
  await submit(0)
  return { time, manager, open, outcomes, requests, warnings, submit, answer }
}

t.test('after a stop, no response to AlterPartition is applied or retried', async (t) => {
  for (const response of [accepted(0), REFUSED, INCOMPLETE]) {
    const { time, manager, open, outcomes, answer } = await sent()
    manager.close()
    await answer(response)
    t.strictSame([outcomes, open, time.pending, manager.size], [[], [], 0, 0])
  }
  const { time, manager, answer } = await sent()
  await answer(REFUSED)
  manager.close()
  t.equal(time.pending, 0, 'a retry that waits is cancelled')
})

t.test('one AlterPartition is in flight at a time, with one change for each partition', async (t) => {
  const { open, outcomes, submit, answer } = await sent()
  await submit(0)
  await submit(1)
  t.strictSame([outcomes.splice(0), open.length], [[ErrorCode.OPERATION_NOT_ATTEMPTED], 1])
  await answer(accepted(0))
  await answer(accepted(1))
  t.strictSame([outcomes, open], [[DECISION, DECISION], []])
})

t.test('the pause before AlterPartition is repeated doubles up to 2 s, until the controller answers', async (t) => {
  const { time, answer } = await sent()
  const pauses: number[] = []
  for (const response of [...Array(8).fill(REFUSED), INCOMPLETE]) {
    await answer(response)
    pauses.push(time.nextMs! - time.monotonicMs())
    await time.run(2000)
  }
  t.strictSame(pauses, [50, 100, 200, 400, 800, 1600, 2000, 2000, 50])
})

t.test('changes wait for the end of a pause and then share one request, and none is sent after a stop', async (t) => {
  const { time, manager, open, requests, submit, answer } = await sent()
  await answer(REFUSED)
  await submit(1)
  t.equal(open.length, 0)
  await time.run(2000)
  t.match(requests.at(-1)!.topics, [{ partitions: [{ partitionIndex: 0 }, { partitionIndex: 1 }] }])
  manager.close()
  await answer(REFUSED)
  await submit(2)
  t.equal(open.length, 0)
})

t.test('a failure of AlterPartition is a warning only if its reason is new', async (t) => {
  const { time, warnings, answer } = await sent()
  const rejection = (reason: unknown) => () => Promise.reject(reason)
  const responses = [
    () => REFUSED,
    () => REFUSED,
    () => INCOMPLETE,
    () => REFUSED,
    rejection(new Error('closed')),
    rejection('text'),
  ]
  for (const response of responses) {
    await answer(response())
    await time.run(2000)
  }
  t.strictSame(warnings, ['NOT_CONTROLLER', 'NOT_CONTROLLER', 'closed', 'text'])
})
