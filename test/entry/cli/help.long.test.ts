import { existsSync } from 'node:fs'
import t from 'tap'
import { EXAMPLES } from '../../../src/entry/cli/help/examples.ts'
import { run } from '../../node/broker-process.ts'
import { parsed, printed } from './parsed.ts'

const helpOf = (command: string) => printed([...command.split(' '), '--help'])
const headingsOf = async (command: string) => (await helpOf(command)).match(/^[A-Z][a-z ]+:$/gm)

async function commandsBelow(...path: string[]): Promise<string[]> {
  const help = await printed([...path, '--help'])
  const [, examples, listed = ''] = /\nExamples:\n(.*?)\n\n(.*)/s.exec(help) ?? []
  if (!examples?.includes(['odradek', ...path].join(' '))) throw new Error(`${path.join(' ')} has no example`)
  const names = [...listed.matchAll(new RegExp(`^  ${['odradek', ...path].join(' ')} ([a-z-]+)`, 'gm'))]
  const found = []
  for (const [, name] of names) found.push([...path, name].join(' '), ...(await commandsBelow(...path, name!)))
  return found
}

t.test('the overview fits a screen, and names every command but no option of start', async (t) => {
  const help = await printed(['--help'])
  const lines = help.split('\n')
  t.ok(lines.length <= 50)
  t.strictSame(
    lines.slice(0, -1).filter(({ length }) => length > 80),
    [],
  )
  t.notMatch(help, '--data-dir')
  const completed = (await run(['--get-yargs-completions', 'odradek', ''])).stdout.match(/^[a-z][a-z-]+/gm)!
  t.ok(completed.includes('doctor'))
  t.strictSame(
    completed.filter((name) => !help.includes(`odradek ${name}`)),
    [],
  )
})

t.test('every command has an example, and every example parses', async (t) => {
  t.ok((await commandsBelow()).includes('groups reset-offsets'))
  for (const line of EXAMPLES) {
    const { console: _optionalPort, ...args } = await parsed(line.replace(/ <.*/, '').split(' '))
    t.notOk(Object.values(args).includes(''), `each option has its value: ${line}`)
  }
})

t.test('the help says what a command does, and leaves out empty defaults', async (t) => {
  t.match(await helpOf('run'), /^odradek run .*\n\nstart a broker/)
  await t.rejects(parsed(['run', '--prot']), /-- COMMAND\nSee odradek run --help/)
  const help = await helpOf('produce')
  t.match(help, '[default: "all"]')
  t.notMatch(help, /default: (false|\[\])/)
})

t.test('the options of a command precede the shared ones, and all those of start are in groups', async (t) => {
  t.strictSame(await headingsOf('topics create'), ['Examples:', 'Positionals:', 'Options:', 'Connection:', 'Help:'])
  t.match((await headingsOf('start'))!.slice(1, 3), ['Broker:', 'Configuration:'])
  t.match(await helpOf('chaos'), /--seed .*--kill-app.*Broker:/s)
})

t.test('each help shows its examples first, has no type tags, and names a page that exists', async (t) => {
  for (const name of ['', ...(await commandsBelow())]) {
    const help = await printed([...name.split(' ').filter(Boolean), '--help'])
    t.equal(/^[A-Z][a-z ]+:$/m.exec(help)![0], 'Examples:', name)
    t.notMatch(help, / {2}\[(string|number|boolean|array)\]/, name)
    t.ok(existsSync(/\nManual: (.*)$/.exec(help)![1]!), name)
    if (
      /(^cluster| (list|describe|status|info|replication|offsets|replicas|find-hanging))$/.test(name) &&
      !name.startsWith('control')
    )
      t.match(help, /^ +--json /m, name)
  }
  const { stdout } = await run(['topics', '--help'])
  t.ok(existsSync(/\nManual: (.*)/.exec(stdout)![1]!), 'also from the bundle')
})

t.test('the habits of kcat and rpk work', async (t) => {
  const parse = (line: string) => parsed(line.split(' '))
  t.match(await parse('topics create a -p 3 -r 1 -c x=y'), { partitions: 3, replicationFactor: 1, config: ['x=y'] })
  t.match(await parse('consume a -p 0 -c 1 -t -2h'), { partition: 0, maxMessages: 1, timestamp: '-2h' })
  t.match(await parse('produce a -p 2'), { partition: 2 })
  t.equal(await printed(['version']), await printed(['--version']))
})
