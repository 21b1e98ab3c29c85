import t from 'tap'
import { ReadMarks } from '../../../src/log/segment/read-marks.ts'

t.test('a mark serves as many reads as have ended there', async (t) => {
  const marks = new ReadMarks()
  marks.add(5, 500)
  marks.add(5, 500)
  marks.add(9, 900)
  t.same(
    [5, 9, 5, 9, 5].map((offset) => marks.take(offset)),
    [500, 900, 500, undefined, undefined],
  )
})

t.test('the mark that was set longest ago gives way to a new one', async (t) => {
  const marks = new ReadMarks()
  for (let offset = 0; offset < 16; offset++) marks.add(offset, 100 * offset)
  for (const offset of [0, 16]) marks.add(offset, 100 * offset)
  t.same(
    [0, 1, 2, 16].map((offset) => marks.take(offset)),
    [0, undefined, 200, 1600],
  )
})
