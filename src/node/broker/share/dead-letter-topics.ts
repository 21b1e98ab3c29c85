import { API_KEY } from '../../../../protocol/api/index.ts'
import { ErrorCode, errorName, isRetriable, ProtocolError } from '../../../../protocol/errors.ts'
import type { Services } from '../../../api/services.ts'
import { topicConfig } from '../../../log/topic-config.ts'
import { NO_LEADER } from '../../../metadata/image.ts'
import type { DeadLetterTopics } from '../../../replica/share/ports.ts'
import type { BrokerClient } from '../broker-client.ts'
import type { Retries } from './retries.ts'

const ENABLE = 'errors.deadletterqueue.group.enable'
const PREFIX = 'errors.deadletterqueue.topic.name.prefix'
const AUTO_CREATE = 'errors.deadletterqueue.auto.create.topics.enable'
/** How long a write waits for the in-sync replicas. */
const TIMEOUT_MS = 10_000

/** Returns the functions with which this broker writes to dead-letter topics (KIP-1191). */
export function deadLetterTopics(services: Services, client: BrokerClient, retries: Retries): DeadLetterTopics {
  const { image, config, configs } = services

  async function create(name: string): Promise<ErrorCode> {
    const settings = { [ENABLE]: 'true', 'message.timestamp.type': 'CreateTime' }
    const topic = { name, numPartitions: -1, replicationFactor: -1 }
    const entries = Object.entries(settings).map(([key, value]) => ({ name: key, value }))
    const { errorCode } = await services.createTopic({ ...topic, configs: entries })
    if (image().topics.byName.has(name)) return ErrorCode.NONE
    return errorCode === ErrorCode.TOPIC_ALREADY_EXISTS ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : errorCode
  }

  async function append(name: string, sourcePartition: number, batch: Buffer): Promise<ErrorCode> {
    const topic = image().topics.byName.get(name)
    const partition = topic?.partitions.get(sourcePartition % topic.partitions.size)
    if (!topic || !partition || partition.leader === NO_LEADER) return ErrorCode.LEADER_NOT_AVAILABLE
    // Send a copy, so that the batch stays intact for a retry. If this broker is the leader, its log keeps the buffer
    // and writes offsets into it.
    const partitionData = [{ index: partition.index, records: Buffer.from(batch) }]
    const topicData = [{ name, topicId: topic.id, partitionData }]
    const body = { transactionalId: null, acks: -1, timeoutMs: TIMEOUT_MS, topicData }
    const { responses } = await client.send(partition.leader, API_KEY.PRODUCE, body, 2 * TIMEOUT_MS)
    return responses[0]!.partitionResponses[0]!.errorCode as ErrorCode
  }

  async function untilDone(what: string, attempt: () => Promise<ErrorCode>): Promise<void> {
    const codeOf = (error: unknown) => (error instanceof ProtocolError ? error.code : ErrorCode.NETWORK_EXCEPTION)
    const code = await retries.run(() => attempt().catch(codeOf), isRetriable)
    if (code !== ErrorCode.NONE) throw new Error(`${what} failed with ${errorName(code)}`)
  }

  return {
    async prepare(name) {
      if (!name.startsWith(config[PREFIX])) throw new Error(`the name must begin with "${config[PREFIX]}" (${PREFIX})`)
      if (!image().topics.byName.has(name)) {
        if (!config[AUTO_CREATE]) throw new Error(`create the topic with ${ENABLE}=true, or set ${AUTO_CREATE}=true`)
        await untilDone('creating the topic', () => create(name))
      }
      const values = configs.topicValues(topicConfig, image(), name)
      if (!values[ENABLE]) throw new Error(`set ${ENABLE}=true for the topic`)
      return values['max.message.bytes']
    },
    produce: (name, sourcePartition, batch) => untilDone('the write', () => append(name, sourcePartition, batch)),
  }
}
