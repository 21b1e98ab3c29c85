import * as fc from 'fast-check'
import t from 'tap'
import { parseExactJson } from '../../../src/base/json/parse.ts'
import { printJson, withNumbers } from '../../../src/base/json/value.ts'

const parse = (text: string, allowsComments = false) =>
  parseExactJson(text, { maxDepth: 50, allowsComments, fail: (problem) => new SyntaxError(problem) })

t.test('the parser accepts every text that JSON.parse accepts, and returns the same value', async (t) => {
  const outcome = (read: () => unknown) => {
    try {
      return JSON.stringify(read())
    } catch (error) {
      return /too large|exceeds/.test(String(error)) ? undefined : (error as Error).name
    }
  }
  const inserted = fc.constantFrom('', '', ...'"\\,:[]{}0-.eu/ \n\t')
  const agrees = fc.property(fc.json({ maxDepth: 3 }), fc.nat(), fc.nat(1), inserted, (json, place, removed, added) => {
    const at = place % json.length
    const text = json.slice(0, at) + added + json.slice(at + removed)
    const own = outcome(() => withNumbers(parse(text), Number))
    return own === undefined || own === outcome(() => JSON.parse(text))
  })
  await t.resolves(fc.assert(agrees, { numRuns: 500 }))
})

t.test('numbers keep their original notation, and object keys keep their order', async (t) => {
  const text =
    '{"b":[1.0,-0,-0.0,1E2,0.10,99999999999999999.99,12345678901234567890],"404":{"2":1,"1":2},"__proto__":1}'
  t.equal(printJson(parse(text)), text)
})

t.test('a parse error names its line and column, whether lines end with LF, CRLF or CR', async (t) => {
  for (const end of ['\n', '\r\n', '\r'])
    t.throws(() => parse(['{', '  "a": 1,', '}'].join(end)), {
      message: 'expected a key in double quotes, got "}" (line 3, column 1)',
    })
  t.throws(() => parse('/* a\n */ // b\n[tru]', true), { message: 'expected a value, got "tru" (line 3, column 2)' })
  t.throws(() => parse('"\\d"'), { message: /a backslash that begins no escape.*\(column 2\)/ })
  t.throws(() => parse('// a\n1'), { message: 'got "/" (line 1, column 1)' })
  t.throws(() => parse('1e-99999'), { message: 'whose length or exponent exceeds 1000' })
})
