// A member for the suite `groups`; see ../groups/members.js. The client has no callback for the partitions it gives up.
import { Consumer, stringDeserializers } from '@platformatic/kafka'

const consumer = new Consumer({
  clientId: 'platformatic',
  bootstrapBrokers: process.argv[2].split(','),
  groupId: 'readers',
  groupProtocol: 'consumer',
  deserializers: stringDeserializers,
  maxWaitTime: 100,
  retries: 100,
  retryDelay: 200,
})
const stream = await consumer.consume({ topics: ['events'], mode: 'committed', fallbackMode: 'earliest' })
stream.on('data', ({ value }) => console.log('read', value))
process.stdin.resume().on('end', () => consumer.close(true))
