import t from 'tap'
import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { start } from '../controls/setup.ts'

t.test('the methods that control a chaos run refuse invalid calls', async (t) => {
  const cluster = await startCluster({ controls: 0 })
  t.teardown(() => cluster.stop())
  await t.rejects(cluster.verdict(), /verdict needs a chaos run/)
  await t.rejects(cluster.processed([]), /processed needs a chaos run/)
  await t.rejects(cluster.chaos({ sead: 1 } as object), /there is no option sead/)
  await t.rejects(cluster.chaos({ seed: -1 }), /seed must be a whole number from 0/)
  await t.rejects(cluster.chaos({ duration: 'soon' }), /duration must be a duration above 0/)
  await t.rejects(cluster.chaos({ expect: ['orders'] }), /name two different topics as input:output/)

  t.same(await cluster.chaos({ seed: 7 }), { seed: 7 })
  await t.rejects(cluster.chaos(), /a chaos run is under way/)
  await cluster.reset()

  const post = (path: string, body: object) =>
    fetch(cluster.controlsUrl + path, { method: 'POST', body: JSON.stringify(body) })
  t.same(
    await (await post('/chaos', { seed: 8, patience: '1ms', strict: false })).json(),
    { seed: 8 },
    'a reset has ended the run',
  )
  t.equal((await post('/processed', { records: [{ topic: 'orders' }] })).status, 400)
  const report = await (await fetch(`${cluster.controlsUrl}/verdict`)).json()
  t.has(report, { seed: 8, verdicts: [], failures: [], provedNothing: true })
  t.same(await cluster.verdict(), report, 'a second call returns the same report')

  t.match(await (await post('/chaos', { feed: [{ topic: 'a', file: 'a.jsonl' }] })).json(), {
    error: /over HTTP has no file/,
  })
  await t.rejects(
    cluster.chaos({ feed: [{ topic: 'a', records: [{ value: '', partition: 7 }] }] }),
    /record 1: topic a has no partition 7/,
  )
  await post('/chaos', { feed: [{ topic: 'a' }], patience: '1ms' })
  await t.rejects(cluster.verdict(), /proved nothing.*0 records of a, read by no consumer/s)

  await cluster.chaos({ expect: ['ordres:invoices'], patience: '1ms' })
  await t.rejects(cluster.verdict(), /expect ordres:invoices was not checked: there is no topic ordres/)
})

t.test('a chaos run needs a cluster of at least three brokers', async (t) => {
  const { broker } = await start(t, {}, { controls: 0 })
  const response = await fetch(`${broker.controlsUrl}/chaos`, { method: 'POST' })
  t.match(await response.json(), { error: /chaos needs a cluster in one process/ })
  const cluster = await startCluster({ brokers: 2 })
  t.teardown(() => cluster.stop())
  await t.rejects(cluster.chaos(), /chaos needs at least 3 brokers/)
})
