import * as fc from 'fast-check'
import t from 'tap'
import { CLIENT_SETTINGS } from '../../../src/tools/console/page/client-settings.ts'
import { dateTime, duration, parseTime, ranges, size } from '../../../src/tools/console/page/format.ts'
import { type Block, blocksOf, indented, indentedText } from '../../../src/tools/console/page/parts/json.ts'
import { rebalanceLines } from '../../../src/tools/console/page/rebalances.ts'
import { withLineEndsOf } from '../../../src/tools/console/page/records/line-ends.ts'
import { runsOf } from '../../../src/tools/console/page/schemas/fold.ts'
import { sideBySide } from '../../../src/tools/console/page/schemas/side-by-side.ts'
import { sentence } from '../../../src/tools/console/sentence.ts'

t.test(
  'the console indents JSON like JSON.stringify, but does not round large numbers or drop duplicate keys',
  async (t) => {
    const property = fc.property(fc.jsonValue({ maxDepth: 5 }), fc.constantFrom(0, 1), (value, space) => {
      return indentedText(JSON.stringify(value, null, space)) === JSON.stringify(value, null, 2)
    })
    await t.resolves(fc.assert(property))
    t.equal(indentedText('{"a" :12345678901234567890,"a":1.50}'), '{\n  "a": 12345678901234567890,\n  "a": 1.50\n}')
    t.ok(indentedText('['.repeat(10_000) + ']'.repeat(10_000)).length < 1_100_000, 'deep nesting stays linear')
  },
)

t.test('JSON that is grouped for folding keeps its text, also if it is cut off or deeply nested', async (t) => {
  const textOf = (parts: Block['parts']): string =>
    parts.map((part) => ('parts' in part ? textOf(part.parts) : part.map(({ text }) => text).join(''))).join('')
  const keepsText = (json: string, minTokens = 0) => textOf(blocksOf(indented(json), minTokens)) === indentedText(json)
  const property = fc.property(fc.json({ maxDepth: 5 }), fc.nat(200), fc.nat(8), (json, length, minTokens) =>
    keepsText(json.slice(0, length), minTokens),
  )
  await t.resolves(fc.assert(property))
  t.ok(keepsText('['.repeat(10_000) + ']'.repeat(10_000)))
  t.match(blocksOf(indented('{"none":[],"items":["a,b",{"n":1}]}'), 0)[1], {
    size: 2,
    parts: { 1: { name: 'items', isArray: true, size: 2 } },
  })
})

t.test('a side-by-side diff keeps all lines of both texts, and marks only their differences', async (t) => {
  const lines = fc.array(fc.constantFrom('a', 'b', 'c'))
  const property = fc.property(lines, lines, (left, right) => {
    const pairs = sideBySide(left, right)
    const side = (which: 'left' | 'right') => pairs.flatMap((pair) => pair[which] ?? []).join()
    const areAligned = pairs.every((pair) => pair.isChanged || pair.left === pair.right)
    return areAligned && side('left') === left.join() && side('right') === right.join()
  })
  await t.resolves(fc.assert(property))
  const changed = sideBySide(['[', 'a', ']'], ['[', 'x,', 'a,', 'b', ']']).filter(({ isChanged }) => isChanged)
  t.same(
    changed.map(({ right }) => right),
    ['x,', 'b'],
  )
})

t.test('numbers are abbreviated correctly, even at the boundary between two units', async (t) => {
  t.same([0, 999, 1000, 999_999, 10_000_000, null].map(size), ['0 B', '999 B', '1.0 kB', '1.0 MB', '10.0 MB', '–'])
  t.same([0.25, 1500, 7_200_000, 604_800_000].map(duration), ['0.3 ms', '1.5 s', '2 h', '7 d'])
  t.same([-1, 9e15].map(dateTime), ['–', '9000000000000000'])
  t.equal(ranges([10, 0, 2, 1, 5]), '0–2, 5, 10')
})

t.test('a diff folds the unchanged lines, except for three lines on each side of a change', async (t) => {
  const runs = (lines: string) =>
    runsOf([...lines].map((line) => ({ isChanged: line === 'x' })))
      .map(({ start, end, isFolded }) => (isFolded ? `(${end - start})` : lines.slice(start, end)))
      .join('')
  t.equal(runs('..........x..........x.......'), '(7)...x...(4)...x...(4)')
  t.equal(runs('x........x.....'), 'x........x.....')
  t.equal(runs('............'), '............')
})

