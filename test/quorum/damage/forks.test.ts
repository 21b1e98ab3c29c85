import t from 'tap'
import { isForked, withoutForks } from '../../../src/quorum/damage/forks.ts'
import { salvage } from '../../../src/quorum/damage/salvage.ts'
import { topic } from '../cluster.ts'
import { LogFiles, namesIn } from '../log-files.ts'

t.test('a snapshot is from another run if the log has another batch at its end, or never reached it', async (t) => {
  for (const [what, offset, change, syncedTo, expected] of [
    ['the same last batch', 2, {}, 4, false],
    ['another last batch', 2, { lastTimestamp: 8 }, 4, true],
    ['a control batch', 3, { epoch: 2, lastTimestamp: 8 }, 4, false],
    ['the same end of the log', 4, { epoch: 2 }, 3, false],
    ['another end of the log', 4, { epoch: 2, lastTimestamp: 8 }, 4, true],
    ['a log that was never that long', 5, { epoch: 2 }, 4, true],
    ['a log that was that long', 5, { epoch: 2 }, 5, false],
    ['a log of unknown length', 5, { epoch: 2 }, undefined, false],
    ['a log from before a rebuild', 2, { epoch: 10_002, lastTimestamp: 8 }, 4, false],
  ] as const) {
    const files = new LogFiles()
    files.segment(0, [1, topic('a'), 2, topic('b')])
    files.snapshot(offset, [], change)
    t.equal(isForked(files.disk, files.survey, syncedTo && { epoch: 2, endOffset: syncedTo }), expected, what)
  }
})

t.test('a log that begins at the end of its snapshot is no fork', async (t) => {
  const files = new LogFiles()
  files.segment(2, [topic('b')])
  files.snapshot(2, [], { lastTimestamp: 8 })
  t.equal(isForked(files.disk, files.survey, undefined), false)
})

t.test('only the segment that contradicts the newest snapshot is left out', async (t) => {
  const own = new LogFiles()
  const other = new LogFiles(own.system, '/other')
  own.segment(0, [1, topic('a'), topic('b')])
  own.snapshot(2, [topic('a')])
  other.segment(0, [1, topic('x'), topic('y'), topic('z')], { timestamp: 8 })
  t.equal(namesIn(salvage(own.disk, withoutForks(own.disk, [other.survey, own.survey])).image), 'ab')
})
