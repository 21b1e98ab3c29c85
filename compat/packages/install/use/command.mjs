// The arguments are a command line that runs `odradek`. Starts a broker with it, writes and reads a record, and stops
// it.
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'

const [program, ...words] = process.argv.slice(2)
const broker = spawn(program, [...words, 'start', '--port', '0', '--topic', 'orders:1'], {
  stdio: ['ignore', 'pipe', 'inherit'],
})
process.on('exit', () => broker.kill('SIGKILL'))
const exited = once(broker, 'exit')

let bootstrap
for await (const line of createInterface(broker.stdout)) {
  bootstrap ??= /^bootstrap: (.*)/.exec(line)?.[1]
  if (line.startsWith('ready')) break
}
assert.ok(bootstrap, 'the broker ended before it was ready')

const odradek = (args, input) =>
  execFileSync(program, [...words, ...args, '-b', bootstrap], { input, encoding: 'utf8', timeout: 30_000 })
const line = `${'x'.repeat(500_000)}\n`
odradek(['produce', 'orders'], line)
assert.ok(odradek(['consume', 'orders', '--from-beginning', '-e']) === line, 'consume returns what produce wrote')

broker.kill('SIGTERM')
assert.deepEqual(await exited, [0, null])
