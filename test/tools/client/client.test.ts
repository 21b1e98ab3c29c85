import t from 'tap'
import { start } from '../controls/setup.ts'
import { connect } from '../findings/setup.ts'

t.test('a client opens no new connection once close() has been called', async (t) => {
  const { broker } = await start(t)
  const client = await connect(t, broker.port)
  await client.topics([])
  const nodeId = [...client.brokers.keys()][0]!
  const refusal = { name: 'ClientError', message: 'The connection to the cluster has been closed.' }
  const closing = client.close()
  await t.rejects(client.broker(nodeId), refusal, 'while the client is closing')
  await closing
  await t.rejects(client.secondConnection(nodeId), refusal, 'after the client has closed')
})
