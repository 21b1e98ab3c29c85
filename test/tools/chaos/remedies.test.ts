import t from 'tap'
import type { Client } from '../../../src/tools/chaos/evidence/clients.ts'
import { remedyFor } from '../../../src/tools/chaos/verdicts/remedies.ts'

const client = (library: string | null, clientId = 'billing', ...groupIds: string[]) =>
  ({ clientId, library, groupIds: new Set(groupIds) }) as Client

t.test("a remedy has the names of the client's library, or says that they are Java's", async (t) => {
  t.match(remedyFor('acks', client('Platformatic')), /acks: -1 to send\(\)/)
  t.match(remedyFor('idempotence', client('kafka-go')), /--allow doubled/)
  t.match(remedyFor('commitLast', client('Java')), /commitSync.*\nWith Spring Kafka.*@KafkaListener/)
  t.match(remedyFor('commitLast', client('kafkajs', 'billing-server', 'billing-server')), /NestJS commits/)
  t.match(remedyFor('commitLast', client('kafkajs', 'api-server', 'billing')), /eachMessage/)
  t.match(remedyFor('commitLast', client('aiokafka')), /enable_auto_commit=False/)
  for (const unknown of [undefined, client(null), client('constructor')])
    t.match(remedyFor('acks', unknown), /^Set acks=all. These are the Java client's names/)
})
