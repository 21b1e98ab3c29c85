import { existsSync } from 'node:fs'
import t from 'tap'
import { mutated } from '../sim/mutation-run.ts'
import { PLANTED_BUGS } from './bugs.ts'

t.test('each bug of npm run planted-bugs can still be inserted, and the tests that it names exist', async (t) => {
  for (const bug of PLANTED_BUGS) {
    t.doesNotThrow(() => mutated(bug.file, [bug]), bug.name)
    for (const path of bug.tests) t.ok(existsSync(path), path)
  }
})
