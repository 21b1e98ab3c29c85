import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName } from '../../../protocol/errors.ts'
import { AssertionFailure } from '../../base/assert.ts'
import { parseConfig } from '../../base/config.ts'
import { topicConfig } from '../../log/topic-config.ts'
import { refusal, unavailable } from '../../tiered/failures.ts'
import { type TopicSettings, topicSettings } from '../../tiered/metadata/topic-settings.ts'
import { REQUEST_MS, type TieringPorts } from '../../tiered/ports.ts'
import { Tiering } from '../../tiered/tiering.ts'
import { ConfigError } from '../config/config.ts'
import type { ControllerClient } from '../controller-client.ts'
import type { NodeResources } from '../node-resources.ts'
import { openNodeStore } from '../tiered-store.ts'
import type { BrokerClient } from './broker-client.ts'
import type { BrokerPart } from './broker-part.ts'
import { partitionReads } from './partition-reads.ts'

/** A controller gives these answers to CreateTopics again. */
const FINAL: readonly ErrorCode[] = [
  ErrorCode.INVALID_CONFIG,
  ErrorCode.INVALID_PARTITIONS,
  ErrorCode.INVALID_REQUEST,
  ErrorCode.INVALID_TOPIC_EXCEPTION,
  ErrorCode.POLICY_VIOLATION,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]

/** Connects tiered storage to the logs, the replicas and the cluster. It closes `brokers`. */
export async function openTiering(
  resources: NodeResources,
  broker: BrokerPart,
  controller: ControllerClient,
  brokers: BrokerClient,
): Promise<Tiering> {
  const { system, setup, live, logs, quorum, onFatal } = resources
  const { clock, timers, random } = system
  const logger = resources.logger.child({}, 'odradek.log')
  const tiering = new Tiering({
    brokerId: broker.nodeId,
    config: live.values,
    topicSettings: settingsOf(resources),
    clock,
    timers,
    random,
    logger,
    environment: logs.environment,
    store: await openNodeStore(setup.config, system, logger, setup.temporary ? [] : setup.dataDirs),
    replicas: broker.replicas,
    home: homeAt(setup.dataDirs[0]!),
    onFatal,
    cluster: {
      ...partitionReads({ send: (...request) => brokers.send(...request).catch(unanswered) }, REQUEST_MS),
      id: logs.clusterId!,
      image: () => quorum.loader.image,
      currentImage: () => controller.currentImage(broker.lifecycle.epoch).catch(unanswered),
      topicConfig: (image, topic) => live.effective.topicValues(topicConfig, image, topic),
      fewestReplicas: (topic) => controller.fewestReplicas(topic),
      async createTopic(topic, options) {
        const { errorCode, errorMessage } = await controller.createTopic({ ...topic, ...options }).catch(unanswered)
        if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS)
          throw (FINAL.includes(errorCode) ? refusal : unavailable)(
            `cannot create ${topic.name}: ${errorMessage ?? errorName(errorCode)}`,
          )
        await broker.publisher.settled()
      },
      async note(changes) {
        await controller.setDefaultConfigs(changes).catch(unanswered)
      },
      send: (brokerId, key, body) =>
        brokers[key === API_KEY.PRODUCE ? 'sendAlone' : 'send'](brokerId, key, body, REQUEST_MS).catch(unanswered),
      close: () => brokers.close(),
    },
  })
  logs.remote = tiering
  return tiering
}

function homeAt(dir: string): TieringPorts['home'] {
  const identity = (path: string) => {
    const file = join(path, 'meta.properties')
    const { dev, ino } = statSync(file, { bigint: true })
    return { content: readFileSync(file, 'utf8'), place: `${dev}:${ino}` }
  }
  const isCopyOf = (other: string): boolean => {
    try {
      const [ours, theirs] = other === dir ? [] : [identity(dir), identity(other)]
      return ours?.content === theirs?.content && ours?.place !== theirs?.place
    } catch {
      // The directory was moved, or is on another machine.
      return false
    }
  }
  return { dir, isCopyOf }
}

function unanswered(error: Error): never {
  throw error instanceof AssertionFailure ? error : unavailable(error.message, error)
}

function settingsOf({ setup: { config }, logger }: NodeResources): TopicSettings {
  const prefixed = (text: string) => config.values['remote.log.metadata.manager.impl.prefix'] + text
  const { values, errors, unknown } = parseConfig(topicSettings, config.ofRemoteMetadata)
  if (errors.length > 0) throw new ConfigError(errors.map(prefixed).join('\n'))
  if (unknown.length > 0) logger.warn(`these settings have no effect here: ${unknown.map(prefixed).join(', ')}`)
  return values
}
