import t from 'tap'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { Client } from '../../../src/tools/client/client.ts'
import { stuckGroups } from '../../../src/tools/findings/checks/stuck-groups.ts'
import { Survey } from '../../../src/tools/findings/survey.ts'
import { start } from '../controls/setup.ts'
import { consume } from './setup.ts'

t.test('a group whose committed offset has advanced between two health checks is not reported as stuck', async (t) => {
  const { broker, kafka } = await start(t, { orders: {} })
  await broker.produce('orders', ['a', 'b', 'c'])
  const consumer = await consume(t, kafka, 'orders')
  await broker.waitForNoLag('billing')
  consumer.pause([{ topic: 'orders' }])
  const commit = (offset: string) => consumer.commitOffsets([{ topic: 'orders', partition: 0, offset }])
  const options = { clientId: 'test', software: { name: 'test', version: '1' }, security: {} }
  const client = await Client.connect(createSystem(), [{ host: '127.0.0.1', port: broker.port }], options)
  t.teardown(() => client.close())

  await commit('1')
  const watch = { earlier: await Survey.take(client), forMs: 60_000 }
  await watch.earlier.offsets()
  t.match(await stuckGroups(await Survey.take(client), watch), [{ summary: /billing is stuck at or near offset 1 / }])
  await commit('2')
  t.strictSame(await stuckGroups(await Survey.take(client), watch), [])
})
