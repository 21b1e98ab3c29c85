import assert from 'node:assert/strict'
import { startBroker } from 'odradek'

const broker = await startBroker({ topics: { orders: { partitions: 2 } } })
await broker.produce('orders', [{ key: 'a', value: 'x'.repeat(100_000) }])
assert.equal((await broker.messages('orders'))[0].value.length, 100_000)
await broker.stop()
