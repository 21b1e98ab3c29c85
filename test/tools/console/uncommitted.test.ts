import t from 'tap'
import { start } from '../controls/setup.ts'
import { committer } from '../findings/setup.ts'
import { routesAt } from './routes.ts'

t.test('records in an assigned partition without a commit make the lag unknown, and can be skipped', async (t) => {
  const { broker, kafka } = await start(t, { orders: 2 }, { console: true })
  const { get } = routesAt(broker.consoleUrl)
  const commit = await committer(t, broker, kafka)
  await commit(0)
  t.has(await get('group?id=billing'), { lag: 0, isLagMissing: false })
  await broker.produce('orders', [{ value: 'poison', partition: 1 }])
  t.has(await get('group?id=billing'), { lag: null, isLagMissing: true, uncommittedTopics: ['orders'] })
  t.has(await get('group/next-records?id=billing&topic=orders&partition=1&offset=0'), {
    records: [{ partition: 1, offset: 0 }],
  })
})
