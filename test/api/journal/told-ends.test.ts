import t from 'tap'
import { ToldEnds } from '../../../src/api/journal/told-ends.ts'

t.test('each partition keeps its own last eight ends, each with its client', async (t) => {
  const ends = new ToldEnds()
  for (const index of [0, 2]) ends.add(index, 100 + index, 'billing')
  const offsets = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]
  for (const offset of offsets) ends.add(1, offset, 'monitor')
  const told = (index: number, clientId: string) =>
    [...offsets, 100, 102].filter((offset) => ends.has(index, offset, clientId))
  const ofAll = (clientId: string) => [0, 1, 2, 3].map((index) => told(index, clientId))
  t.same(ofAll('monitor'), [[], offsets.slice(2), [], []])
  t.same(ofAll('billing'), [[100], [], [102], []])
})
