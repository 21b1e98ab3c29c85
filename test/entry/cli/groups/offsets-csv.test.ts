import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import t from 'tap'
import { offsetsCsv, readOffsetsCsv } from '../../../../src/entry/cli/groups/offsets-csv.ts'
import { temporaryDir } from '../../../temporary-dir.ts'

const home = temporaryDir()
const file = join(home, 'offsets.csv')
const read = (content: string | Buffer) => {
  writeFileSync(file, content)
  return readOffsetsCsv(file)
}

t.test(
  'CSV files of offsets are accepted in the formats in which Kafka’s tools, spreadsheets and editors save them',
  async (t) => {
    const rows = [
      { group: undefined, topic: 'orders', partition: 0, offset: 12 },
      { group: undefined, topic: 'orders', partition: 1, offset: 0 },
    ]
    const text = 'orders,0,12\norders,1,0\n'
    const utf16 = Buffer.from(`\ufeff${text}`, 'utf16le')
    const variants = [text, text.replaceAll('\n', '\r\n'), text.trimEnd(), `\ufeff${text}`, utf16, `\n${text}\n\n`]
    variants.push(text.replaceAll(',', ';'), text.replaceAll(',', '\t'), text.replaceAll(',', ', '))
    variants.push(
      '"orders","0","12"\n"orders","1","0"\n',
      `topic,partition,offset\n${text}`,
      'orders,0,12,,\norders,1,0,,\n',
    )
    for (const variant of variants) t.strictSame(read(variant), rows, JSON.stringify(variant.toString()))
  },
)

t.test('a malformed line is refused with its line number', async (t) => {
  const wrong: [string, RegExp][] = [
    ['', /has no offsets: write topic,partition,offset/],
    ['orders,0,1\norders,0\n', /line 2: write topic,partition,offset; got "orders,0"/],
    ['orders,0,-1', /line 1/],
    ['orders,0,1.000', /line 1/],
    ['a,b,c,0,1', /line 1/],
  ]
  for (const [text, message] of wrong) t.throws(() => read(text), { name: 'CommandError', message }, text)
  t.throws(() => readOffsetsCsv(join(home, 'missing.csv')), {
    name: 'CommandError',
    message: /missing\.csv cannot be read/,
  })
})

t.test('offsets that are formatted as CSV and then parsed are unchanged, for any group id', async (t) => {
  const row = fc.record(
    {
      group: fc.string({ minLength: 1 }).filter((name) => name.trim() === name && !/[\r\n]/.test(name)),
      topic: fc.stringMatching(/^[a-zA-Z0-9._-]{1,20}$/),
      partition: fc.nat(),
      offset: fc.nat(),
    },
    { noNullPrototype: true },
  )
  await fc.assert(
    fc.property(fc.array(row, { minLength: 1 }), (rows) => {
      t.strictSame(read(offsetsCsv(rows, { withGroup: true })), rows)
    }),
    { numRuns: 50 },
  )
})
