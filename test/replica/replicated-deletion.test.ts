import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import type { DeleteRecordsResult } from '../../src/replica/types.ts'
import { type Cluster, clusterWithTopic, ROUNDS_MS } from './cluster.ts'

async function withRecords(): Promise<Cluster> {
  const c = await clusterWithTopic()
  for (let i = 0; i < 5; i++) await c.settled(c.append(['x'], { acks: 1 }))
  await c.run(ROUNDS_MS)
  return c
}

function remove(c: Cluster, offset: number, timeoutMs = 60_000) {
  const outcome: { result?: DeleteRecordsResult } = {}
  c.node(1)
    .replicas.deleteRecords(timeoutMs, [{ topic: 't', partition: 0, offset }])
    .then(([result]) => {
      outcome.result = result!
    })
  return outcome
}

// Scenario F32 in test/scenarios/README.md: DeleteRecords.
t.test('DeleteRecords completes when all live followers have the new log start', async (t) => {
  const c = await withRecords()
  c.pause(3)
  const deletion = remove(c, 3)
  await c.run(ROUNDS_MS)
  t.same([deletion.result, c.node(2).partition().log.logStartOffset], [undefined, 3])
  c.resume(3)
  await c.run(ROUNDS_MS)
  t.match(deletion.result, { errorCode: ErrorCode.NONE, lowWatermark: 3 })
  for (const node of c.nodes) {
    t.equal((await c.read(node, 2)).errorCode, ErrorCode.OFFSET_OUT_OF_RANGE)
    t.equal((await c.read(node, 3)).errorCode, ErrorCode.NONE)
  }
  await c.node(2).stop()
  await c.start(2)
  t.equal(c.node(2).partition().log.logStartOffset, 3, 'also after a restart')
})

t.test('DeleteRecords does not wait for fenced followers', async (t) => {
  const c = await withRecords()
  c.kill(3)
  const deletion = remove(c, 2)
  await c.run(ROUNDS_MS)
  t.equal(deletion.result, undefined)
  c.fence(3)
  await c.run(ROUNDS_MS)
  t.match(deletion.result, { errorCode: ErrorCode.NONE, lowWatermark: 2 })
})

t.test('DeleteRecords fails if its timeout expires or if the broker loses leadership', async (t) => {
  const c = await withRecords()
  c.pause(3)
  const late = remove(c, 2, 1_000)
  await c.run(1_000)
  t.match(late.result, { errorCode: ErrorCode.REQUEST_TIMED_OUT })
  const moved = remove(c, 3)
  c.change({ leader: 2 })
  await c.time.settle()
  t.match(moved.result, { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER })
})
