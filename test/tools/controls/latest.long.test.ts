import { deepStrictEqual, ok } from 'node:assert'
import * as fc from 'fast-check'
import t from 'tap'
import { runCommand } from '../../entry/cli/command.ts'
import { until } from '../../until.ts'
import { QUICK, start } from './setup.ts'

const PARTITIONS = [0, 1]
/** Two of the keys are no UTF-8, and read as the same text. */
const KEYS = ['61', '62', '63', 'fe', 'ff', '']

const SOON = ['segment.ms', 'delete.retention.ms'].map((name) => ({ name, value: '60000' }))

const write = fc.record({
  partition: fc.constantFrom(...PARTITIONS),
  key: fc.constantFrom(...KEYS),
  isTombstone: fc.nat(3).map((n) => n === 0),
  ageMs: fc.nat(5000),
})
const step = fc.record({
  writes: fc.array(write, { minLength: 1, maxLength: 6 }),
  end: fc.constantFrom('plain', 'commit', 'abort'),
})

t.test('latest equals a fold of what kafkajs reads, before and after a real compaction', async (t) => {
  const { broker, kafka } = await start(t)
  const [admin, plain, transactional] = [kafka.admin(), kafka.producer(), kafka.producer({ transactionalId: 'shop' })]
  await Promise.all([admin.connect(), plain.connect(), transactional.connect()])
  let [runs, values, removed] = [0, 0, 0]

  async function foldOfKafkajs(topic: string): Promise<string[]> {
    const consumer = kafka.consumer({ groupId: `${topic}-${values++}`, ...QUICK, maxWaitTimeInMs: 10 })
    const table = new Map<string, string>()
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({
      async eachMessage({ partition, message: { key, value, offset } }) {
        const place = `${partition} ${key!.toString('hex')}`
        if (value === null) table.delete(place)
        else table.set(place, `${place} ${offset} ${value}`)
      },
    })
    await until(() => PARTITIONS.every((partition) => table.has(`${partition} 00`)))
    await consumer.disconnect()
    return [...table.values()].sort()
  }

  async function readLatest(topic: string): Promise<string[]> {
    const lines = (await broker.messages(topic, { latest: true })).map(
      ({ partition, bytes, offset, value }) =>
        `${partition} ${Buffer.from(bytes.key!).toString('hex')} ${offset} ${value}`,
    )
    const { stdout } = await runCommand([
      'consume',
      topic,
      '--latest',
      '-f',
      '%p %o %s\\n',
      '-b',
      broker.bootstrapServers,
    ])
    deepStrictEqual(
      stdout.split('\n').slice(0, -1),
      lines.map((line) => line.replace(/ \w* /, ' ')),
    )
    deepStrictEqual(lines.toSorted(), await foldOfKafkajs(topic))
    return lines
  }

  const property = fc.property(fc.array(step, { minLength: 1, maxLength: 12, size: 'max' }), async (steps) => {
    const topic = `stock-${runs++}`
    const configEntries = [
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'min.cleanable.dirty.ratio', value: '0' },
    ]
    await admin.createTopics({ topics: [{ topic, numPartitions: PARTITIONS.length, configEntries }] })
    for (const { writes, end } of steps) {
      const messages = writes.map(({ partition, key, isTombstone, ageMs }) => ({
        partition,
        key: Buffer.from(key, 'hex'),
        value: isTombstone ? null : `v${values++}`,
        timestamp: String(Date.now() - ageMs),
      }))
      const transaction = end === 'plain' ? undefined : await transactional.transaction()
      await (transaction ?? plain).send({ topic, messages })
      if (end !== 'plain') await transaction![end]()
    }
    await broker.produce(
      topic,
      PARTITIONS.map((partition) => ({ partition, key: Buffer.of(0), value: 'end' })),
    )
    const [before, { length }] = [await readLatest(topic), await broker.messages(topic)]
    // The second pass removes the tombstones.
    await admin.alterConfigs({
      validateOnly: false,
      resources: [{ type: 2, name: topic, configEntries: [...configEntries, ...SOON] }],
    })
    for (const _ of [1, 2]) await broker.clock.advance('2m')
    const left = await broker.messages(topic)
    ok(left.filter(({ value }) => value !== null).length === before.length, 'compaction has run')
    removed += length - left.length
    deepStrictEqual(await readLatest(topic), before)
  })
  await fc
    .assert(property, { numRuns: 8 })
    .finally(() => Promise.all([admin, plain, transactional].map((one) => one.disconnect())))
  t.ok(removed > 0)
})
