// This program is a group member for the suite `groups`; see ../../features/groups/members.js. It exits with 1 when it has lost
// contact with its group coordinator, because version 1.35.0 of @platformatic/kafka never looks for a new coordinator.
import { Consumer, stringDeserializers } from '@platformatic/kafka'

/**
 * The member exits after this long without a heartbeat. The limit is well below the session timeout, so the member
 * stops consuming before its partitions are reassigned.
 */
const MAX_SILENCE_MS = 5000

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

// The client has no callback for assignment changes. So the code below replaces `consumer.assignments` with a setter
// that prints each change and stores the value in this variable.
let assignments = null
const owned = () => (assignments ?? []).flatMap(({ partitions }) => partitions)
function assign(next) {
  const before = owned()
  assignments = next
  for (const partition of before) if (!owned().includes(partition)) console.log('gave', partition, Date.now())
  for (const partition of owned()) if (!before.includes(partition)) console.log('got', partition, Date.now())
}
// Print a line whenever this member gains or loses a partition, so that the test can check that no partition has two
// owners at once. The old owner always prints first, because the client library sets `assignments` before it tells the
// broker that it has released a partition.
Object.defineProperty(consumer, 'assignments', { get: () => assignments, set: assign })
process.on('exit', () => assign(null))

const startedMs = Date.now()
setInterval(() => Date.now() - (consumer.lastHeartbeat ?? startedMs) > MAX_SILENCE_MS && process.exit(1), 200)
process.stdin.resume().on('end', () => consumer.close(true).finally(() => process.exit(0)))

const stream = await consumer.consume({ topics: ['events'], mode: 'committed', fallbackMode: 'earliest' })
stream.on('data', ({ value }) => console.log('read', value))
