import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import type { Running } from '../../../src/entry/library/common.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { runCommand, wordsOf } from '../../entry/cli/command.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { end, rollBackMetadata } from './mishaps.ts'

const topics = { orders: { partitions: 2, config: { 'retention.ms': '3600000' } } }
const start = (dataDir: string) => startBroker({ dataDir, topics, logLevel: 'error' })
const run = async (broker: Running, line: string) =>
  (await runCommand([...line.split(' '), '-b', broker.bootstrapServers])).stdout
const configsOf = (broker: Running) => run(broker, 'configs describe topic orders')
const write = (broker: Running, value: string) =>
  broker.produce(
    'orders',
    [0, 1].map((partition) => ({ partition, value: `${value}${partition}` })),
  )

async function afterRetention(broker: Running) {
  await broker.clock.advance('2h')
  return (await broker.messages('orders')).map(({ value }) => value).sort()
}

async function followAdvice(broker: Running, kind: string) {
  const { advice } = (await broker.findings()).find((finding) => finding.kind === kind)!
  return (await runCommand(wordsOf(/"odradek (.*?)"/.exec(advice)![1]!))).stdout
}

/** Returns two copies of a directory with the records `a`. The later one also has `b`. */
async function twoCopies() {
  const [earlier, later] = [temporaryDir(), temporaryDir()]
  const first = await start(earlier)
  await write(first, 'a')
  const configs = await configsOf(first)
  await first.stop()
  cpSync(earlier, later, { recursive: true })
  await using second = await start(later)
  await write(second, 'b')
  return { earlier, later, configs }
}

for (const ending of ['stop', 'kill'] as const) {
  t.test(`after the ${ending} of a program that lists no segments, retention goes on`, async (t) => {
    const { later: dir, configs } = await twoCopies()
    const list = join(dir, 'own-segment-checkpoint')
    await (await start(dir)).stop()
    const listed = readFileSync(list)
    const other = await start(dir)
    await write(other, 'c')
    await run(other, 'topics truncate orders:0 --to-offset 1')
    await end(other, dir, ending)
    writeFileSync(list, listed)
    await using broker = await start(dir)
    t.strictSame(await broker.findings(), [])
    t.equal(await configsOf(broker), configs)
    t.equal((await broker.messages('orders')).length, 5)
    t.strictSame(await afterRetention(broker), [])
    t.notMatch(readdirSync(dir).join(), /set-aside/)
  })
}

t.test('a foreign segment holds its partition alone, across starts, until the advised command', async (t) => {
  const { earlier: dir, later, configs } = await twoCopies()
  await (await start(dir)).stop()
  cpSync(join(later, 'orders-1'), join(dir, 'orders-1'), { recursive: true })
  await (await start(dir)).stop()
  await using broker = await start(dir)
  t.equal(await configsOf(broker), configs)
  t.match(await broker.findings(), [{ kind: 'cleaning-held', summary: 'in 1 partition: orders-1.' }])
  t.strictSame(await afterRetention(broker), ['a1', 'b1'])
  t.match(await followAdvice(broker, 'cleaning-held'), 'resume in orders.')
  t.strictSame(await afterRetention(broker), [])
  t.strictSame(await broker.findings(), [])
  t.match(await run(broker, 'storage resume-cleaning orders'), 'Nothing is on hold.')
})

t.test('older metadata holds all partitions, but not those of a new topic with the same name', async (t) => {
  const { earlier, later: dir, configs } = await twoCopies()
  rollBackMetadata(dir, earlier)
  await using broker = await start(dir)
  t.equal(await configsOf(broker), configs)
  t.strictSame(await afterRetention(broker), ['a0', 'a1', 'b0', 'b1'])
  await broker.reset()
  await write(broker, 'c')
  t.strictSame(await afterRetention(broker), [])

  const forever = ['min', 'max'].map((end) => `--add-config ${end}.compaction.lag.ms=9223372036854775807`)
  await run(broker, `configs alter topic orders ${forever.join(' ')} --add-config retention.ms=-1`)
  t.strictSame(await broker.findings(), [], 'an operator may choose the configs of a hold')
})
