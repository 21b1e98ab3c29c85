import { EventEmitter, once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import kafkajs from 'kafkajs'
import { API_KEY } from '../../protocol/api/index.ts'
import { Connection } from '../connection.ts'
import { batchOf, PRODUCE_VERSION } from '../workload.ts'
import { repeated } from './contender.ts'
import { RECORD_BYTES } from './values.ts'
import type { Workload } from './workload.ts'

/** A round has only a few hundred records, so without this time it would measure V8's compiler. */
const WARM_UP_SECONDS = 20

/**
 * kafkajs has no fetch sessions, so each Fetch names all partitions. The next record is written when the consumer has
 * fetched again, so that each broker serves one Produce, one Fetch and one OffsetCommit for it.
 */
export const kafkajsOneBusyPartition: Workload = {
  partitions: 300,
  share: 0,
  async prepare(run) {
    if (!run.settings.isTrial)
      await kafkajsOneBusyPartition.measure({ ...run, settings: { ...run.settings, seconds: WARM_UP_SECONDS } })
  },
  async measure({ contender, settings, topic, group }) {
    const kafka = new kafkajs.Kafka({ brokers: [...contender.bootstrap], logLevel: kafkajs.logLevel.NOTHING })
    const consumer = kafka.consumer({ groupId: group, maxWaitTimeInMs: 500 })
    const events = new EventEmitter()
    consumer.on(consumer.events.FETCH_START, () => events.emit('fetch'))
    const connection = await Connection.open(contender.bootstrap[0]!)
    const topicData = [{ name: topic, partitionData: [{ index: 0, records: batchOf(RECORD_BYTES) }] }]
    const step = async (): Promise<void> => {
      // Lets the Fetch arrive first and wait, as it does for a consumer that keeps up.
      await sleep(2)
      const consumed = once(events, 'record').then(() => once(events, 'fetch'))
      await connection.call(API_KEY.PRODUCE, PRODUCE_VERSION, { acks: 1, timeoutMs: 30_000, topicData })
      await consumed
    }
    try {
      await consumer.subscribe({ topic })
      await consumer.run({ eachMessage: async () => void events.emit('record') })
      // After an empty Fetch, the consumer has its position.
      for (let i = 0; i < 2; i++) await once(events, 'fetch')
      const { cpuMs } = await repeated(contender, settings.seconds, step)
      return { 'CPU ms/record': cpuMs }
    } finally {
      connection.close()
      await consumer.disconnect()
    }
  },
}
