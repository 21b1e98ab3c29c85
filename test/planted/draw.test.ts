import t from 'tap'
import { bugsIn, draw, withSwitches } from './draw.ts'
import { catchingTest } from './drawn-run.ts'
import { comparison, condition, side, strikes, switches } from './switches.ts'

const SOURCE = `function clamp(value) { // größer
  let result = value
  if ((value + 1) > 3) result = 0
  else logger.debug(value < 0 ? 'negative' : 'small')
  return result
}`

t.test('each drawn bug changes only its own place, and only while it is switched on', async (t) => {
  const bugs = bugsIn('a.ts', SOURCE)
  const build = new Function('planted', 'logger', `return ${withSwitches(SOURCE, bugs)}`)
  const clamp = build({ comparison, condition, strikes }, { debug() {} })
  const resultsWith = (bug?: string) => {
    switches.active = bug
    return [1, 2, 3].map(clamp)
  }
  t.strictSame(Object.fromEntries(bugs.map(({ name }) => [name, resultsWith(name)])), {
    'a.ts:3:7:true': [0, 0, 0],
    'a.ts:3:7:false': [1, 2, 3],
    'a.ts:3:7:boundary': [1, 0, 0],
    'a.ts:3:24:removed': [1, 2, 3],
  })
  t.strictSame(resultsWith(), [1, 2, 0])
  switches.reached.clear()
  clamp(1)
  t.strictSame([...switches.reached], ['a.ts:3:7:true'], 'the other bugs make no difference for this value')
})

t.test('a drawn bug drops one side of && or ||, and without it the sides keep their values', async (t) => {
  const source = 'function decide(a, b, c, d) {\nreturn (a && b && c) || d }'
  const bugs = bugsIn('a.ts', source)
  const decide = new Function('planted', `return ${withSwitches(source, bugs)}`)({ side })
  const resultsWith = (bug?: string) => {
    switches.active = bug
    return [decide(0, 1, 2, 0), decide(1, 0, 2, 0), decide(1, 1, 0, 0), decide(1, 1, 2, 0), decide(0, 0, 0, 3)]
  }
  t.strictSame(Object.fromEntries(bugs.map(({ name }) => [name, resultsWith(name)])), {
    'a.ts:2:8:dropped-from-or': [0, 0, 0, 0, 3],
    'a.ts:2:9:dropped-from-and': [2, 0, 0, 2, 3],
    'a.ts:2:14:dropped-from-and': [0, 2, 0, 2, 3],
    'a.ts:2:19:dropped-from-and': [0, 0, true, 2, 3],
    'a.ts:2:25:dropped-from-or': [0, 0, 0, 2, false],
  })
  t.strictSame(resultsWith(), [0, 0, 0, 2, 3])
})

t.test('a seed determines which bugs are drawn', async (t) => {
  const items = Array.from({ length: 100 }, (_, index) => index)
  t.equal(new Set(draw(items, 10, 1)).size, 10)
  t.strictSame(draw(items, 10, 1), draw(items, 10, 1))
  t.notSame(draw(items, 10, 1), draw(items, 10, 2))
  t.strictSame(draw(items, 101, 1), items)
})

t.test('a test that fails only once, or also without the bug, has not caught the bug', async (t) => {
  const tests = [{ index: 0, title: 'a test', reached: ['bug'], cpuMs: 1, idleMs: 0 }]
  const verdict = (fails: (bug: string | undefined, run: number) => boolean) => {
    let run = 0
    return catchingTest(
      { stop() {}, firstFailure: async (_, [first], bug) => (fails(bug, run++) ? first : undefined) },
      { file: 'a.test.ts', tests },
      'bug',
    )
  }
  t.equal(await verdict((bug) => bug !== undefined), tests[0])
  t.equal(await verdict((_, run) => run === 0), undefined)
  t.equal(await verdict(() => true), undefined)
  t.equal(await verdict((_, run) => run !== 2), undefined, 'it passes only once in a new process')
})
