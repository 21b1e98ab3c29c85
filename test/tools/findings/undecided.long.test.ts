import type { EachMessageHandler } from 'kafkajs'
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import * as members from '../../coordinator/group/wire-members.ts'
import { until } from '../../until.ts'
import { routesAt } from '../console/routes.ts'
import { start } from '../controls/setup.ts'
import { consume, doctor, every, fetched, KEEP_SESSIONS, kindsOf, onlyFinding, values } from './setup.ts'

const CLEAN = { code: 0, stdout: /^No findings\.\n$/ }

t.test('a group that has fetched everything and committed nothing is named, and fails no check', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(100) } }, { console: true })
  const look = (...args: string[]) => doctor(broker.bootstrapServers, ...args)
  const consumer = await consume(t, kafka, 'orders', { autoCommit: false })
  await until(() => broker.activity.requests({ api: 'Fetch' }).length > 2)
  t.match(await look(), CLEAN)
  await broker.clock.advance('15m', KEEP_SESSIONS)
  const text = /billing has received up to 100 records of orders-0.* 1\d minutes.*hangs.*on purpose.*--to-offset 1 /
  t.match(await look(), { code: 0, stdout: text })
  t.match(JSON.parse((await look('--json')).stdout), { unchecked: { length: 0 }, undecided: [text] })
  t.match(await routesAt(broker.consoleUrl).get('findings'), { unchecked: [text] })
  t.same(await kindsOf(broker), [])
  t.match(await look('--ignore', 'group-stuck'), CLEAN)
  await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '100' }])
  t.match(await look(), CLEAN)
})

t.test('doctor claims no fetches for a group that fetches under another client id, as brod does', async (t) => {
  const { test } = await members.start(t, { topics: { orders: { seed: values(100) } } })
  const [coordinator, fetcher] = [await test.connect(), await test.connect()]
  const { memberId, generationId } = await members.sendJoin(coordinator, await members.newId(coordinator))
  const member = { groupId: members.groupId, memberId, generationId }
  await coordinator.send(API_KEY.SYNC_GROUP, 3, {
    ...member,
    assignments: [{ memberId, assignment: members.ASSIGNMENT }],
  })
  await coordinator.send(API_KEY.OFFSET_FETCH, 5, {
    groupId: members.groupId,
    topics: [{ name: 'orders', partitionIndexes: [0] }],
  })
  await every(test.broker, '3m', 5, async () => {
    await coordinator.send(API_KEY.HEARTBEAT, 3, member)
    await members.fetchOrders(fetcher, 100, 'brod')
  })
  const { code, stdout } = await doctor(test.broker.bootstrapServers)
  t.equal(code, 0)
  t.match(stdout, /billing has left up to 100 records of orders-0 uncommitted .* began after these records/)
  t.notMatch(stdout, /received|--to-offset/)
})

for (const hasCommit of [false, true])
  for (const end of ['stop', 'disconnect'] as const)
    t.test(`an empty group is named only if its client stayed connected (${end}, commit: ${hasCommit})`, async (t) => {
      const config = { 'connections.max.idle.ms': 7_200_000 }
      const { broker, kafka } = await start(t, { orders: { seed: values(100) } }, { config })
      const consumer = await consume(t, kafka, 'orders', { autoCommit: false })
      await fetched(broker)
      if (hasCommit) await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }])
      await consumer[end]()
      t.match(await doctor(broker.bootstrapServers), CLEAN)
      await every(broker, '15m', 3, () => {})
      const stdout = new RegExp(`billing .* ${hasCommit ? 99 : 100} records .* stayed connected`)
      t.match(await doctor(broker.bootstrapServers), end === 'stop' ? { code: 0, stdout } : CLEAN)
    })

t.test('a group is named after the session of its hanging member has expired', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(100) } })
  const heartbeats = () => broker.activity.requests({ api: 'Heartbeat' }).length
  let [isHanging, isMended] = [false, false]
  const eachMessage: EachMessageHandler = async ({ heartbeat }) => {
    await until(async () => isMended || heartbeat().then(heartbeats))
    isHanging = true
    await until(() => isMended)
  }
  await consume(t, kafka, 'orders', { autoCommit: false, eachMessage })
  await until(() => isHanging)
  await broker.clock.advance('15m')
  t.match(await doctor(broker.bootstrapServers), { code: 0, stdout: /billing .* 100 records .* stayed connected/ })
  isMended = true
})

t.test('a group that began at the end is not named for older records, and can skip its first one', async (t) => {
  const { broker, kafka } = await start(t, { orders: { seed: values(7) } })
  await broker.clock.advance('2h')
  let [isHandling, isMended] = [false, false]
  const eachMessage = async () => {
    isHandling = true
    await until(() => isMended)
  }
  await consume(t, kafka, 'orders', { fromBeginning: false, autoCommit: false, eachMessage })
  await fetched(broker)
  await broker.clock.advance('15m', KEEP_SESSIONS)
  t.match(await doctor(broker.bootstrapServers), CLEAN)
  await broker.produce('orders', values(3))
  await until(() => isHandling)
  await broker.clock.advance('15m', KEEP_SESSIONS)
  t.match(await onlyFinding(t, broker), { kind: 'group-stuck', offset: 7, advice: /--to-offset 8 / })
  isMended = true
})
