// Uses kafkajs to copy the topic `input` to `output` in transactions. clients.js describes this program's commands.
import { Kafka, logLevel } from 'kafkajs'

const [command, bootstrap] = process.argv.slice(2)
const kafka = new Kafka({
  brokers: bootstrap.split(','),
  logLevel: logLevel.ERROR,
  connectionTimeout: 1000,
  requestTimeout: 2000,
  retry: { initialRetryTime: 30, maxRetryTime: 300, retries: 50 },
})

/** Ends the process after an error. The next process aborts the transaction that is left open. */
function fail(error) {
  console.error(error)
  process.exit(1)
}

/**
 * Starts a consumer that passes each batch of `topic` to `eachBatch`. The whole process exits if the consumer crashes,
 * if `eachBatch` fails, or if the consumer rejoins its group, as it does in a rebalance.
 */
async function consume(groupId, topic, eachBatch) {
  const consumer = kafka.consumer({ groupId, sessionTimeout: 1000, heartbeatInterval: 200, maxWaitTimeInMs: 100 })
  const { CRASH, GROUP_JOIN } = consumer.events
  let joined = false
  consumer.on(CRASH, ({ payload: { error } }) => fail(error))
  consumer.on(GROUP_JOIN, () => {
    if (joined) process.exit(1)
    joined = true
  })
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  // Exit on any error. Otherwise kafkajs would redeliver the batch, and its records would be written twice in the same
  // transaction.
  await consumer.run({ autoCommit: false, eachBatch: async (payload) => eachBatch(payload).catch(fail) })
}

async function transform() {
  const producer = kafka.producer({
    idempotent: true,
    maxInFlightRequests: 1,
    transactionalId: 'transformer',
    transactionTimeout: 3000,
  })
  await producer.connect()
  // Begin a transaction before starting the consumer. A previous process may have left an unfinished transaction that
  // could still change the group's committed offsets, and this call waits for that transaction to end. The usual
  // safeguard is to fetch only stable offsets (KIP-447), but kafkajs cannot do that.
  let transaction = await producer.transaction()
  await consume('transformers', 'input', async ({ batch: { topic, partition, messages } }) => {
    const transformed = messages.map(({ offset, value }) => {
      return { partition, key: offset, value: value.toString().toUpperCase() }
    })
    await transaction.send({ topic: 'output', messages: transformed })
    const next = String(Number(messages.at(-1).offset) + 1)
    await transaction.sendOffsets({
      consumerGroupId: 'transformers',
      topics: [{ topic, partitions: [{ partition, offset: next }] }],
    })
    await transaction.commit()
    console.log(`committed ${messages.length}`)
    transaction = await producer.transaction()
  })
}

function read() {
  return consume('readers', 'output', async ({ batch: { partition, messages } }) => {
    for (const { key, value } of messages) console.log(`${partition}\t${key}\t${value}`)
  })
}

await (command === 'read' ? read() : transform())
