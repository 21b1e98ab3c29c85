// Uses each feature of the executable that needs a file of the package: codecs, threads, lazy bundles and child processes.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { freePortRow } from '../../../test/ports.ts'
import { directory, EXECUTABLE, FREE_PORTS, json, PROJECT, run, start, UNDER_WINE } from './program.mjs'

const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd']
const LINES = Array.from({ length: 1000 }, (_, at) => `order ${at} is paid\n`).join('')
const SCHEMAS = {
  avsc: '{"type":"record","name":"Order","fields":[{"name":"id","type":"int"}]}',
  proto: 'syntax = "proto3"; message Order { int32 id = 1; }',
  json: '{"$schema":"http://json-schema.org/draft-07/schema#","type":"object","properties":{"id":{"type":"integer"}}}',
}

const kcat = (bootstrap, args, input) =>
  execFileSync('kcat', ['-E', '-b', bootstrap, ...args], { input, encoding: 'utf8', timeout: 120_000 })

test('kcat writes and reads five codecs, and no native package is missing', async (t) => {
  const broker = await start(t, [...FREE_PORTS, ...CODECS.map((codec) => `--topic=${codec}:1`)])
  for (const codec of CODECS) {
    kcat(broker.bootstrap, ['-P', '-t', codec, '-z', codec], LINES)
    assert.equal(kcat(broker.bootstrap, ['-C', '-t', codec, '-e', '-q']), LINES)
    assert.equal((await broker.control(`/topics/${codec}/messages`)).length, 1000)
  }
  assert.match(await (await fetch(broker.metrics)).text(), /^# TYPE /m)
  assert.equal(await broker.stop(), '')
})

test('a codec thread compresses with each codec', async (t) => {
  const broker = await start(t, [...FREE_PORTS, '--set=odradek.codec.threads=1'])
  const value = LINES.repeat(35)
  const threadBatches = async () =>
    Number(/^odradek_codec_thread_batches_total\S* (\d+)/m.exec(await (await fetch(broker.metrics)).text())[1])
  for (const codec of CODECS.slice(1)) {
    const created = await run(['topics', 'create', codec, '-b', broker.bootstrap, `--config=compression.type=${codec}`])
    assert.equal(created.code, 0, created.stderr)
  }
  for (const codec of CODECS.slice(1)) {
    const before = await threadBatches()
    for (let tries = 0; (await threadBatches()) === before; tries++) {
      assert.ok(tries < 500, `no thread has compressed with ${codec}`)
      await broker.control(`/topics/${codec}/messages`, { records: [{ value }] })
    }
    assert.ok(kcat(broker.bootstrap, ['-C', '-t', codec, '-c1', '-q']) === `${value}\n`, codec)
  }
  assert.equal(await broker.stop(), '')
})

test('ten rounds of writes, compaction, retention and reset give the right records', async (t) => {
  const broker = await start(t, [
    ...FREE_PORTS,
    '--topic=state:1',
    '--set=log.cleanup.policy=compact,delete',
    '--set=log.retention.hours=500',
  ])
  const records = Array.from({ length: 20 }, (_, at) => ({ key: `key-${at % 2}`, value: String(at) }))
  const values = async () => (await broker.control('/topics/state/messages')).map(({ value }) => value)
  for (let round = 1; round <= 10; round++) {
    assert.deepEqual((await broker.control('/topics/state/messages', { records }))[0], { partition: 0, offset: 0 })
    await broker.control('/clock', { advance: '9d' })
    assert.deepEqual(await values(), ['18', '19'])
    await broker.control('/clock', { advance: '30d' })
    assert.deepEqual(await values(), [])
    await broker.control('/reset', {})
  }
  assert.equal(await broker.stop(), '')
})

test('the registry handles three formats of schemas, and the console shows and searches their records', async (t) => {
  const flags = Object.entries(SCHEMAS).flatMap(([format, schema]) => {
    writeFileSync(join(PROJECT, `order.${format}`), schema)
    return [`--schema=${format}-value=order.${format}`, `--topic=${format}:1`]
  })
  const broker = await start(t, [...FREE_PORTS, '--schema-registry=0', '--console=0', ...flags])
  assert.equal((await json(`${broker.schemaRegistry}/subjects`)).length, 3)
  const { origin } = new URL(broker.console)
  assert.match(await (await fetch(origin)).text(), /<title>.*Odradek/)
  for (const format of Object.keys(SCHEMAS)) {
    await broker.control(`/topics/${format}/messages`, {
      records: [{ value: { id: 7 }, valueSubject: `${format}-value` }],
    })
    assert.deepEqual((await broker.control(`/topics/${format}/messages?format=decoded`))[0].value, { id: 7 })
    assert.equal((await json(`${origin}/api/topics/${format}/search`, {})).records.length, 1)
  }
  assert.match(JSON.stringify(await json(`${origin}/api/topics`)), /"proto"/)
})

test('three nodes keep their records when the leader is killed, and a dump of them loads', async (t) => {
  const cluster = await start(t, [...FREE_PORTS, '--brokers=3', '--topic=orders:1'])
  await cluster.control('/topics/orders/leader', { partition: 0, nodeId: 2 })
  kcat(cluster.bootstrap, ['-P', '-t', 'orders'], 'before\n')
  await cluster.control('/nodes/2/kill', {})
  kcat(cluster.bootstrap, ['-P', '-t', 'orders'], 'after\n')
  assert.equal(kcat(cluster.bootstrap, ['-C', '-t', 'orders', '-e', '-q']), 'before\nafter\n')

  const dump = join(directory(), 'dump')
  const dumped = await run(['dump', '-b', cluster.bootstrap, '-o', dump])
  assert.equal(dumped.code, 0, dumped.stderr)
  const loaded = await start(t, [...FREE_PORTS, `--load=${dump}`])
  assert.equal(kcat(loaded.bootstrap, ['-C', '-t', 'orders', '-e', '-q']), 'before\nafter\n')
})

test('--processes starts the executable again for each node', async (t) => {
  const controller = `127.0.0.1:${await freePortRow(1)}`
  const dir = directory()
  await run(['storage', 'format', '--cluster-id=ZXhlY3V0YWJsZS1ub2RlLQ', `--data-dir=${dir}/node-1`])
  const { bootstrap, nodes } = await start(t, [
    '--processes=2',
    `--data-dir=${dir}`,
    `--set=controller.quorum.voters=1@${controller}`,
    '--set=controller.listener.names=CONTROLLER',
    `--set=listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://${controller}`,
  ])
  assert.equal(nodes.length, 2)
  assert.match(kcat(bootstrap, ['-L']), /2 brokers/)
})

test('chaos runs a command and judges it', { skip: UNDER_WINE && 'the command needs a Unix shell' }, async () => {
  const producer = `while echo paid; do /bin/sleep 0.1; done | "${EXECUTABLE}" produce orders -b "$KAFKA_BOOTSTRAP_SERVERS"`
  const flags = ['--json', '--seed=1', '--for=3s', '--port=0', '--topic=orders:1']
  const { code, stdout, stderr } = await run(['chaos', ...flags, '--', '/bin/sh', '-c', producer])
  assert.ok(code === 0 || code === 2, stderr)
  assert.match(stdout, /"verdicts"/)
})
