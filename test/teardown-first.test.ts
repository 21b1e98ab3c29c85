import { existsSync } from 'node:fs'
import t from 'tap'

t.test('the directory of a test is removed after its teardown', async (t) => {
  let dir = ''
  let wasThere = false
  await t.test('a test that starts something in its directory', async (t) => {
    dir = t.testdir()
    t.teardown(async () => {
      await new Promise(setImmediate)
      wasThere = existsSync(dir)
    })
    t.ok(existsSync(dir))
  })
  t.same([wasThere, existsSync(dir)], [true, false])
})