t.test(
  'the rebalance history of a group shows a join and the resulting rebalance as one entry, and names members by their client ids',
  async (t) => {
    const classic = 'billing-1-3f2b8c1e-5a6d-4e7f-8a9b-0c1d2e3f4a5b'
    const events = [
      ['join', `member ${classic} joined`],
      ['rebalance', `member ${classic} joined`],
      ['join', 'member AbC joined'],
      ['rebalance', `left: member ${classic}`],
    ].map(([event, reason]) => ({ atMs: 0, event: event!, reason: reason! }))
    const lines = rebalanceLines(events, [{ id: 'AbC', clientId: 'billing-2', host: '', partitions: [] }])
    t.same(
      lines.map(({ event, reason }) => `${event}: ${reason}`),
      ['rebalance: Client billing-1 joined', 'join: Client billing-2 joined', 'rebalance: Client billing-1 left'],
    )
  },
)

t.test('an error text shown in the web console ends with exactly one punctuation mark', async (t) => {
  t.same(['is it running?', 'it closed', 'Too few. (NOT_ENOUGH_REPLICAS)'].map(sentence), [
    'is it running?',
    'it closed.',
    'Too few (NOT_ENOUGH_REPLICAS).',
  ])
})

t.test(
  "the client configuration that the console suggests contains the cluster's security protocol and the user's name",
  async (t) => {
    const cluster = { bootstrapServers: 'a:1,b:2', usesTls: true, saslMechanism: 'SCRAM-SHA-512', user: "o'neil" }
    t.same(CLIENT_SETTINGS['Java (properties)']!(cluster), [
      'bootstrap.servers=a:1,b:2',
      'security.protocol=SASL_SSL',
      'sasl.mechanism=SCRAM-SHA-512',
      `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="o'neil" password="PASSWORD";`,
    ])
    t.match(CLIENT_SETTINGS.kcat!(cluster)[0], `-X 'sasl.username=o'\\''neil'`)
    t.same(CLIENT_SETTINGS.kcat!({ ...cluster, usesTls: false, saslMechanism: null }), ['kcat -L -b a:1,b:2'])
  },
)

t.test('an edit of one line keeps the ends of all lines, and a new line gets the usual end', async (t) => {
  const line = fc.record({ text: fc.constantFrom('a', 'b', 'c'), end: fc.constantFrom('\r\n', '\n', '\r') })
  const property = fc.property(fc.array(line, { minLength: 1 }), fc.nat(), (lines, chosen) => {
    const joined = (all: { text: string; end: string }[]) => all.map(({ text, end }) => text + end).join('')
    const edited = joined(lines.map((one, at) => (at === chosen % lines.length ? { ...one, text: 'new' } : one)))
    return withLineEndsOf(joined(lines), edited.replace(/\r\n?/g, '\n')) === edited
  })
  await t.resolves(fc.assert(property))
  t.equal(withLineEndsOf('a\r\nb\r\nc\nd', 'a\nnew\nb\nc\nd'), 'a\r\nnew\r\nb\r\nc\nd')
  t.equal(withLineEndsOf('a\r\nb\r\nc\nd', 'a\nc\nd'), 'a\r\nc\nd')
  t.equal(withLineEndsOf('a\nb', 'a\nb\nc'), 'a\nb\nc')
})

t.test('a time can be pasted as the console prints it', async (t) => {
  const ms = Date.UTC(2026, 0, 31, 18, 30, 5, 250)
  t.same([dateTime(ms), '2026-01-31T18:30:05.250Z', ' 2026-01-31 19:30:05.250+01:00'].map(parseTime), [ms, ms, ms])
  t.match(dateTime(parseTime('7:15')!), / 07:15:00.000$/)
  t.same(['2026-01-31T18:30:05.250000Z', '2026-01-31T19:30:05.250+0100'].map(parseTime), [ms, ms])
  t.same(['', '7', '2026-02-30 10:00', '25:00', 'soon'].map(parseTime), Array(5).fill(undefined))
})
