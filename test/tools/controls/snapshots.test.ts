import t from 'tap'
import { ClockShift } from '../../../src/base/adjustable-time.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { instrumentedNode } from '../../../src/tools/controls/instrumented-node.ts'
import { Snapshots } from '../../../src/tools/controls/snapshots.ts'
import { startView } from '../../../src/tools/initial-data/initial-data.ts'
import { start, valuesOf } from './setup.ts'

t.test('taking a snapshot fails if a partition exceeds the size limit for snapshots', async (t) => {
  const system = createSystem()
  const setup = setUp({ port: 0, dataDir: t.testdir() })
  const { node, controls, stop } = instrumentedNode(system, setup, { logger: silentLogger, onFatal: t.threw })
  await node.start()
  const view = startView(system, () => [node.components!])
  const snapshots = new Snapshots(view, new ClockShift(), 1024 * 1024)
  const large = 'x'.repeat(600_000)
  await controls.produce('a', [large])
  await snapshots.take('s')
  await controls.produce('a', [large])
  await t.rejects(snapshots.take('s'), { message: 'a snapshot holds up to 1 MiB of records' })
  await snapshots.restore('s')
  t.equal((await controls.messages('a')).length, 1, 'the earlier snapshot stays')
  await stop()
})

t.test('a log restored from a snapshot can have its log start offset inside a batch', async (t) => {
  const { broker, kafka } = await start(t, { a: { seed: ['a', 'b', 'c'] } })
  const admin = kafka.admin()
  await admin.connect()
  await admin.fetchTopicOffsets('a')
  await admin.deleteTopicRecords({ topic: 'a', partitions: [{ partition: 0, offset: '2' }] })
  await broker.snapshot()
  await broker.restore()
  t.match(await admin.fetchTopicOffsets('a'), [{ low: '2', high: '3' }])
  t.same(valuesOf(await broker.messages('a')), ['c'])
  await admin.disconnect()
})
