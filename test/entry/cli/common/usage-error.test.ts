import t from 'tap'
import { createProgram } from '../../../../src/entry/cli/program.ts'
import { allCommands } from '../../../../src/entry/cli/tools.ts'

/**
 * Parses an invalid command line and returns its usage error. If the line is accepted by mistake, the command can do no
 * harm, because it has no server to connect to.
 */
const refusal = async (line: string): Promise<string[]> => {
  try {
    const words = line.split(' ').filter((word) => word !== '')
    await createProgram(words, await allCommands(words))
      .middleware((args) => {
        args.bootstrapServer = { servers: 'none', security: {}, timeoutMs: undefined }
      })
      .parseAsync()
  } catch (error) {
    t.equal((error as Error).name, 'CommandError', line)
    return (error as Error).message.split('\n')
  }
  throw new Error(`${line} was accepted`)
}

t.test('the error for a misspelt command or option suggests the correct spelling', async (t) => {
  const lines: [string, string, string][] = [
    ['topic list', 'Unknown command: topic. Did you mean "odradek topics list"?', 'See odradek --help.'],
    [
      'topics creat x',
      'Unknown command: topics creat. Did you mean "odradek topics create x"?',
      'See odradek topics --help.',
    ],
    ['topics ls', 'Unknown command: topics ls. Did you mean "odradek topics list"?', 'See odradek topics --help.'],
    [
      'groups reset g',
      'Unknown command: groups reset. Did you mean "odradek groups reset-offsets g"?',
      'See odradek groups --help.',
    ],
    [
      'consume t --form-beginning',
      'Unknown option: --form-beginning. Did you mean --from-beginning?',
      'See odradek consume --help.',
    ],
    ['start --prot 3', 'Unknown option: --prot. Did you mean --port?', 'See odradek start --help.'],
    ['cluster --old-style x --b-c', 'Unknown options: --old-style, --b-c.', 'See odradek cluster --help.'],
    ['topics list a b', 'Unexpected: a b', 'See odradek topics list --help.'],
    ['storage format', 'Missing: --cluster-id', 'See odradek storage format --help.'],
    ['topics delete', 'Missing: the name of a topic', 'See odradek topics delete --help.'],
    ['produce', 'Missing: the name of a topic', 'See odradek produce --help.'],
    ['consume -e', 'Missing: the name of a topic', 'See odradek consume --help.'],
    [
      'consume -t orders',
      'Missing: the name of a topic. -t is --timestamp here: write "odradek consume orders".',
      'See odradek consume --help.',
    ],
    ['consume -t 2026-01-31', 'Missing: the name of a topic', 'See odradek consume --help.'],
    ['produce -t orders', 'Unknown option: -t. Did you mean --topic?', 'See odradek produce --help.'],
    ['produce x --acks 2', 'acks "2": choose one of 0, 1, all.', 'See odradek produce --help.'],
  ]
  for (const [line, first, last] of lines) {
    const message = await refusal(line)
    t.equal(message[0], first)
    t.equal(message.at(-1), last)
    t.ok(message.length <= 3, 'at most three lines')
  }
})

t.test('the error for a missing subcommand lists all subcommands', async (t) => {
  const message = await refusal('features')
  t.strictSame(message, [
    'Missing command: features list or set.',
    'Commands:',
    '  odradek features list         list the features with their levels',
    '  odradek features set <level>  set the level of a feature; 0 switches it off',
    'See odradek features --help.',
  ])
  t.match(await refusal('dump-log'), ['Missing: <files..>', 'Usage: odradek dump-log <files..>', /--help/])
})

t.test('a word that names a property of Object.prototype is an unknown command', async (t) => {
  t.equal((await refusal('topics constructor'))[0], 'Unknown command: topics constructor.')
})

t.test('elect refuses --partition together with --all', async (t) => {
  t.same(await refusal('elect --unclean --all --partition 0'), [
    '--partition cannot be combined with --all: name its topic with --topic.',
  ])
})

t.test('a file of settings in the wrong place gets a hint at --config', async (t) => {
  for (const line of ['start server.properties', 'server.properties', 'start -c server.properties'])
    t.match((await refusal(line))[0], /write --config server\.properties\.$/, line)
  t.equal((await refusal('start -c num.partitions'))[0], '--set num.partitions: write it as key=value.')
})
