// Runs each script of command-lines.js first with Apache Kafka's tools and then with Odradek's, and compares the
// results line by line.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { eventually, run, scenario } from '../../lib/runner.js'
import { FILES, LIVE_GROUP, SCRIPTS } from './command-lines.js'
import { normalize } from './normalize.js'
import { BINARY, ours, startApacheTools } from './tools.js'

const DEADLINE_MS = 240_000
const apache = startApacheTools()
const dir = mkdtempSync(join(tmpdir(), 'odradek-tools-'))
process.once('exit', () => rmSync(dir, { recursive: true, force: true }))

function parse(line, bootstrap) {
  const [, mark, command, input = ''] = /^([~!]?) *(.*?)(?: <<< (.*))?$/.exec(line)
  const expanded = command.replaceAll('$B', `--bootstrap-server ${bootstrap}`).replaceAll('$DIR', dir)
  return { line, mark, words: expanded.split(' '), input: input.replaceAll('|', '\n') }
}

async function runScript(tools, commands) {
  rmSync(join(dir, 'data'), { recursive: true, force: true })
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(dir, name), text.replaceAll('$DIR', dir))
  const results = []
  for (const { mark, words, input } of commands) {
    const result = normalize(words, await (mark === '!' ? apache : tools)(words, input))
    results.push(mark === '~' ? { ...result, message: result.message !== '' } : result)
  }
  return results
}

async function compare(script, { bootstrap, note }) {
  const commands = script
    .trim()
    .split(/\n\s*/)
    .map((line) => parse(line, bootstrap))
  const expected = await runScript(apache, commands)
  const actual = await runScript(ours, commands)
  const differences = commands.flatMap(({ line }, index) =>
    isDeepStrictEqual(actual[index], expected[index])
      ? []
      : `${line}\n  Apache Kafka: ${JSON.stringify(expected[index])}\n  Odradek:      ${JSON.stringify(actual[index])}`,
  )
  const own = commands.flatMap(({ mark }, index) => (mark === '!' ? [] : { mark, code: expected[index].code }))
  const [failing, reworded] = [own.filter(({ code }) => code !== 0), own.filter(({ mark }) => mark === '~')]
  note(`${own.length} command lines; ${failing.length} exit with an error; ${reworded.length} with our own message`)
  assert(differences.length === 0, differences.join('\n'))
}

for (const [name, script] of Object.entries(SCRIPTS))
  scenario(name, (context) => compare(script, context), { deadlineMs: DEADLINE_MS })

scenario(
  'groups with a member',
  async (context) => {
    const server = ['--bootstrap-server', context.bootstrap]
    await ours(['kafka-topics', ...server, '--create', '--topic', 'live', '--partitions', '2'], '')
    const words = ['kafka-console-consumer', ...server, '--topic', 'live', '--group', 'readers']
    const member = spawn(process.execPath, [BINARY, ...words], { stdio: 'ignore' })
    try {
      const describe = ['kafka-consumer-groups', ...server, '--describe', '--group', 'readers', '--state']
      await eventually('the group is stable', async () => (await ours(describe, '')).stdout.includes('Stable'))
      await compare(LIVE_GROUP, context)
    } finally {
      member.kill()
    }
  },
  { deadlineMs: DEADLINE_MS },
)

await run('tools', {
  brokerConfig: {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'offsets.topic.num.partitions': 1,
  },
})
