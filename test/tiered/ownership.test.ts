import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { unavailable } from '../../src/tiered/failures.ts'
import { otherOwners } from '../../src/tiered/owner/claims.ts'
import { notedClaims } from '../../src/tiered/owner/notes.ts'
import { Ownership } from '../../src/tiered/owner/ownership.ts'
import { LocalLayout } from '../../src/tiered/store/local-layout.ts'
import { numbered, tiered } from './harness.ts'
import { claimAsRival, storeAsRival } from './rival.ts'

t.test('a cluster that finds the claim of another copy changes nothing in the store until it takes over', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  await topic.restart('stop', () => claimAsRival(topic))
  const before = [...topic.bucket.objects.keys()]
  await topic.write(numbered(10, 16))
  await topic.truncate(6)
  await topic.rounds(10)
  t.same(await topic.read(6), numbered(6, 16))
  await topic.delete()
  await topic.rounds(10)
  t.same([...topic.bucket.objects.keys()], before)
  const { tiering } = topic.cluster.components(1).broker!
  t.match(await tiering!.ask(undefined), { problem: { kind: 'foreign', reason: /odradek storage take-over/ } })
  t.has(await topic.cluster.outcome(tiering!.ask({ kind: 'take-over' })), { problem: undefined, failure: undefined })
  await topic.rounds()
  t.same(topic.keys(''), [])
})

for (const [when, ownerOf] of [
  ['after', (own: string) => own],
  ['before', () => 'A'.repeat(22)],
] as const) {
  t.test(`a take-over holds against a renewal in flight of a copy from ${when} the first tiered topic`, async (t) => {
    const topic = await tiered(t)
    await topic.fill()
    const { objects } = topic.bucket
    const [key, content] = [...objects].find(([name]) => name.startsWith('odradek/owners/'))!
    const own = key.split('/')[2]!
    const claim = (counter: string) =>
      objects.set(key.replace(/[\w-]{22}\/\d{12}-\w+/, `${ownerOf(own)}/${counter}-${'f'.repeat(32)}`), content)
    claim('000000005000')
    await topic.cluster.outcome(topic.tiering.ask({ kind: 'take-over' }))
    claim('000000005001')
    await topic.rounds(10)
    t.has(await topic.tiering.ask(undefined), { problem: undefined })
    t.same(await otherOwners(topic.bucket.open(undefined as never), own), [])
  })
}

t.test('of two copies that take over at once, the one that stores its claim last fences the other', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  const { bucket } = topic
  const [key, content] = [...bucket.objects].find(([name]) => name.startsWith('odradek/owners/'))!
  const own = key.split('/')[2]!
  bucket.faults = (operation, name) => {
    if (operation === 'put' && name.startsWith(`odradek/owners/${own}`))
      bucket.objects.set(key.replace(own, 'A'.repeat(22)), content)
    return undefined
  }
  await topic.cluster.outcome(topic.tiering.ask({ kind: 'take-over' }))
  t.ok(bucket.objects.has(key.replace(own, 'A'.repeat(22))))
  t.same(await otherOwners(bucket.open(undefined as never), own), [])
})

t.test('a broker that has stood still checks the claims again before it trusts its last check', async (t) => {
  const topic = await tiered(t)
  await topic.fill()
  const { broker, logs } = topic.cluster.components(1)
  const problemAfterRound = async () => {
    await topic.cluster.outcome(broker!.tiering!.runRound())
    return (await broker!.tiering!.ask(undefined)).problem?.kind
  }
  await problemAfterRound()
  claimAsRival(topic)
  t.equal(await problemAfterRound(), undefined)
  const { clock } = logs.environment
  const untilMs = clock.wallMs()
  await topic.cluster.run(5)
  clock.standstillSince = (wallMs) => (wallMs <= untilMs ? 3_600_000 : 0)
  t.equal(await problemAfterRound(), 'foreign')
})

t.test('a store without a claim is adopted, and no client sees or removes the notes of the claims', async (t) => {
  const topic = await tiered(t)
  const { bucket, cluster } = topic
  await topic.fill()
  await topic.restart('stop', () => {
    for (const key of bucket.objects.keys()) if (/^odradek|manifest$/.test(key)) bucket.objects.delete(key)
  })
  await topic.rounds()
  t.equal(topic.keys('.rsm-manifest').length, 3)
  const resource = { resourceType: RESOURCE.BROKER, resourceName: '' }
  const configs = [{ name: 'min.insync.replicas', value: '1' }]
  await cluster.ask(1, API_KEY.ALTER_CONFIGS, { resources: [{ ...resource, configs }], validateOnly: false })
  const described = await cluster.ask(1, API_KEY.DESCRIBE_CONFIGS, {
    resources: [{ ...resource, configurationKeys: null }],
  })
  t.notMatch(JSON.stringify(described), /claim/)
  await topic.write(numbered(10, 16))
  await topic.rounds(30)
  t.equal(topic.keys().length, 5)
  t.ok([...bucket.objects.keys()].filter((key) => key.includes('/owners/')).length <= 2, 'old claims are removed')
  t.ok(notedClaims(cluster.components(1).loader.image).length <= 2, 'and so are their notes')
})

t.test('no segment leaves the disk while the store cannot be listed', async (t) => {
  const topic = await tiered(t, { topic: { 'local.retention.bytes': '-2' } })
  await topic.write(numbered(0, 10))
  await topic.rounds(5)
  topic.bucket.faults = (operation) => (operation === 'list' ? { failure: 'refused' } : undefined)
  await topic.rounds(5)
  await topic.configure({ 'local.retention.bytes': '1' })
  await topic.rounds(5)
  t.equal(await topic.offset(-4), 0)
  t.has(await topic.tiering.ask(undefined), { problem: { kind: 'unusable', isRefused: true } })
})

t.test('a broker whose metadata lags does not take the claim of its own cluster for that of a copy', async (t) => {
  const topic = await tiered(t)
  const { time: clock, random } = topic.cluster.world
  const { loader } = topic.cluster.components(1)
  await topic.rounds()
  let { image } = loader
  await topic.rounds(20)
  const cluster = {
    image: () => image,
    async currentImage() {
      image = loader.image
    },
    note: () => Promise.reject(unavailable('it goes on to renew the claim')),
  }
  const store = new LocalLayout(topic.bucket.open(undefined as never))
  const config = { 'remote.log.manager.task.interval.ms': 200 }
  const ports = { cluster, store, clock, random, config, environment: { clock }, logger: silentLogger, brokerId: 2 }
  const ownership = new Ownership(ports as never, image.topics.byName.get('__remote_log_metadata') as never)
  await t.rejects(ownership.isOwner(), /it goes on to renew the claim/)
})

t.test('a damaged segment that the metadata does not list holds up no upload', async (t) => {
  const topic = await tiered(t, { topic: { 'local.retention.bytes': '-2' } })
  await topic.write(numbered(0, 4))
  await topic.rounds(5)
  await storeAsRival(topic, { startOffset: 0, endOffset: 2 }, Buffer.alloc(200))
  await topic.restart('stop')
  await topic.write(numbered(4, 10))
  await topic.rounds(5)
  t.equal(topic.keys().length, 4)
})
