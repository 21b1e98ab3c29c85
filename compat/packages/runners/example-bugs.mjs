// Plants bugs in a copy of examples/orders. Its tests, or chaos within three seeds, must fail and name the cause. The
// correct service must pass SEEDS (2) seeds on one database. Arguments choose the cases whose name contains one of them.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, mkdtempDisposableSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { stripVTControlCharacters } from 'node:util'

const { SEEDS = 2 } = process.env
const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'))
const tests = scripts.test
const chaos = (seeds) => scripts.chaos.replace('odradek chaos', `odradek chaos --seed 1 --seeds ${seeds} --for 20s`)

const DELETES_FIRST = ['relay.js', /(await publisher\.send.*)\n(.*markSent.*)/, '$2\n$1']
const COMMITS_FIRST = [
  'service.js',
  'let invoice\n',
  '$&await consumer.commitOffsets([{ topic, partition, offset: String(Number(message.offset) + 1) }])\n',
]
const ACKS_1 = ['publisher.js', /idempotent: true(.*)acks: -1/s, 'idempotent: false$1acks: 1']

/** Each has a command, what that must print, and the change of a file in src. */
const CASES = {
  'rows deleted before the send': [chaos(3), /^missing .*sent but not stored.*With an outbox/ms, DELETES_FIRST],
  'a commit before the database': [chaos(3), /^missing .*before a kill and not again/m, COMMITS_FIRST],
  'no deduplication': [
    tests,
    /FAIL .*an order that comes twice is billed once/,
    ['store.js', /isBilled: .*/, 'isBilled: () => false,'],
    ['store.js', 'INSERT INTO billed', 'REPLACE INTO billed'],
  ],
  'JSON null for a tombstone': [tests, /null.*tombstone/, ['service.js', 'value: null', 'value: JSON.stringify(null)']],
  'a missing key': [tests, /\+ +"key": null/, ['store.js', 'key: invoice.orderId', 'key: null']],
  'acks=1 without idempotence': [chaos(3), /^(lost|doubled) .*(acks|idempotent)/ms, ACKS_1],
  'the correct service': [chaos(SEEDS), new RegExp(`(^Passed\\..*){${SEEDS}}`, 'ms')],
}

for (const [name, [command, wanted, ...changes]] of Object.entries(CASES)) {
  if (process.argv.length > 2 && !process.argv.slice(2).some((part) => name.includes(part))) continue
  using copy = mkdtempDisposableSync('../planted-')
  for (const part of ['src', 'test', 'order.avsc', 'package.json', 'vitest.config.js'])
    cpSync(part, join(copy.path, part), { recursive: true })
  symlinkSync(resolve('node_modules'), join(copy.path, 'node_modules'), 'junction')
  for (const [file, right, wrong] of changes) {
    const path = join(copy.path, 'src', file)
    const source = readFileSync(path, 'utf8')
    assert.notEqual(source.replace(right, wrong), source, `${file} lacks ${right}`)
    writeFileSync(path, source.replace(right, wrong))
  }
  const options = { cwd: copy.path, shell: true, encoding: 'utf8', maxBuffer: 2 ** 26 }
  const { status, stdout, stderr } = spawnSync(`node_modules/.bin/${command}`, options)
  const output = stripVTControlCharacters(command === tests ? stdout + stderr : stdout)
  console.log(`# ${name}\n${output}`)
  assert.equal(status !== 0, changes.length > 0, `${name}: the exit code is ${status}`)
  assert.match(output, wanted, name)
}
