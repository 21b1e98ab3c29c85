import t from 'tap'
import { shellBlocks, stoppingBlocks } from './page.ts'

t.test('in each block of docs/changes.md, a command that fails keeps the next ones from running', async (t) => {
  for (const block of shellBlocks())
    t.same(
      block.slice(0, -1).filter((line) => !line.endsWith(' &&')),
      [],
      block[0]!,
    )
  t.ok(stoppingBlocks().length >= 3)
  for (const [first] of stoppingBlocks()) t.match(first, /^odradek .* &&$/, 'a check comes before the stop')
})
