import t from 'tap'
import { DiskError } from '../../src/base/disk.ts'
import { CommittedBatches } from '../../src/quorum/committed-batches.ts'
import { LogCleaner } from '../../src/quorum/retention.ts'
import { topic } from './cluster.ts'
import { flip } from './damage/harness.ts'
import { LogFiles } from './log-files.ts'

/** Returns a log with segments at the offsets 0, 2 and 4, and snapshots at 2 and 4 that are a minute old at the cleaning. */
function stored() {
  const files = new LogFiles()
  const {
    disk,
    environment,
    system: { time },
  } = files
  const snapshots = [2, 4].map((offset) => files.snapshot(offset, [], { lastTimestamp: time.wallMs() }))
  const segments = [0, 2, 4].map((offset) => files.segment(offset, [topic(`a${offset}`), topic(`b${offset}`)]))
  const log = files.open()
  log.log.highWatermark = 6
  const committed = new CommittedBatches(log)
  const clean = (bytes: number, ms: number, { isLoaded = true } = {}) => {
    const events: string[] = []
    if (isLoaded) committed.advance(4)
    const config = { 'metadata.max.retention.bytes': bytes, 'metadata.max.retention.ms': ms }
    const cleaner = new LogCleaner({
      environment,
      log,
      committed,
      config,
      onDamage: () => events.push('damage'),
      onFailure: () => events.push('failure'),
    })
    cleaner.start()
    time.advance(60_000)
    cleaner.close()
    return [log.startOffset, ...events]
  }
  const bytes = [...snapshots, ...segments.slice(1)].reduce((sum, file) => sum + disk.peek(file).length, 0)
  return { disk, newest: snapshots[1]!, bytes, clean }
}

t.test('metadata is deleted only beyond a limit, and only if the image has it', async (t) => {
  const { bytes } = stored()
  t.strictSame(stored().clean(-1, -1), [0])
  t.strictSame(stored().clean(bytes, 60_000), [0])
  t.strictSame(stored().clean(bytes - 1, -1), [4])
  t.strictSame(stored().clean(-1, 59_999), [4])
  t.strictSame(stored().clean(-1, 0), [4])
  t.strictSame(stored().clean(0, -1), [4])
  t.strictSame(stored().clean(0, 0, { isLoaded: false }), [0])
})

t.test('the log below a damaged snapshot is kept', async (t) => {
  const { disk, newest, clean } = stored()
  clean(-1, -1)
  flip(disk, newest, 30)
  t.strictSame(clean(0, 0), [0, 'damage'])
})

t.test('a deletion that fails is reported', async (t) => {
  const { disk, clean } = stored()
  disk.hook = ({ kind, path }) => (kind === 'remove' ? new DiskError('EIO', path) : undefined)
  t.equal(clean(0, 0).at(-1), 'failure')
})
