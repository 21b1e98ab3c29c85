import t from 'tap'
import { openApi } from '../../../../src/tools/controls/http/http-controls.ts'
import { start } from '../setup.ts'

const { paths, components } = JSON.parse(JSON.stringify(openApi('1')))

t.test('HTTP responses have the fields that their OpenAPI schemas declare', async (t) => {
  const { broker, kafka } = await start(t, { a: 1 }, { controls: 0 })
  const producer = kafka.producer({ transactionalId: 't', idempotent: true })
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic: 'a', messages: [{ value: 'x' }] })
  await transaction.commit()
  const fault = broker.faults.delay('Fetch', 1)
  for (const path of [
    '/faults',
    '/clock',
    '/topics/{topic}/messages',
    '/requests',
    '/clients',
    '/producers',
    '/transactions',
  ]) {
    const json = await (await fetch(broker.controlsUrl + path.replace('{topic}', 'a'))).json()
    const { schema } = paths[path].get.responses[200].content['application/json']
    const { $ref } = schema.items?.anyOf?.[0] ?? schema.items ?? schema
    const { required } = components.schemas[$ref.split('/').at(-1)]
    t.same(Object.keys([json].flat()[0] as object).sort(), required.sort(), path)
  }
  fault.remove()
  await producer.disconnect()
})
