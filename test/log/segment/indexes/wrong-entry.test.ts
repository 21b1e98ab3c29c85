import t from 'tap'
import { buildBatch } from '../../../../protocol/records/build.ts'
import { batchOf, LogWorld, NOW_MS } from '../../world.ts'

t.test("a wrong position in an offset index does not change where its segment's records end", async (t) => {
  // A value that is itself a batch looks like the end of the segment to a reader who trusts the index.
  const value = batchOf(100)
  const nesting = () => buildBatch({ records: [{ timestamp: NOW_MS, key: null, value }] })
  for (const position of [-1, 1, 150, 300 + nesting().indexOf(value), 5000]) {
    const w = new LogWorld({ 'index.interval.bytes': 1 })
    for (let i = 0; i < 3; i++) w.append(batchOf(100))
    w.append(nesting())
    w.log.roll()
    w.append(batchOf(100))
    const path = w.log.segments[0]!.path.replace(/log$/, 'index')
    const segment = (await w.reopenClean()).segments[0]!
    const index = w.disk.readFile(path)
    index.writeInt32BE(position, index.length - 4)
    w.disk.replaceFile(path, index)
    t.equal(segment.readSync(segment.findEndOffset()), 4, `position ${position}`)
    const log = await w.reopenClean()
    t.strictSame([log.repair.holeOffset, log.logEndOffset], [undefined, 5], `position ${position}`)
  }
})
