import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { compilePattern } from '../../src/base/pattern.ts'

const invalid = { code: ErrorCode.INVALID_REGULAR_EXPRESSION }

t.test('a pattern has the syntax of RE2, and matches whole texts', async (t) => {
  t.same(['Orders-1', 'orders-12', 'x-orders-1'].map(compilePattern('(?i)orders-[[:digit:]]')), [true, false, false])
  for (const pattern of ['(', 'a)(b', '(a)\\1', 'a(?=b)']) t.throws(() => compilePattern(pattern), invalid, pattern)
})

t.test('a pattern that takes a backtracking engine exponential time is matched', async (t) => {
  t.same([`${'a'.repeat(5000)}!`, 'a'.repeat(5000)].map(compilePattern('(a+)+')), [false, true])
})

t.test('a pattern whose repetitions would compile to a huge program is refused', async (t) => {
  t.ok(compilePattern('[a-z]{1,249}(-\\d{2}){3}')('orders-01-02-03'))
  t.throws(() => compilePattern('a{1000}'.repeat(100)), { ...invalid, message: /50000 characters/ })
  t.throws(() => compilePattern(`(${'ab?'.repeat(100)}){1000}`), invalid)
})
