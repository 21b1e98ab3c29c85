import { cpSync } from 'node:fs'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { BatchView, batches } from '../../../protocol/records/batch.ts'
import { startBroker, startCluster } from '../../../src/index.ts'
import { Uploads } from '../../../src/tools/initial-data/load-dump/uploads.ts'
import { batchOf } from '../../api/harness.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { QUICK_TIERING } from '../../soak/tiering.ts'
import { temporaryDir } from '../../temporary-dir.ts'
import { valuesOf } from '../../tools/controls/setup.ts'
import { groupAt, makeDump, positionsOf } from '../../tools/dump/setup.ts'
import { kindsOf } from '../../tools/findings/setup.ts'
import { until } from '../../until.ts'
import { numbered } from '../harness.ts'
import { type Broker, damageLog, keysIn, objectsIn, type Start, startOn } from './site.ts'

const SMALL = '--config internal.segment.bytes=250'
const TIERED = `${SMALL} --config remote.storage.enable=true`

function siteOf(t: Test) {
  const dir = temporaryDir()
  const path = (name: string) => join(dir, name)
  const start = async (name: string, more: Partial<Start> = {}) => {
    const broker = await startOn({ dataDir: path(name), store: path('store'), ...more })
    t.teardown(broker.stop)
    return broker
  }
  return { path, start }
}

async function create(broker: Broker, topic: string, flags: string, values: readonly string[]): Promise<void> {
  await broker.command(`topics create ${topic} ${flags}`)
  for (const value of values) await broker.produce(topic, [value])
  await broker.settle()
}

for (const flag of ['', ' --skip-tiered']) {
  t.test(`store and dump${flag} add up, whatever has happened to the tiering of a topic since`, async (t) => {
    const { path, start } = siteOf(t)
    const lost = await start('lost')
    const sizes = { events: 2, orders: 2, clicks: 8, cold: 5, gone: 4 }
    for (const [name, size] of Object.entries(sizes))
      await create(lost, name, name === 'orders' ? SMALL : TIERED, numbered(0, size))
    const summary = await lost.command(`dump -o ${path('dump')}${flag}`)
    t.match(summary, flag ? /^9 records/ : /^21 records/)
    await lost.command('configs alter topic orders --add-config remote.storage.enable=true')
    await lost.command(
      'configs alter topic cold --add-config remote.storage.enable=false --add-config remote.log.delete.on.disable=true',
    )
    await lost.command('topics delete gone')
    await lost.settle()
    await lost.stop()
    const restored = await start('new', { restore: {}, load: path('dump') })
    for (const name of ['events', 'orders', 'clicks'] as const)
      t.same(valuesOf(await restored.messages(name)), numbered(0, sizes[name]), name)
    t.same(valuesOf(await restored.messages('cold')), numbered(flag ? 3 : 0, 5))
    t.equal(restored.topicIdOf('gone'), undefined)
    t.match(restored.lines.slice(0, 3), [
      flag
        ? /tiered topic cold, so it is loaded from the dump, which has no offsets below cold-0@3/
        : /cold, so it is loaded from the dump$/,
      /the dump's topic gone, with \d records? and the offsets of 0 groups, is left out: it was deleted/,
      /takes the store over from the cluster \S+, last seen at .* with its data in .*lost\./,
    ])
    await restored.stop()
    t.same(valuesOf(await (await start('new', { restore: {}, load: path('dump') })).messages('clicks')), numbered(0, 8))
  })
}

