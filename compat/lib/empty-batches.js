// Builds a compacted log that has many batches without records, also at the ends of its segments. The broker needs a
// short log.cleaner.backoff.ms.
// As a program it writes to BOOTSTRAP_SERVERS, whose log directory is DATA_DIR, and prints a line for each isolation
// level: the topic, the level and the values that a consumer must get, separated by spaces.
import kafkajs from 'kafkajs'
import { eventually, unique } from './runner.js'
import { batchesOnDisk } from './segments.js'
import { createTopic } from './topics.js'

const { Kafka, logLevel } = kafkajs
const PRODUCERS = 70
const CONFIG = { 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' }
const RETRY = { initialRetryTime: 50, maxRetryTime: 1000, retries: 12 }

/**
 * Compaction keeps the last batch of each idempotent producer, if need be without records. Returns the new topic, and
 * the values that a consumer gets at each isolation level.
 */
export async function writeEmptyBatches({ bootstrap, dataDir }) {
  const topic = unique('emptied')
  await createTopic(bootstrap, topic, 1, CONFIG)
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING, retry: RETRY })
  const write = async (key, value, options) => {
    const producer = kafka.producer(options)
    await producer.connect()
    await producer.send({ topic, messages: [{ key, value }] })
    await producer.disconnect()
  }
  const admin = kafka.admin()
  const transactional = kafka.producer({ transactionalId: topic })
  await Promise.all([admin.connect(), transactional.connect()])
  const transact = async (value, outcome) => {
    const transaction = await transactional.transaction()
    const [{ baseOffset }] = await transaction.send({ topic, messages: [{ key: value, value }] })
    await transaction[outcome]()
    return Number(baseOffset)
  }
  await transact('first', 'commit')
  await transact('compacted away', 'abort')
  for (let i = 0; i < PRODUCERS; i++) await write('same', 'replaced', { idempotent: true })
  await write('same', 'newest')
  await write('roll', 'rolls')
  const configEntries = Object.entries({ ...CONFIG, 'cleanup.policy': 'compact', 'segment.ms': '3600000' })
  const resources = [{ type: 2, name: topic, configEntries: configEntries.map(([name, value]) => ({ name, value })) }]
  await admin.alterConfigs({ resources })
  // `eventually` also tries again when the cleaner has renamed a segment.
  const countEmpty = () => batchesOnDisk(dataDir, topic).filter(({ records }) => records === 0).length
  await eventually('the log is compacted', () => countEmpty() >= PRODUCERS)
  await transact('aborted', 'abort')
  const last = await transact('last', 'commit')
  // The broker writes the marker after it has answered. kafkajs asks for the last stable offset.
  await eventually('the last record is stable', async () => (await admin.fetchTopicOffsets(topic))[0].high > last)
  await Promise.all([admin.disconnect(), transactional.disconnect()])
  const levels = {
    read_committed: ['first', 'newest', 'rolls', 'last'],
    read_uncommitted: ['first', 'newest', 'rolls', 'aborted', 'last'],
  }
  return { topic, levels }
}

if (import.meta.main) {
  // kafkajs causes a TimeoutNegativeWarning, which would land in the suite's output.
  process.removeAllListeners('warning')
  const { topic, levels } = await writeEmptyBatches({
    bootstrap: process.env.BOOTSTRAP_SERVERS,
    dataDir: process.env.DATA_DIR,
  })
  for (const [level, values] of Object.entries(levels)) console.log(topic, level, ...values)
}
