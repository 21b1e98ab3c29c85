// node transcript.js PAGE...: follows pages in the current project as their reader does, and compares what appears.
// With PAGE#HEADING it follows only what comes before that heading.
// $CLONE is the clone in which the reader has made the release. The pages use the default ports, so run this script in a
// network namespace of its own.
//   sh       Each command must succeed. A comment `# prints TEXT` is checked.
//   console  A line that begins with `$ ` is a command, and the lines below are its output.
//   text     Each line must have appeared in one of the terminals.
//   others   A block that begins with a comment that names a file is saved as that file.
import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { eventually } from '../../lib/runner.js'

const { CLONE, ALL_EXAMPLES } = process.env
// Getting started names this warning of kafkajs, and the other pages leave it out.
process.env.NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ''} --disable-warning=TimeoutNegativeWarning`
const WITHIN_MS = 120_000
const STARTS_BROKER = /^(npm start|npx odradek (start|--))/
/** A node of a cluster runs beside the others, and is ready only with them. */
const STARTS_NODE = /^npx odradek start .*node\.id=/
/** The reader leaves these running in a terminal of their own, as they do a broker. */
const KEEPS_RUNNING = /^(node \w+\.mjs|npx odradek watch)$/
/** A reader is slower than the cluster, so a command that only looks is repeated until the cluster has settled. */
const LOOKS = /^npx odradek (topics replicas|consume|trace) /
/** The page says that it leaves out the answers of these commands. */
const ANSWERS_JSON = /^npx odradek control /
/** Any command may print this on a busy machine. */
const IS_SLOW = /^odradek: still trying: .*\n/gm
/** The time of day, and the id of a new cluster. */
const VARIES = /\b\d\d:\d\d:\d\d\b|(?<= {2}cluster )[\w-]{22}/g

const exports = []
/** The commands that are still running. */
const running = []
/** For each node of the current block, a promise that it is ready. */
const startingNodes = []
/** What all terminals have shown. */
let screens = ''

const steady = (text) => text.replace(IS_SLOW, '').replace(VARIES, '?')
const linesOf = (text) => text.split('\n').filter(Boolean)

/** `...` stands for any text. */
function matches(output, expected) {
  const parts = steady(expected)
    .split(/\.{3}\n?/)
    .map((part) => part.replace(/[^\w\s]/g, '\\$&'))
  return new RegExp(`^${parts.join('.*')}$`, 's').test(steady(output))
}

/** Waits until `shown()` has the lines of `expected` in their order, with any text between them. */
function appears(expected, shown) {
  const pattern = ['', ...linesOf(expected), ''].join('...')
  return eventually(
    () => `\n${expected}\nin:\n${shown()}`,
    () => matches(shown(), pattern),
    WITHIN_MS,
  )
}

function start(command, expected) {
  const child = spawn('bash', ['-c', command], { detached: true, cwd: command.startsWith('npm start') ? CLONE : '.' })
  const closed = once(child, 'close')
  running.push({ child, closed })
  let output = ''
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text) => {
      output += text
      screens += text
    })
  const hasEnded = closed.then(() => assert.fail(`${command} has ended:\n${output}`))
  return Promise.race([appears(expected, () => output), hasEnded])
}

function stopAll() {
  const stopping = running.splice(0).filter(({ child }) => child.exitCode === null)
  for (const { child } of stopping) process.kill(-child.pid)
  return Promise.all(stopping.map(({ closed }) => closed))
}

/** Runs a command to its end. Without `expected`, it must succeed. */
function type(command, expected) {
  const script = [...exports, 'exec 2>&1', 'set -o pipefail', command.replaceAll('CLONE', CLONE)].join('\n')
  const { status, stdout } = spawnSync('bash', ['-c', script], { encoding: 'utf8', timeout: WITHIN_MS })
  screens += `$ ${command}\n${stdout}`
  const [, printed = ''] = command.split('# prints ')
  if (expected === undefined || ANSWERS_JSON.test(command)) assert(status === 0 && stdout.includes(printed), stdout)
  else if (!matches(stdout, expected)) assert.equal(stdout, expected)
  return true
}

async function run(command, expected) {
  console.log(`$ ${command}`)
  // run.sh has made the clone and the release, and CI runs all tests in a step of its own.
  if (/^(git clone|npm run release)/.test(command)) return
  if (command.startsWith('npm test')) return ALL_EXAMPLES && type('cd CLONE && npm test -- test/docs.test.ts')
  if (command.startsWith('export ')) return exports.push(command)
  if (STARTS_NODE.test(command)) return startingNodes.push(start(command, 'ready in'))
  if (STARTS_BROKER.test(command) || command.startsWith('npx odradek run')) await stopAll()
  if (STARTS_BROKER.test(command)) return start(command, `${expected ?? ''}ready in`)
  if (KEEPS_RUNNING.test(command)) return start(command, expected)
  if (LOOKS.test(command)) return eventually(command, () => type(command, expected), WITHIN_MS)
  return type(command, expected)
}

const BLOCKS = {
  async sh(text) {
    for (const command of linesOf(text.replaceAll('\\\n', ''))) await run(command)
    await Promise.all(startingNodes.splice(0))
  },
  async console(text) {
    for (const [, command, expected] of text.matchAll(/^\$ (.*)\n((?:[^$].*\n)*)/gm)) await run(command, expected)
  },
  text: (text) => appears(text, () => screens),
}

function save(text) {
  const [, name] = /^(?:\/\/|#) ([\w./-]+\.\w+)\n/.exec(text) ?? []
  if (name !== undefined) writeFileSync(name, text)
}

process.once('exit', stopAll)
for (const page of process.argv.slice(2)) {
  const [file, heading] = page.split('#')
  const [opening, rest] = readFileSync(file, 'utf8').split(`# ${heading}\n`)
  assert(heading === undefined || rest !== undefined, `${file} has no heading ${heading}`)
  const blocks = [...opening.matchAll(/^```(\w+)\n(.*?)^```/gms)]
  assert(blocks.length > 0, `${page} has no examples`)
  for (const [, kind, text] of blocks) await (BLOCKS[kind] ?? save)(text)
}
await stopAll()
