import { deepStrictEqual, match, ok } from 'node:assert'
import * as fc from 'fast-check'
import t from 'tap'
import type { LazyRecord } from '../../../protocol/records/lazy-record.ts'
import { HttpError } from '../../../src/http/routes.ts'
import { FieldSearch } from '../../../src/tools/console/records/filter/by-field.ts'
import { BytePatterns } from '../../../src/tools/console/records/filter/byte-patterns.ts'
import { type Hit, marksOf } from '../../../src/tools/console/records/filter/marks.ts'
import { type Condition, MAX_FILTER_LENGTH, parseFilter } from '../../../src/tools/console/records/filter/parse.ts'
import { shownText } from '../../../src/tools/records/appearance.ts'

/**
 * Applies a filter to a record whose value is `json`. Returns the filter's result, and the matched text with each match
 * enclosed in « and ».
 */
function tested(filter: string, json: string) {
  const hits: Hit[] = []
  const record = { headerCount: 0, headerBytes: Buffer.alloc(0) } as LazyRecord
  const candidate = { record, key: { bytes: null }, value: { bytes: Buffer.from(json) }, hits, parsed: {} }
  const verdict = new FieldSearch(parseFilter(filter)).test(candidate)
  const pieces = marksOf(hits)[0]?.pieces ?? []
  return { verdict, marked: pieces.map((piece, at) => (at % 2 === 1 ? `«${piece}»` : piece)).join('') }
}

const quoted = (text: string) => `"${text.replace(/["\\]/g, '\\$&')}"`

t.test(
  'a condition that is written out as filter text, with quotes and parentheses, parses back to the same condition',
  async (t) => {
    const text = fc.string({ unit: fc.constantFrom(...'a1 ."\'\\()=[é'), maxLength: 4 })
    const comparison = fc
      .record({
        name: text,
        rest: fc.array(fc.oneof(text, fc.nat(9)), { maxLength: 2 }),
        operator: fc.constantFrom('=', '<', '<=', '>', '>=', 'contains'),
        value: text,
      })
      .map(({ name, rest, operator, value }): Condition => {
        const steps = rest.map((step) => (typeof step === 'number' ? `[${step}]` : `.${quoted(step)}`))
        const field = quoted(name) + steps.join('')
        return { kind: 'comparison', field, source: 'value', path: [name, ...rest], operator, value, isQuoted: true }
      })
    const { condition } = fc.letrec<{ condition: Condition }>((tie) => ({
      condition: fc.oneof(
        { maxDepth: 3 },
        comparison,
        tie('condition').map((term): Condition => ({ kind: 'not', term })),
        fc
          .tuple(fc.constantFrom('and', 'or'), tie('condition'), tie('condition'))
          .map(([kind, ...terms]) => ({ kind, terms })),
      ),
    }))
    const print = (each: Condition): string => {
      if (each.kind === 'comparison') return `${each.field} ${each.operator} ${quoted(each.value)}`
      return each.kind === 'not' ? `NOT ${print(each.term)}` : `( ${each.terms.map(print).join(` ${each.kind} `)} )`
    }
    const property = fc.property(condition, (each) => deepStrictEqual(parseFilter(print(each)), each))
    await t.resolves(fc.assert(property, { numRuns: 300 }))
  },
)

t.test(
  'any text either parses as a filter that can be applied, or is refused with an error position inside the text',
  async (t) => {
    const words = [
      'a',
      'key',
      'header',
      '__proto__',
      ' and ',
      ' or ',
      'not ',
      ' contains ',
      ' = 1',
      '1e999',
      ...'.[]()=!<>"\'\\ 0*\ud83d',
    ]
    const property = fc.property(fc.array(fc.constantFrom(...words), { maxLength: 12 }), (tokens) => {
      const filter = tokens.join('')
      try {
        tested(filter, '{"a":[{"a":1},"1e999"]}')
      } catch (error) {
        ok(error instanceof HttpError && error.status === 400, error as Error)
        match(error.message, /^The filter has a mistake at column \d+: /)
        ok(Number(/\d+/.exec(error.message)) <= filter.length + 1)
      }
    })
    await t.resolves(fc.assert(property, { numRuns: 2000 }))
  },
)

t.test('the work of parsing a filter is linear in its length, even if the filter is deeply nested', async (t) => {
  const { exec } = RegExp.prototype
  let calls = 0
  t.teardown(() => {
    RegExp.prototype.exec = exec
  })
  RegExp.prototype.exec = function (this: RegExp, text: string) {
    calls++
    return exec.call(this, text)
  }
  for (const piece of ['(', 'not ', '(a=1 or ', 'a.', '"\\']) {
    calls = 0
    t.throws(() => parseFilter(piece.repeat(MAX_FILTER_LENGTH).slice(0, MAX_FILTER_LENGTH)), /at column/)
    t.ok(calls <= 4 * MAX_FILTER_LENGTH, `a filter that repeats ${piece} needs ${calls} matches`)
  }
})