t.test(
  'a group neither keeps its offset in a topic that was created again, nor passes a loss in silence',
  async (t) => {
    const { path, start } = siteOf(t)
    const lost = await start('lost')
    for (const name of ['again', 'behind']) await create(lost, name, TIERED, numbered(0, 4))
    cpSync(path('store'), path('early'), { recursive: true })
    for (const value of numbered(4, 8)) await lost.produce('behind', [value])
    await lost.settle()
    await lost.command('groups reset-offsets billing --topic again --topic behind --to-offset 4 --execute')
    await lost.command(`dump -o ${path('dump')} --skip-tiered`)
    await lost.command('topics delete again')
    await create(lost, 'again', TIERED, numbered(0, 8))
    await lost.stop()
    const restored = await start('new', { restore: {}, load: path('dump') })
    t.same(await positionsOf(restored.servers, 'billing'), ['behind-0@4'])
    t.match(restored.lines[0], /the dump's topic again, with 1 record and the offsets of 1 group, is left out/)
    const fromEarly = (acceptsLoss: boolean) =>
      start('other', { store: path('early'), restore: { rehearses: true, acceptsLoss }, load: path('dump') })
    await t.rejects(fromEarly(false), /behind-0 lacks the offsets 3 to 5 .* add --accept-loss/)
    const early = await fromEarly(true)
    t.same(early.lines.slice(0, 2), [
      'behind-0 lacks the offsets 3 to 5 in the store and the dump; the loss is accepted',
      'group billing will pass over lost records that it had not read: the offsets 4 to 5 of behind-0',
    ])
  },
)

for (const layout of ['directory', 'bucket'] as const) {
  t.test(`a dump replaces the damaged segments of a ${layout}, which stay there unused`, async (t) => {
    const { path, start } = siteOf(t)
    const lost = await start('lost', { layout })
    await create(lost, 'events', TIERED, numbered(0, 13))
    await lost.command(`dump -o ${path('dump')}`)
    await lost.stop()
    const logs = keysIn(path('store')).filter((key) => key.endsWith('.log'))
    const damaged = [logs[1]!, logs[3]!]
    for (const key of damaged) damageLog(path('store'), key)
    const before = objectsIn(path('store'))
    const named = [
      /^the dump replaces the stored offsets 3 to 5 of events-0, since .* has no valid batch at byte/,
      /^the dump replaces the stored offsets 9 to 11 of events-0/,
    ]
    const trial = await start('trial', { layout, restore: { rehearses: true }, load: path('dump') })
    await trial.settle()
    t.match(trial.lines, [...named, /serves it from offset 6 on/, /^rehearsal: events/])
    t.same([valuesOf(await trial.messages('events')), objectsIn(path('store'))], [numbered(6, 13), before])
    await trial.stop()
    const restored = await start('new', { layout, restore: {}, load: path('dump') })
    await restored.settle()
    t.match(restored.lines.slice(0, named.length), named)
    t.same(valuesOf(await restored.messages('events')), numbered(0, 13))
    t.match(await restored.command('scrub --read-store'), /\b4 segments/)
    await restored.stop()
    const after = objectsIn(path('store'))
    for (const [key, bytes] of before) if (!key.startsWith('odradek/')) t.ok(after.get(key)?.equals(bytes), key)
    t.same(
      [...after.keys()].filter((key) => key.endsWith('.set-aside')),
      damaged.map((key) => key.replace(/log$/, 'set-aside')),
    )
    const again = await start('again', { layout, restore: {} })
    t.same(valuesOf(await again.messages('events')), numbered(0, 13), 'the next restore needs no dump')
    await again.command(
      layout === 'directory'
        ? 'topics delete events'
        : 'configs alter topic events --add-config remote.storage.enable=false --add-config remote.log.delete.on.disable=true',
    )
    await until(async () => {
      await again.settle()
      return keysIn(path('store')).every((key) => key.startsWith('odradek/'))
    })
  })
}

for (const [at, lacking] of [
  ['inside', []],
  ['outside', [0, 5]],
] as const) {
  t.test(`the segments in which a dump begins and ends are joined with it, if damaged ${at} it`, async (t) => {
    const { path, start } = siteOf(t)
    const lost = await start('lost')
    await create(lost, 'events', TIERED, numbered(0, 7))
    await lost.stop()
    const all = keysIn(path('store')).flatMap((key) => (key.endsWith('.log') ? [key] : []))
    const stored = all.flatMap((key) => [...batches(objectsIn(path('store')).get(key)!)])
    const partitions = [stored.slice(1, 5)]
    const load = makeDump(path('dump'), [{ name: 'events', partitions }])
    for (const [index, key] of all.entries()) damageLog(path('store'), key, at === 'inside' ? 1 : 2 * index)
    const before = objectsIn(path('store'))
    if (lacking.length > 0) {
      await t.rejects(start('new', { restore: {}, load }), /events-0 lacks the offset 0, .* lacks the offset 5, since/)
      t.same(objectsIn(path('store')), before)
    }
    const restore = { acceptsLoss: lacking.length > 0 }
    const trial = await start('trial', { restore: { ...restore, rehearses: true }, load })
    await trial.produce('events', ['mine'])
    t.match(trial.lines.join(), /serves it from offset 6 on/)
    t.match(await trial.messages('events'), { length: 1, 0: { offset: 6 } })
    await trial.stop()
    const restored = await start('new', { restore, load })
    const expected = numbered(0, 6).filter((_, offset) => !lacking.some((one) => one === offset))
    t.match(restored.lines.join(), /the dump is joined with what is intact of the stored offsets 0 to 2 of events-0/)
    t.same(valuesOf(await restored.messages('events')), expected)
    t.match(await restored.command('scrub --read-store'), /\b2 segments/)
    await restored.stop()
    const again = await start('again', { restore: {} })
    t.same(valuesOf(await again.messages('events')), expected)
    await again.command('topics truncate events --to-offset 6')
    await until(async () => {
      await again.settle()
      return keysIn(path('store')).every((key) => key.startsWith('odradek/'))
    })
  })
}

t.test(
  'the offsets in a dump without topic ids hold only where the store shows that the topic is the same',
  async (t) => {
    const { path, start } = siteOf(t)
    const lost = await start('lost')
    for (const name of ['same', 'again']) await create(lost, name, TIERED, numbered(0, 4))
    const beyond = BatchView.at(batchOf(['old'], { baseOffset: 6 }))
    const dumped = [
      { name: 'same', partitions: [4] },
      { name: 'again', partitions: [[beyond]] },
    ]
    const groups = [groupAt('billing', 'same', 4), groupAt('audit', 'again', 4)]
    const uploadedMs = Date.now()
    await until(() => Date.now() > uploadedMs + 1)
    const createdAt = new Date().toISOString()
    const load = makeDump(path('dump'), dumped, { groups, createdAt })
    await lost.command('topics delete again')
    await create(lost, 'again', TIERED, numbered(0, 7))
    await lost.stop()
    const restored = await start('new', { restore: {}, load })
    t.same(await positionsOf(restored.servers, 'billing'), ['same-0@4 note'])
    t.same(await positionsOf(restored.servers, 'audit'), ['again-0@0 note'])
    t.match(restored.lines[0], /no topic ids, and nothing shows whether these topics were created again: again;/)
    t.match(restored.lines.at(-1), /^group audit reads again-0 from offset 0 instead of 4, since/)
    await restored.stop()
    const second = await start('second', { restore: {}, load })
    t.same(await positionsOf(second.servers, 'audit'), ['again-0@0 note'], 'what a restore has stored proves nothing')
  },
)

t.test('a dump that cannot be loaded is refused before the store is taken over, and so is a late one', async (t) => {
  const { path, start } = siteOf(t)
  const lost = await start('lost')
  await create(lost, 'events', TIERED, numbered(0, 4))
  await lost.command(`dump -o ${path('dump')}`)
  await lost.stop()
  const before = objectsIn(path('store'))
  const configs = { 'remote.storage.enable': 'true', 'cleanup.policy': 'compact' }
  const load = makeDump(path('wrong'), [{ name: 'wrong', configs, partitions: [0] }])
  await t.rejects(start('new', { restore: {}, load }), /Cannot restore: Topic wrong could not be created/)
  await t.rejects(start('new', { restore: {}, config: { 'log.cleanup.policy': 'compact' } }), /cannot create events/)
  t.same(objectsIn(path('store')), before)
  await (await start('new', { restore: {} })).stop()
  await t.rejects(start('new', { restore: {}, load: path('dump') }), /restored without it.* events \(4 records\)/)
  const groups = [groupAt('billing', 'events', 4)]
  const ofGroups = makeDump(path('groups'), [{ name: 'events', partitions: [4] }], { groups })
  await t.rejects(start('new', { restore: {}, load: ofGroups }), /restored without it.* events \(0 records\)/)
})

t.test('the load of a dump that is larger than the disk waits for uploads, but not in a rehearsal', async (t) => {
  const { start } = siteOf(t)
  const dump = { manifest: { topics: [{ partitions: [{ segments: [{ bytes: Number.MAX_SAFE_INTEGER }] }] }] } }
  async function* chunks() {
    yield []
  }
  const loadInto = async ({ part: broker, produce }: Broker) => {
    await produce('events', ['loaded'])
    const view = {
      brokers: [broker],
      leaderOf: async () => ({ broker, partition: broker.replicas.partition('events', 0) }),
      waits: { until: () => Promise.reject(new Error('it waits')) },
    }
    for await (const _ of new Uploads(view as never, undefined as never, dump as never, 1).paced(
      'events',
      0,
      chunks(),
    ));
  }
  const owner = await start('owner')
  await create(owner, 'events', TIERED, numbered(0, 4))
  await t.rejects(loadInto(owner), /it waits/)
  await t.resolves(loadInto(await start('trial', { restore: { rehearses: true } })))
})

t.test('a cluster rehearses beside the running owner, and a restore names the replicas that it lacks', async (t) => {
  const { path, start } = siteOf(t)
  const common = { tieredStorage: path('store'), config: QUICK_TIERING, logLevel: 'error' } as const
  const config = { 'remote.storage.enable': true, 'internal.segment.bytes': 250 }
  const owner = await startCluster({ ...common, brokers: 2, topics: { events: { replicationFactor: 2, config } } })
  t.teardown(() => owner.stop())
  for (const value of numbered(0, 8)) await owner.produce('events', [value])
  await until(async () => {
    await owner.clock.advance(1)
    return keysIn(path('store')).filter((key) => key.endsWith('manifest')).length === 2
  })
  await runCommand(['dump', '-o', path('dump'), '--skip-tiered', '-b', owner.bootstrapServers])
  const restore = { rehearse: true }
  await t.rejects(startBroker({ ...common, restore: { rehearse: 'yes' as never } }), /rehearse must be true or false/)
  await t.rejects(
    startCluster({ ...common, restore, topics: { mine: { config } } }),
    /cannot start with the tiered topic mine/,
  )
  const trial = await startCluster({ ...common, brokers: 2, restore, load: path('dump') })
  t.teardown(() => trial.stop())
  await trial.produce('events', ['mine'])
  t.same(
    [valuesOf(await trial.messages('events')), await kindsOf(trial)],
    [[...numbered(0, 8), 'mine'], await kindsOf(owner)],
  )
  await runCommand(['topics', 'delete', 'events', '-b', trial.bootstrapServers])
  await trial.clock.advance(1)
  await Promise.all([trial.stop(), owner.stop()])
  const restored = await start('new', { restore: {} })
  t.same(valuesOf(await restored.messages('events')), numbered(0, 6))
  t.match(
    restored.lines.at(-2),
    /topic events has 1 replica instead of 2; .*odradek topics alter events --replication-factor 2/,
  )
})
