import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { crc32c } from '../../../../protocol/checksum.ts'
import { Codec } from '../../../../protocol/compression/codec.ts'
import { BatchField } from '../../../../protocol/records/batch.ts'
import { startBroker } from '../../../../src/entry/library/start-broker.ts'
import { Program } from '../../../node/broker-process.ts'
import { intactBatches } from '../../../sim/disk-damage/stored-records.ts'
import { start } from '../../../tools/controls/setup.ts'
import { until } from '../../../until.ts'
import { runCommand } from '../command.ts'

t.test('consume counts and folds records, not offsets', async (t) => {
  const topics = { orders: 1, stock: { config: { 'cleanup.policy': 'compact' } }, notes: 1, long: 1 }
  const { broker, kafka } = await start(t, topics, { schemaRegistry: true })
  const run = (...args: string[]) => runCommand(['consume', ...args, '-f', '%s', '-b', broker.bootstrapServers])
  const printed = async (...args: string[]) => (await run(...args)).stdout

  t.test('a negative offset gives the last records past markers and aborted transactions', async (t) => {
    const producer = kafka.producer({ transactionalId: 'shop' })
    await producer.connect()
    for (const value of 'abcdefXYZ') {
      const transaction = await producer.transaction()
      await transaction.send({ topic: 'orders', messages: [{ key: 'k', value }] })
      await (value < 'a' ? transaction.abort() : transaction.commit())
    }
    await producer.disconnect()
    await broker.messages('orders')
    for (const [offset, all, committed] of [
      ['-5', 'efXYZ', 'bcdef'],
      ['-1', 'Z', 'f'],
      ['-0', '', ''],
      ['-10', 'abcdefXYZ', 'abcdef'],
    ] as const) {
      t.equal(await printed('orders', '-e', `--offset=${offset}`), all)
      t.equal(await printed('orders', '-e', `--offset=${offset}`, '--read-committed'), committed)
    }
    t.equal(await printed('orders', '--latest'), 'f')
    t.equal(await printed('orders', '-G', 'two', '--from-beginning', '-n', '2'), 'ab')
    const admin = kafka.admin()
    t.teardown(() => admin.disconnect())
    const [committed] = await admin.fetchOffsets({ groupId: 'two', topics: ['orders'] })
    t.equal(
      committed?.partitions[0]?.offset,
      '3',
      'a group that stops at a count commits the offset after its last record',
    )
  })

  t.test('a negative offset gives the last records past the gaps of compaction', async (t) => {
    const updates = Array.from({ length: 100 }, () => ({ key: 'd', value: 'd' }))
    await broker.produce('stock', [...[...'abc'].map((key) => ({ key, value: key })), ...updates])
    await broker.clock.advance('8d')
    t.equal(await printed('stock', '-e', '--offset=-3'), 'bcd')
  })

  t.test('--latest says what it has left out, stops at a count or a time, and takes no group', async (t) => {
    const at = (key: string | null, value: string | null, timestamp: number) => ({ key, value, timestamp })
    await broker.produce('notes', [
      at('a', '1', 1),
      at('b', '2', 2),
      at(null, '3', 3),
      at('a', '4', 4),
      at('c', '5', 5),
      at('b', null, 6),
    ])
    t.match(await run('notes', '--latest'), { code: 0, stdout: /^45$/, stderr: /left out 1 record without a key/ })
    t.equal(await printed('notes', '--latest', '-n', '1'), '4')
    t.equal(await printed('notes', '--latest', '--until', '1970-01-01T00:00:00.005'), '24')
    t.match(await run('notes', '--latest', '-G', 'g'), { code: 1, stderr: /--latest cannot be combined with --group/ })
  })

  t.test('no record is decoded once the reader of the output has gone', async (t) => {
    const lacksItsSchema = Buffer.from([0, 0, 0, 0, 99, 1])
    const values = [...Array.from({ length: 8 }, () => 'x'.repeat(100_000)), lacksItsSchema]
    await broker.produce(
      'long',
      values.map((value, index) => ({ key: String(index), value })),
    )
    for (const end of ['--latest', '--exit']) {
      const args = [
        'consume',
        'long',
        end,
        '--schema-registry',
        broker.schemaRegistryUrl!,
        '-b',
        broker.bootstrapServers,
      ]
      t.match(await runCommand([...args, '--decode']), { code: 1, stderr: /cannot be decoded/ })
      const consume = new Program({ args: [...args, '--decode'] })
      consume.child.stdout!.destroy()
      t.equal((await consume.exited).code, 0, end)
    }
  })
})

t.test('consume reads a partition that is added, from its beginning, unless it names its partitions', async (t) => {
  const { broker, kafka } = await start(t, { orders: 1 })
  const consumers = [['orders'], ['orders', '--group', 'billing'], ['orders:0']].map(
    (args) => new Program({ args: ['consume', ...args, '-b', broker.bootstrapServers] }),
  )
  t.teardown(() => Promise.all(consumers.map(({ child, exited }) => child.kill() && exited)))
  await until(async () => {
    await broker.produce('orders', ['old'])
    return consumers.every(({ stdout }) => stdout.includes('old'))
  })
  const admin = kafka.admin()
  await admin.createPartitions({ topicPartitions: [{ topic: 'orders', count: 2 }] }).finally(() => admin.disconnect())
  await broker.produce('orders', [{ value: 'new', partition: 1 }])
  await until(() => consumers.slice(0, 2).every(({ stdout }) => stdout.includes('new')))
  t.same(
    consumers.map(({ stdout }) => stdout.match(/new/g)),
    [['new'], ['new'], null],
  )
})

t.test('a group commits what it has printed before a batch that cannot be decoded', async (t) => {
  const dataDir = t.testdir()
  const first = await startBroker({ dataDir, topics: { orders: 1 } })
  for (const value of ['good', 'bad']) await first.produce('orders', [{ value }])
  await first.stop()
  const file = join(dataDir, 'orders-0', `${'0'.repeat(20)}.log`)
  const bytes = readFileSync(file)
  const { start: at, end } = [...intactBatches(bytes)][1]!
  bytes[at + BatchField.ATTRIBUTES + 1]! |= Codec.GZIP
  bytes.writeUInt32BE(crc32c(bytes.subarray(at + BatchField.ATTRIBUTES, end)) >>> 0, at + BatchField.CRC)
  writeFileSync(file, bytes)
  const { broker } = await start(t, {}, { dataDir })
  const args = ['consume', 'orders', '-G', 'billing', '--from-beginning', '-e', '-b', broker.bootstrapServers]
  t.match(await runCommand(args), { code: 1, stdout: /^good\n$/ })
  t.match(await runCommand(args), { code: 1, stdout: /^$/ })
})
