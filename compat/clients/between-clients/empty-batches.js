// Builds a compacted log that has many batches without records, also at the ends of its segments.
import { eventually } from '../../lib/runner.js'
import { batchesOnDisk } from '../../lib/segments.js'
import { createTopic } from '../../lib/topics.js'
import { connect, produce, withAdmin } from '../kafkajs/client.js'

const CONFIG = { 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' }

/**
 * Compaction keeps the last batch of each idempotent producer, if need be without records. Returns the values that a
 * read_committed consumer gets, and those that any other consumer gets.
 */
export async function writeEmptyBatches({ bootstrap, dataDir }, topic, producers) {
  await createTopic(bootstrap, topic, 1, CONFIG)
  const write = (key, value, producerOptions) =>
    produce({ bootstrap, topic, messages: [{ key, value }], producerOptions })
  const transactional = connect(bootstrap).producer({ transactionalId: topic })
  await transactional.connect()
  const transact = async (value, outcome) => {
    const transaction = await transactional.transaction()
    await transaction.send({ topic, messages: [{ key: value, value }] })
    await transaction[outcome]()
  }
  await transact('first', 'commit')
  await transact('compacted away', 'abort')
  for (let i = 0; i < producers; i++) await write('same', 'replaced', { idempotent: true })
  await write('same', 'newest')
  await write('roll', 'rolls')
  const configEntries = Object.entries({ ...CONFIG, 'cleanup.policy': 'compact', 'segment.ms': '3600000' })
  const resources = [{ type: 2, name: topic, configEntries: configEntries.map(([name, value]) => ({ name, value })) }]
  await withAdmin(bootstrap, (admin) => admin.alterConfigs({ resources }))
  const countEmpty = () => {
    try {
      return batchesOnDisk(dataDir, topic).filter(({ records }) => records === 0).length
    } catch (error) {
      // The cleaner has renamed a segment.
      if (error.code === 'ENOENT') return 0
      throw error
    }
  }
  await eventually('the log is compacted', () => countEmpty() >= producers)
  await transact('aborted', 'abort')
  await transact('last', 'commit')
  await transactional.disconnect()
  return { committed: ['first', 'newest', 'rolls', 'last'], all: ['first', 'newest', 'rolls', 'aborted', 'last'] }
}
