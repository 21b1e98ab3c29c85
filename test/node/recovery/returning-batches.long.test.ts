// A start finds the end of a log missing and rolls there. Then the segment returns with its last batches.
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { CLEAN_SHUTDOWN_FILE } from '../../../src/log/dirs/log-dir.ts'
import { SIDE_FILES } from '../../../src/log/file-names.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { intactValues } from './mishaps.ts'

const topics = { orders: { config: { 'internal.segment.bytes': '300' } } }
const VALUES = ['<orders 0>', '<orders 1>', '<orders 2>']
const start = (dataDir: string) => startBroker({ dataDir, topics, logLevel: 'error' })
const segmentIn = (dir: string) => join(dir, 'orders-0', `${'0'.repeat(20)}.log`)
const LOSSES = join('orders-0', 'loss-checkpoint')

const home = temporaryDir()
const rolled = join(home, 'rolled')
{
  await using broker = await start(rolled)
  for (const value of VALUES) await broker.produce('orders', [value])
}
const whole = readFileSync(segmentIn(rolled))
const batchBytes = whole.length / VALUES.length
writeFileSync(segmentIn(rolled), whole.subarray(0, batchBytes))
// Only a replicated partition uses lost offsets again. The only replica does so if it cannot know that they were committed.
rmSync(join(rolled, 'replication-offset-checkpoint'))
{
  await using broker = await start(rolled)
  await broker.produce('orders', [{ key: 'too long for the first segment'.repeat(6), value: '<orders 3>' }])
}
const losses = [
  { start: 0, end: 0 },
  { start: 1, end: 3 },
]
writeFileSync(join(rolled, LOSSES), SIDE_FILES.losses.encode({ gaps: losses, isVerified: true }))

const cases: Record<string, { removed?: string[]; isDamaged?: boolean; reason?: string }> = {
  'after a stop': {},
  'after a kill': { removed: [CLEAN_SHUTDOWN_FILE] },
  'behind a damaged one': { isDamaged: true },
  'after their loss was acknowledged': { removed: [LOSSES] },
  'after that and a kill': { removed: [CLEAN_SHUTDOWN_FILE, LOSSES] },
  'as if a power failure had undone a truncation in production': {
    removed: [CLEAN_SHUTDOWN_FILE, LOSSES, 'own-segment-checkpoint'],
    reason: 'unconfirmed',
  },
}
for (const [title, { removed = [], isDamaged, reason = 'diverged' }] of Object.entries(cases)) {
  t.test(`batches that return ${title} are set aside as ${reason}`, async (t) => {
    const dir = join(home, title)
    cpSync(rolled, dir, { recursive: true })
    const bytes = Buffer.from(whole)
    if (isDamaged) bytes[2 * batchBytes - 1]! ^= 1
    writeFileSync(segmentIn(dir), bytes)
    for (const file of removed) rmSync(join(dir, file))

    await using broker = await start(dir)
    const served = (await broker.messages('orders')).map(({ value }) => value)
    const evidence = (await broker.findings()).flatMap((finding) => finding.evidence).join()
    const named = [...intactValues(dir, (file) => evidence.includes(`${join(dir, dirname(file))} has`))]
    t.strictSame(served, ['<orders 0>', '<orders 3>'])
    t.strictSame([...intactValues(dir, (file) => file.includes(`.${reason}.`))], VALUES.slice(1))
    t.strictSame(named, reason === 'diverged' ? VALUES.slice(1) : [])
  })
}
