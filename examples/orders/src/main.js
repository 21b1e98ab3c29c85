import { once } from 'node:events'
import { startService } from './service.js'
import { openStore } from './store.js'

const { KAFKA_BOOTSTRAP_SERVERS = 'localhost:9092', SCHEMA_REGISTRY_URL = 'http://localhost:8081' } = process.env
const { DATABASE = 'orders.db', RELAY_MS = 50 } = process.env

/** Stands in for the call to your payment provider. Returns the id of the payment. */
async function charge(order) {
  if (order.cents <= 0) throw new Error(`cannot charge ${order.cents} cents`)
  return `payment-${order.id}`
}

function onFatal(error) {
  console.error(error)
  process.exit(1)
}

const signalled = Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')])
const brokers = KAFKA_BOOTSTRAP_SERVERS.split(',')
const store = openStore(DATABASE)
const stop = await startService({
  brokers,
  registryUrl: SCHEMA_REGISTRY_URL,
  store,
  relayMs: Number(RELAY_MS),
  charge,
  onFatal,
})
await signalled
await stop()
store.db.close()
// If the brokers are down, kafkajs may still have retries pending, which would keep the process alive.
process.exit(0)
