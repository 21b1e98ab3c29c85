import t from 'tap'
import { record } from '../../src/metadata/record.ts'
import { CommittedBatches } from '../../src/quorum/committed-batches.ts'
import { SnapshotGenerator } from '../../src/quorum/snapshot-generator.ts'
import { topic } from './cluster.ts'
import { LogFiles } from './log-files.ts'

t.test('a snapshot replaces damage only if the image is committed and has all delivered records', async (t) => {
  for (const [what, delivered, highWatermark, expected] of [
    ['an empty image', 1, 1, undefined],
    ['an uncommitted record', 2, 1, undefined],
    ['a committed record', 2, 2, { offset: 2, epoch: 1 }],
    ['a control batch', 3, 3, { offset: 3, epoch: 2 }],
    ['an open transaction', 5, 5, undefined],
  ] as const) {
    const files = new LogFiles()
    files.segment(0, [1, topic('a'), 2, record('BeginTransactionRecord', 0, { name: null }), topic('b')])
    const log = files.open()
    log.log.highWatermark = highWatermark
    const committed = new CommittedBatches(log)
    committed.advance(delivered)
    const config = { 'metadata.log.max.record.bytes.between.snapshots': 1, 'metadata.log.max.snapshot.interval.ms': 0 }
    const generator = new SnapshotGenerator({
      environment: files.environment,
      log,
      committed,
      config,
      onFailure: t.error,
    })
    t.strictSame([generator.generateNow(), log.latestSnapshot], [expected, expected], what)
  }
})
