// Measures how fast kcat can produce and consume under a quota, on Apache Kafka and on Odradek.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { run, scenario } from '../../lib/runner.js'
import { SharedNode } from './node.js'

const QUOTA = 1_000_000
const RECORDS = 50_000
const LINES = `${'x'.repeat(1000)}\n`.repeat(RECORDS)
const ODRADEK = fileURLToPath(new URL('../../../bin/odradek.js', import.meta.url))

/** Runs a command that produces or consumes all records, and resolves to its throughput in bytes per second. */
async function timed(command, args, input) {
  const startMs = performance.now()
  const running = promisify(execFile)(command, args)
  running.child.stdin.end(input)
  await running
  return Math.round((LINES.length * 1000) / (performance.now() - startMs))
}

async function ratesOf(program) {
  const node = await SharedNode.create({ 'log.segment.bytes': 1 << 30 })
  const odradek = (...args) => timed(process.execPath, [ODRADEK, ...args, '-b', node.bootstrap])
  const kcat = (clientId, args, input) =>
    timed('kcat', ['-b', node.bootstrap, '-X', `client.id=${clientId}`, ...args], input)
  try {
    await node.format('odradek')
    await node.start(program)
    await odradek(
      'quotas',
      'set',
      '--client-id',
      'limited',
      `producer_byte_rate=${QUOTA}`,
      `consumer_byte_rate=${QUOTA}`,
    )
    // Use small batches to keep the measured rate accurate. A Fetch response can end in a partial batch, which uses up
    // quota although the consumer discards it.
    await kcat('free', ['-P', '-t', 'read', '-X', 'batch.size=16384'], LINES)
    return await Promise.all([
      kcat('limited', ['-P', '-t', 'written'], LINES),
      kcat('limited', ['-C', '-t', 'read', '-c', String(RECORDS), '-f', '.'], ''),
    ])
  } finally {
    await node.remove()
  }
}

scenario(
  'a producer and a consumer with a quota get within 15 % of the rates that Apache Kafka gives them',
  async () => {
    const [apache, odradek] = await Promise.all([ratesOf('apache'), ratesOf('odradek')])
    for (const [i, client] of ['producer', 'consumer'].entries())
      process.stdout.write(`# ${client}: ${apache[i]} bytes/s from Apache Kafka, ${odradek[i]} from Odradek\n`)
    for (const [i, rate] of odradek.entries()) assert(Math.abs(rate / apache[i] - 1) <= 0.15)
  },
  { deadlineMs: 300_000 },
)

await run('quotas', { ownNodes: true })
