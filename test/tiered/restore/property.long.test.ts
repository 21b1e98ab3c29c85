import assert from 'node:assert/strict'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { batches } from '../../../protocol/records/batch.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { Dump } from '../../../src/tools/dump/reader.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { positionsOf } from '../../tools/dump/setup.ts'
import { History, type Life, NAMES, SlowCopy } from './history.ts'
import { type Dumped, holdingsOf, owed, range } from './model.ts'
import { type Broker, damageLog, keysIn, type Layout, objectsIn, rootOf, startOn } from './site.ts'

const FIRST_SEED = Number(process.env.PROPERTY_SEED ?? 1)
const CASES = Number(process.env.PROPERTY_CASES ?? 12)
/** A restore of a copy waits for its owner's next claim, and needs no processor meanwhile. */
const CASES_AT_A_TIME = 6
const STEPS = 96
const root = temporaryDir()

/** Runs a cluster, takes a dump and a copy of its store on the way, and damages the copy. */
async function backUp(random: SeededRandom, path: (name: string) => string, layout: Layout) {
  const broker = await startOn({ dataDir: path('lost'), store: path('store'), layout })
  const history = new History(broker, random)
  // Only a dump that is older than the copy can end in a stored segment.
  const dumpAt = random.pick([random.below(STEPS + STEPS / 4), STEPS / 6 + random.below(STEPS / 3)])
  const copyAt = STEPS / 3 + random.below(STEPS)
  let copy: SlowCopy | undefined
  let atDump: Life[] = []
  try {
    for (const name of NAMES) await history.create(name, name === 'a' || random.below(2) === 0)
    await broker.settle()
    for (let step = 0; step < STEPS; step++) {
      await history.step()
      if (step === copyAt) copy = new SlowCopy(path('store'), path('copy'), random.below(2) === 0)
      copy?.copy(random.below(6))
      if (step !== dumpAt) continue
      await broker.command(`dump -o ${path('dump')}${random.pick(['', ' --skip-tiered'])}`)
      atDump = NAMES.map((name) => ({ ...history.current(name) }))
    }
  } finally {
    await broker.stop()
  }
  const isSlow = copy !== undefined
  ;(copy ?? new SlowCopy(path('store'), path('copy'), false)).copy()
  const damaged: string[] = []
  for (const kind of [/\/owners\//, /\/topics\//, /\.rsm-manifest$/, /\.log$/]) {
    const keys = keysIn(path('copy')).filter((key) => kind.test(key))
    if (keys.length === 0 || random.below(3) > 0) continue
    const key = random.pick(keys)
    damaged.push(key)
    if (key.endsWith('.log') || random.below(2) === 0) rmSync(join(rootOf(path('copy')), key))
    else writeFileSync(join(rootOf(path('copy')), key), '{"format":1')
  }
  return { lives: history.lives, atDump, damaged, isSlow }
}

/** Damages a batch in some of the stored segments of which the dump has offsets. Returns their keys with its offsets. */
function damageTouched(random: SeededRandom, store: string, life: Life, dumped: Dumped | undefined) {
  return [...objectsIn(store)].flatMap(([key, bytes]): [string, number[]][] => {
    if (dumped === undefined || !key.includes(life.id) || !key.endsWith('.log')) return []
    const all = [...batches(bytes)]
    const [start, end] = [all[0]!.baseOffset, all.at(-1)!.nextOffset]
    const shared = Math.min(end, dumped.endOffset) - Math.max(start, dumped.startOffset)
    // Few segments have an end of the dump.
    const percent = shared < end - start ? 90 : 30
    if (shared <= 0 || random.below(100) >= percent) return []
    const index = random.below(all.length)
    damageLog(store, key, index)
    return [[key, range(all[index]!.baseOffset, all[index]!.nextOffset)]]
  })
}

function namedAsLost(lines: readonly string[], name: string): number[] {
  const pattern = new RegExp(`^${name}-0 lacks the offsets? (\\d+)(?: to (\\d+))?`)
  const ranges = lines.flatMap((line) => {
    const [, first, last = first] = pattern.exec(line) ?? []
    return first === undefined ? [] : range(Number(first), Number(last) + 1)
  })
  return ranges.sort((one, other) => one - other)
}

async function runCase(seed: number): Promise<void> {
  const random = new SeededRandom(seed)
  const path = (name: string) => join(root, String(seed), name)
  const layout = random.pick(['directory', 'bucket'] as const)
  const { lives, atDump, damaged, isSlow } = await backUp(random, path, layout)
  const load = atDump.length > 0 ? path('dump') : undefined
  const manifest = load === undefined ? undefined : (await Dump.open(load)).manifest
  const dumpedOf = ({ id }: Life) => manifest?.topics.find((topic) => topic.id === id)?.partitions[0]
  const rehearses = random.below(3) === 0
  const flipped = new Map(lives.flatMap((life) => damageTouched(random, path('copy'), life, dumpedOf(life))))
  const objects = objectsIn(path('copy'))
  const heldOf = (life: Life) => holdingsOf(life, objects, { layout, damaged, flipped, dumped: dumpedOf(life) })
  const start = (acceptsLoss: boolean) =>
    startOn({ dataDir: path('new'), store: path('copy'), layout, load, restore: { acceptsLoss, rehearses } })
  let refusal: string | undefined
  const broker = await start(false).catch(async ({ message }: Error) => {
    refusal = message
    assert.deepEqual(objectsIn(path('copy')), objects, 'a refused restore changes nothing')
    if (/is empty|has no tiered topics/.test(message)) return undefined
    assert.ok(
      isSlow ||
        damaged.length > 0 ||
        lives.some((life) => heldOf(life).inDamage.some((at) => !heldOf(life).inDump.has(at))) ||
        lives.some((life) => life.hasLeftStore),
      `an intact store is refused: ${message}`,
    )
    assert.match(message, /--accept-loss/)
    return start(true)
  })
  if (broker === undefined)
    return assert.ok(
      lives.every((life) => life.hasLeftStore || heldOf(life).inStore.size === 0),
      String(refusal),
    )

  const checkLife = async (broker: Broker, life: Life) => {
    const { name, id, entries, hasLeftStore } = life
    const held = heldOf(life)
    const dumped = dumpedOf(life)
    const served = broker.topicIdOf(name) === undefined ? [] : await broker.messages(name)
    const mine = served.filter(({ value }) => value!.startsWith(id))
    assert.ok(mine.length === 0 || mine.length === served.length, 'two topics of one name are not mixed')
    const isOfStore = broker.topicIdOf(name) === id
    const log = broker.lines.join('\n')
    const isDropped = log.includes(`the dump's topic ${name}, with`)
    if (!isOfStore && held.inStore.size > 0)
      assert.ok(hasLeftStore && log.includes(id), `the objects of ${id} are left out`)
    if (!isOfStore && (dumped === undefined || isDropped)) {
      assert.ok(
        dumped === undefined || life !== lives.findLast((one) => one.name === name) || refusal,
        'the dump is left out',
      )
      return assert.deepEqual(mine, [])
    }
    const fromDump = {
      start: dumped?.startOffset ?? 0,
      inStore: new Set<number>(),
      inDamage: [],
      inDump: new Set(dumped && range(dumped.startOffset, dumped.endOffset)),
    }
    const { required, allowed, lost, hasGap, end } = owed(life, isOfStore ? held : fromDump, dumped)
    const rehearsedFrom = Number(new RegExp(`gaps of ${name}-0, and serves it from offset (\\d+)`).exec(log)?.[1] ?? 0)
    const offsets = mine.map(({ offset }) => offset)
    assert.deepEqual(
      mine.map(({ value }) => value),
      offsets.map((offset) => entries[offset]?.value),
      'offsets are kept',
    )
    assert.deepEqual(
      allowed.filter((offset) => offsets.includes(offset)),
      offsets,
      'only committed records are served, once',
    )
    assert.deepEqual(
      required.filter((offset) => offset >= rehearsedFrom && !offsets.includes(offset)),
      [],
      'all are served',
    )
    assert.deepEqual(namedAsLost(broker.lines, name), lost, 'the lost offsets are named')
    assert.ok(!hasGap || refusal, 'a gap in the store must be accepted')
    assert.ok(broker.part.replicas.partition(name, 0)!.log.logEndOffset >= end, 'no offset is given out again')
    return { start: Math.max(isOfStore ? held.start : fromDump.start, rehearsedFrom), dumped }
  }

  try {
    // A transaction whose marker is lost holds readers up until the leader's first round aborts it.
    await broker.settle()
    const expected: string[] = []
    for (const life of lives) {
      const restored = await checkLife(broker, life)
      const groupOffset = atDump.find(({ id }) => id === life.id)?.groupOffset
      if (restored && groupOffset !== undefined)
        expected.push(`${life.name}-0@${Math.max(restored.start, Math.min(groupOffset, restored.dumped!.endOffset))}`)
    }
    assert.deepEqual(
      (await positionsOf(broker.servers, 'g')).sort(),
      expected.sort(),
      'the group continues where it was',
    )
    await broker.settle()
    if (rehearses) assert.deepEqual(objectsIn(path('copy')), objects, 'a rehearsal changes nothing')
  } catch (error) {
    ;(error as Error).message += `\n${broker.lines.join('\n')}`
    throw error
  } finally {
    await broker.stop()
  }
}

t.test('a restore serves what a copy of the store and a dump hold, and names what they lack', async (t) => {
  const seeds = range(FIRST_SEED, FIRST_SEED + CASES)
  const runCases = async () => {
    for (let seed = seeds.shift(); seed !== undefined; seed = seeds.shift())
      t.equal(await runCase(seed).catch(String), undefined, `PROPERTY_SEED=${seed} PROPERTY_CASES=1`)
  }
  await Promise.all(range(0, CASES_AT_A_TIME).map(runCases))
})
