import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { compilePattern, compileSearch } from '../../../src/base/patterns/pattern.ts'
import { Programs } from '../../../src/base/patterns/programs.ts'

const invalid = { code: ErrorCode.INVALID_REGULAR_EXPRESSION }

t.test('a pattern has the syntax of RE2, and matches whole texts', async (t) => {
  t.same(['Orders-1', 'orders-12', 'x-orders-1'].map(compilePattern('(?i)orders-[[:digit:]]')), [true, false, false])
  for (const pattern of ['(', 'a)(b', '(a)\\1', 'a(?=b)']) t.throws(() => compilePattern(pattern), invalid, pattern)
})

t.test('matching finishes for a pattern on which a backtracking engine needs exponential time', async (t) => {
  t.same([`${'a'.repeat(5000)}!`, 'a'.repeat(5000)].map(compilePattern('(a+)+')), [false, true])
})

t.test('a regular expression is refused if its repetitions would make its compiled form huge', async (t) => {
  t.ok(compilePattern('[a-z]{1,249}(-\\d{2}){3}')('orders-01-02-03'))
  t.throws(() => compilePattern('a{1000}'.repeat(100)), { ...invalid, message: /size is above 40000/ })
  t.throws(() => compilePattern(`(${'ab?'.repeat(100)}){1000}`), invalid)
})

t.test(
  'a regular expression may have many repetitions such as {1,10}, but is refused if nested repetitions make it too costly to compile',
  async (t) => {
    t.ok(compilePattern('([a-z]+[.]){1,10}([a-z]+-){0,10}(v[0-9]+[.]){0,10}events')('shop.eu-v1.events'))
    const part = '[0-9a-fA-F]{1,4}'
    const forms = [1, 2, 3, 4, 5, 6].map((count) => `(${part}:){1,${count}}(:${part}){1,${7 - count}}`)
    t.ok(compileSearch(`^((${part}:){7}${part}|${forms.join('|')})$`).isIn('2001:db8::1'))
    t.throws(
      () => compilePattern(`((${'a'.repeat(50)}){30}[)]){30}`),
      invalid,
      'a parenthesis in a class ends no group',
    )
  },
)

t.test('a short pattern that is expensive to compile or to run is refused', async (t) => {
  const expensive = {
    'Unicode classes': `(?i)${'[\\pL\\pN]'.repeat(3500)}`,
    'copies of a Unicode class': '\\pL{1000}'.repeat(3),
    'ranges whose case is ignored': `(?i)${'[B-\\x{1E900}]'.repeat(10)}`,
    'optional parts': '(?:a?){1000}'.repeat(10),
    'empty alternatives': '(?:a|){1000}'.repeat(10),
    'unfinished named classes': '[[:'.repeat(10_000),
  }
  for (const [what, pattern] of Object.entries(expensive))
    t.throws(() => compilePattern(pattern), { ...invalid, message: /size is above 40000/ }, what)
  t.ok(compilePattern('(?i)[\\pL\\pN._-]{1,249}')('Größe-1'))
})

t.test(
  'a regular expression that lists 200 topic names matches them, but throws on a 30,000-character input because matching would be too costly',
  async (t) => {
    const matches = compilePattern(`^${Array.from({ length: 200 }, (_, index) => `topic-${index}`).join('|')}`)
    t.same(['topic-0', 'topic-199', 'topic-200'].map(matches), [true, true, false])
    t.throws(() => matches('t'.repeat(30_000)), { ...invalid, message: /limit of 10000000/ })
  },
)

t.test(
  'cached patterns share one memory limit, which also counts the automaton states that matching creates',
  async (t) => {
    const programs = new Programs(100_000)
    const programOf = (source: string) => programs.run(source, 1, (program) => program)
    const [used, unused] = [programOf('used'), programOf('unused')]
    for (let index = 0; index < 50; index++) for (const source of [`other-${index}`, 'used']) programOf(source)
    t.ok(programs.heldBytes <= 100_000)
    t.equal(programOf('used'), used)
    t.not(programOf('unused'), unused)

    const text = Array.from({ length: 200 }, (_, index) => index.toString(2)).join('')
    programs.run('[01]*1[01]{12}', 1, (program) => program.testExact(text))
    t.not(programOf('used'), used, 'the states of one pattern have displaced all others')
  },
)
