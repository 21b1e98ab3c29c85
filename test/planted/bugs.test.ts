import { existsSync, readFileSync } from 'node:fs'
import t from 'tap'
import { parseOptions } from '../sim/options.ts'
import { KNOWN_BUGS } from './bugs.ts'
import { patched, searchSeeds, verdictOf } from './known-run.ts'

t.test('each bug of npm run planted-bugs can still be inserted, and the tests that it names exist', async (t) => {
  t.equal(new Set(KNOWN_BUGS.map(({ name }) => name)).size, KNOWN_BUGS.length)
  for (const bug of KNOWN_BUGS) {
    for (const { file } of bug.patches) t.doesNotThrow(() => patched(file, readFileSync(file, 'utf8'), bug), bug.name)
    for (const path of bug.tests ?? bug.ownTests ?? []) t.ok(existsSync(path), path)
    t.doesNotThrow(() => parseOptions(bug.simulatorFlags ?? [], 1), bug.name)
  }
})

t.test('a mutation test does not count a bug as detected just because a simulator worker crashed', async (t) => {
  const crash = { seed: 1, violation: { kind: 'crash', message: 'the worker exited with code 1' } }
  const loss = { seed: 2, violation: { kind: 'a record changed', message: 'offset 7' } }
  t.match(verdictOf([crash], 1), { isFound: false, text: /^NOT found .* exited with code 1$/ })
  t.match(verdictOf([crash, loss], 2), { isFound: true, text: /by seed 2: a record changed/ })
})

t.test('a seed finds a bug only if it passes without it', async (t) => {
  const violation = { kind: 'false alarm', message: 'damage' }
  const failing =
    (...bad: number[]) =>
    async ([seed = 0]: readonly number[]) => [{ seed, ...(bad.includes(seed) && { violation }) }]
  t.match(await searchSeeds([1, 2, 3], failing(2), failing(2)), {
    isFound: false,
    text: 'seed 2 fails without the bug',
  })
  t.match(await searchSeeds([1, 2, 3], failing(2, 3), failing(2)), { isFound: true, text: 'by seed 3' })
})
