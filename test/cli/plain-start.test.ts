import { deepStrictEqual } from 'node:assert'
import fc from 'fast-check'
import t from 'tap'
import { parsePlainStart } from '../../src/cli/plain-start.ts'
import { START_OPTIONS } from '../../src/cli/start.ts'
import { parsed } from './parsed.ts'

const words = (line: string) => line.split(' ').filter((word) => word !== '')

t.test('the usual command lines of a broker are parsed without yargs', async (t) => {
  t.strictSame(parsePlainStart([]), { brokers: 1 })
  t.strictSame(parsePlainStart(words('start -p 0 --data-dir /data --topic a:1 --topic b -c x=1 --log-level warn')), {
    brokers: 1,
    port: 0,
    dataDir: '/data',
    topic: ['a:1', 'b'],
    set: ['x=1'],
    logLevel: 'warn',
  })
})

t.test('other commands, help and mistakes are left to yargs', async (t) => {
  const lines = [
    'topics list',
    'start --help',
    '--version',
    '--port',
    '--port=1',
    '--port x',
    '--port 1 --port 2',
    '--prot 1',
    '--log-level loud',
    '--controls 1 --metrics 2',
    'start start',
  ]
  for (const line of lines) t.equal(parsePlainStart(words(line)), undefined, line)
})

t.test('yargs parses each accepted command line to the same arguments', async (t) => {
  const names = Object.keys(START_OPTIONS)
  const flag = fc.constantFrom(...names.map((name) => `--${name}`), '-p', '-d', '-c', '-l', '-config-file')
  const value = fc.oneof(
    fc.constantFrom('0', '7', '007', '1e3', '0x10', '-1', '--', 'true', 'help', 'start', 'info', 'json', '3.9'),
    fc.constantFrom('', ' ', 'a=b', '"a"', "'a'", 'a "b"', 'a.b', 'a,b', 'C:\\a b'),
    fc.string({ maxLength: 4 }),
  )
  const keys = names.map((name) => name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase()))
  let accepted = 0
  await fc.assert(
    fc.asyncProperty(
      fc.boolean(),
      fc.array(fc.tuple(flag, value), { minLength: 1, maxLength: 3 }),
      async (named, pairs) => {
        const line = [...(named ? ['start'] : []), ...pairs.flat()]
        const plain = parsePlainStart(line)
        if (plain === undefined) return
        accepted++
        const byYargs = await parsed(line)
        deepStrictEqual(plain, Object.fromEntries(Object.entries(byYargs).filter(([key]) => keys.includes(key))))
      },
    ),
    { seed: 1, numRuns: 2000 },
  )
  t.ok(accepted > 200, `${accepted} lines were compared`)
})
