// node transcript.js PAGE: follows a page in the current project as its reader does, and compares what appears.
// The `sh` block starts a cluster. In a `console` block, a line that begins with `$ ` is a command, and the lines below are
// its output. The lines of a `text` block must be in the cluster's log. The page uses the default ports, so run this
// script in a network namespace of its own.
import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { eventually } from '../lib/runner.js'

const WITHIN_MS = 120_000
/** A reader is slower than the cluster, so a command that only looks is repeated until the cluster has settled. */
const LOOKS = /^npx odradek (topics replicas|consume) /
/** The page says that it leaves out the answers of these commands. */
const ANSWERS_JSON = /^npx odradek control /
/** Any command may print this on a busy machine. */
const IS_SLOW = /^odradek: still trying: .*\n/gm

const exports = []
let log = ''

function start(command) {
  const cluster = spawn('bash', ['-c', command], { detached: true })
  process.once('exit', () => process.kill(-cluster.pid))
  for (const stream of [cluster.stdout, cluster.stderr]) stream.setEncoding('utf8').on('data', (text) => (log += text))
  return appears('ready in')
}

const appears = (text) =>
  eventually(
    () => `"${text}" in the log:\n${log}`,
    () => log.includes(text),
    WITHIN_MS,
  )

/** `...` stands for any text. */
function matches(output, expected) {
  const parts = expected.split(/\.{3}\n?/).map((part) => part.replace(/[^\w\s]/g, '\\$&'))
  return new RegExp(`^${parts.join('.*')}$`, 's').test(output)
}

function type(command, expected) {
  const script = [...exports, `{ ${command}; } 2>&1`].join('\n')
  const { status, stdout } = spawnSync('bash', ['-c', script], { encoding: 'utf8', timeout: WITHIN_MS })
  if (ANSWERS_JSON.test(command)) assert.equal(status, 0, stdout)
  else if (!matches(stdout.replace(IS_SLOW, ''), expected)) assert.equal(stdout, expected)
  return true
}

async function follow(transcript) {
  for (const [, command, expected] of transcript.matchAll(/^\$ (.*)\n((?:[^$].*\n)*)/gm)) {
    console.log(`$ ${command}`)
    if (command.startsWith('export ')) exports.push(command)
    else if (LOOKS.test(command)) await eventually(command, () => type(command, expected), WITHIN_MS)
    else type(command, expected)
  }
}

const blocks = [...readFileSync(process.argv[2], 'utf8').matchAll(/^```(\w+)\n(.*?)^```/gms)]
assert(blocks.some(([, kind]) => kind === 'console'))
for (const [, kind, text] of blocks)
  await { sh: start, console: follow, text: (line) => appears(line.trim()) }[kind](text)
process.exit()
