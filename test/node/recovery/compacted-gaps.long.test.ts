import { readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { decodeGapList, encodeGapList } from '../../../protocol/checkpoint/segment-gaps.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { run as runProgram } from '../broker-process.ts'
import { filesIn } from './mishaps.ts'

const topics = { prices: { partitions: 1, config: { 'cleanup.policy': 'compact', 'segment.bytes': '1048576' } } }
const start = (dataDir: string) => startBroker({ dataDir, topics, profile: 'production', logLevel: 'error' })
const run = (broker: { bootstrapServers: string }, command: string) =>
  runProgram([command, '-b', broker.bootstrapServers])

/** Returns a directory with four segments of one record each, whose second was emptied after a clean stop. */
async function withEmptiedSegment(before?: (dir: string) => Promise<void>) {
  const dir = temporaryDir()
  const broker = await start(dir)
  for (const key of 'abcd') await broker.produce('prices', [{ key, value: Buffer.alloc(600_000) }])
  await broker.stop()
  await before?.(dir)
  for (const file of filesIn(dir).filter((name) => /^prices-0.0+1\.(log|\w*index)$/.test(name)))
    truncateSync(join(dir, file))
  return dir
}

t.test('scrub and doctor report an emptied segment of a compacted topic', async (t) => {
  await using broker = await start(await withEmptiedSegment())
  t.match(await run(broker, 'scrub'), { code: 2, stdout: /prices-0 on broker 1: offset 1 is damaged/ })
  t.match(await run(broker, 'doctor'), { code: 2, stdout: /log-damaged/ })
})

t.test('a compaction by Apache Kafka before our last clean stop puts no loss in doubt', async (t) => {
  const dir = await withEmptiedSegment(async (dir) => {
    writeFileSync(join(dir, 'cleaner-offset-checkpoint'), '0\n1\nprices 0 3\n')
    await (await start(dir)).stop()
  })
  await using broker = await start(dir)
  t.match(await broker.findings(), [{ kind: 'log-damaged' }])
})

t.test('without an intact cleaner-offset-checkpoint, a list from before a compaction proves no loss', async (t) => {
  const cut = (file: string) => truncateSync(file, 5)
  for (const spoil of [rmSync, truncateSync, cut]) {
    const dir = temporaryDir()
    const list = join(dir, 'prices-0/segment-gap-checkpoint')
    const writer = await start(dir)
    for (const key of 'abbcd') await writer.produce('prices', [{ key, value: Buffer.alloc(400_000) }])
    await writer.stop()
    const earlier = readFileSync(list)
    const cleaner = await start(dir)
    await cleaner.clock.advance('1s')
    await cleaner.stop()
    writeFileSync(list, earlier)
    spoil(join(dir, 'cleaner-offset-checkpoint'))
    await using broker = await start(dir)
    t.strictSame(await broker.findings(), [])
    t.equal((await broker.messages('prices')).length, 4)
  }
})

t.test('an emptied segment is damage in the files of a release that wrote no cleaner-offset-checkpoint', async (t) => {
  const dir = await withEmptiedSegment(async (dir) => {
    const list = join(dir, 'prices-0/segment-gap-checkpoint')
    const gaps = decodeGapList(readFileSync(list, 'utf8')).gaps.filter(({ end, start }) => start !== end)
    writeFileSync(list, encodeGapList({ gaps, isVerified: true }))
    rmSync(join(dir, 'cleaner-offset-checkpoint'))
  })
  await using broker = await start(dir)
  t.match(await broker.findings(), [{ kind: 'log-damaged' }])
})

t.test('a single replica serves a gap in doubt, and the commands name it until its file is removed', async (t) => {
  const dir = await withEmptiedSegment()
  rmSync(join(dir, '.kafka_cleanshutdown'))
  await (await start(dir)).stop()
  await using broker = await start(dir)
  t.equal((await broker.messages('prices')).length, 3)
  t.strictSame(await broker.findings(), [])
  const stdout =
    /Gaps in 1 partition on broker 1 could not be checked, such as offset 1 of prices-0.*in what could be checked/s
  for (const command of ['scrub', 'doctor']) t.match(await run(broker, command), { code: 0, stdout })
  rmSync(/remove (.*checkpoint)/.exec((await run(broker, 'doctor')).stdout)![1]!)
  t.match(await run(broker, 'scrub'), { code: 0, stdout: /^Checked .*: no damage\.\n$/ })
})