t.test('the error for an invalid filter gives the column and says what was expected there', async (t) => {
  const mistakes = {
    'cents >': /column 8: expected a value, got the end/,
    'cents 5': /column 7: expected =, .* got "5"/,
    'city = New York': /column 12: expected "and", "or" or the end \(put a value with spaces in quotes\), got "York"/,
    'a = "open': /column 5: the quote is not closed/,
    '(a = 1': /column 7: expected "and", "or" or "\)"/,
    'a = 1 && b = 2': /column 7: .* got "&&"/,
    'header = x': /column 7: expected a dot and the name of a header/,
    'process.exit(1)': /column 13: expected =/,
    ['a'.repeat(501)]: /more than 500 characters/,
  }
  for (const [filter, message] of Object.entries(mistakes)) t.throws(() => parseFilter(filter), message)
})

t.test(
  'a search filter compares numbers exactly, orders strings by their characters, and finds a value anywhere in an array',
  async (t) => {
    const json = `{"id":9007199254740993,"total":10.50,"big":"12","state":"PAID","at":"2026-01-31T18:30:00Z","note":null,
    "not":true,"key":"own","items":[{"sku":"a","n":1},{"sku":"b.c","n":2}],"tags":["x","y"]}`
    const matching = [
      ...['id = 9007199254740993', 'id > 9007199254740992', 'total == 10.5', 'total<=1.05e1', 'big > 9', 'big < "9"'],
      ...['state = PAID', "state != 'paid'", 'state contains pai', 'at >= 2026-01-31', 'not = true', 'value.key = own'],
      ...['note = null', 'absent = null', 'absent != 1', 'items.sku = b.c', 'items[0].n = 1', 'tags = y', 'key = null'],
      ...['id = 1 and id = 2 or big = 12', 'not (id = 1 or id = 2)', 'value contains "B.C"', 'constructor = null'],
    ]
    const others = [
      ...['id = 9007199254740992', 'state = paid', 'state > 1', 'total > abc', 'absent < 1', 'items[1].n = 1'],
      ...['items = null', 'note = "null"', 'id = 1 and (id = 2 or big = 12)', 'state contains .*', 'tags != x'],
    ]
    t.strictSame(
      [...matching, ...others].filter((filter) => tested(filter, json).verdict === true),
      matching,
    )
  },
)

t.test('two times are compared as times, and their zones count if both have one', async (t) => {
  const json = '{"at":"2026-01-31T18:30:00.250Z","local":"2026-01-31 18:30:00","clock":"18:30:00.000","id":"18:30x"}'
  const matching = [
    ...['at >= 2026-01-31T18:30:00Z', 'at = 2026-01-31T19:30:00.25+01:00', 'at < 2026-01-31T14:00-0500'],
    ...['at < 2026-01-31T18:30:00.2500001Z', 'at > "2026-01-31 18:30"', 'local = 2026-01-31T18:30:00+09:00'],
    ...['clock = 18:30', 'at < 2026-02', 'id > 18:30'],
  ]
  const others = ['at < 2026-01-31T18:30:00Z', 'at < 2026-01-31T19:00:00+01:00', 'at = 18:30:00.250Z', 'id = 18:30']
  t.strictSame(
    [...matching, ...others].filter((filter) => tested(filter, json).verdict === true),
    matching,
  )
})

t.test('JSON is shown without the escapes that it does not need, and keeps its value', async (t) => {
  const asPython = (text: string) =>
    JSON.stringify(text).replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
  const text = fc.string({ unit: fc.constantFrom(...'aü東😀"\\/u0\n\u202e') })
  const property = fc.property(text, (value) => {
    const stored = asPython(value)
    deepStrictEqual(JSON.parse(shownText(stored)), value)
    ok(!shownText(stored).includes('\u202e'))
    ok(new BytePatterns(value).exec(stored))
  })
  await t.resolves(fc.assert(property))
  t.equal(shownText(asPython('Müller 😀')), '"Müller 😀"')
  t.equal(shownText('C:\\u00fc'), 'C:\\u00fc')
  t.equal(new BytePatterns(`${'\\'.repeat(199)}x`).exec('\\'.repeat(1000)), null)
})

t.test(
  'the filter "a = 1" gives an error for a record value with invalid JSON, but "a = 1 or key = null" still matches if the key is null',
  async (t) => {
    t.match(tested('a = 1', '{"a":').verdict, /^it is not JSON/)
    t.match(tested('a != 1', '{"a":').verdict, /^it is not JSON/)
    t.equal(tested('a = 1 and key = k', '{"a":').verdict, false)
    t.equal(tested('a = 1 or key = null', '{"a":').verdict, true)
  },
)

t.test(
  'the fields that match a filter are highlighted, and a long stretch of text before the first match is omitted',
  async (t) => {
    const json = `{"tax": 12, "note": "${'.'.repeat(400)}", "cents": 12, "state": "PAID"}`
    t.equal(tested('state = PAID and cents > 10', json).marked, '….............", «"cents": 12», «"state": "PAID"»}')
    t.equal(tested('(tax = 12 and cents = 1) or state contains ai', json).marked, '… 12, "state": "P«AI»D"}')
  },
)
