// A consumer with KIP-848 for the scenario of warnings.js that ends its process. It prints the values of `orders`.
import { Consumer } from '@platformatic/kafka'

const consumer = new Consumer({
  clientId: 'reader',
  bootstrapBrokers: [process.argv[2]],
  groupId: 'readers',
  groupProtocol: 'consumer',
  maxWaitTime: 100,
  metadataMaxAge: 600_000,
})
const stream = await consumer.consume({ topics: ['orders'], mode: 'committed', fallbackMode: 'earliest' })
for await (const { value } of stream) console.log(String(value))
