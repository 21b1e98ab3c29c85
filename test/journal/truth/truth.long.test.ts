import t from 'tap'
import { counts, playSeeds } from './play.ts'

t.test('what a trace says without a doubt is what the handlers have noted', async (t) => {
  await playSeeds([3, 4, 11, 13], 2, (seed, lines) => t.same(lines, [], `seed ${seed}`))
  t.ok(counts.committed && counts.skipped && counts.uncertain, JSON.stringify(counts))
})
