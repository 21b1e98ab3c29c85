import t from 'tap'
import { mutated, verdictOf } from './mutation-run.ts'
import { MUTATIONS } from './mutations.ts'

t.test(
  'mutation tests insert bugs by search and replace, and each search string occurs exactly once in its source file',
  async (t) => {
    t.ok(MUTATIONS.length >= 10)
    t.equal(new Set(MUTATIONS.map(({ name }) => name)).size, MUTATIONS.length)
    for (const { name, patches } of MUTATIONS) {
      for (const { file, replace } of patches) t.ok(mutated(file, patches).includes(replace), name)
    }
  },
)

t.test('a mutation test does not count a bug as detected just because a simulator worker crashed', async (t) => {
  const crash = { seed: 1, violation: { kind: 'crash', message: 'the worker exited with code 1' } }
  const loss = { seed: 2, violation: { kind: 'a record changed', message: 'offset 7' } }
  t.match(verdictOf([crash], 1), { isFound: false, text: /^NOT found .* exited with code 1$/ })
  t.match(verdictOf([crash, loss], 2), { isFound: true, text: /by seed 2: a record changed/ })
})
