import type { Services } from './services.ts'

export const GROUP_METADATA_TOPIC = '__consumer_offsets'
export const TRANSACTION_STATE_TOPIC = '__transaction_state'

/** Key types of FindCoordinator. */
export const KEY_TYPE = { GROUP: 0, TRANSACTION: 1, SHARE: 2 } as const

/** A topic in which a coordinator stores its state (Kafka's Topic.isInternal). */
interface InternalTopic {
  readonly name: string
  /** Type of the keys for which FindCoordinator names the leader of a partition of this topic. */
  readonly keyType: number
  /** Undefined if this broker has no such coordinator. It then does not create the topic. */
  readonly served?: {
    readonly coordinator: 'groups' | 'transactions'
    settings(config: Services['config']): {
      readonly numPartitions: number
      readonly replicationFactor: number
      readonly configs: Readonly<Record<string, string | number | boolean>>
    }
  }
}

export const INTERNAL_TOPICS: readonly InternalTopic[] = [
  {
    name: GROUP_METADATA_TOPIC,
    keyType: KEY_TYPE.GROUP,
    served: {
      coordinator: 'groups',
      settings: (config) => ({
        numPartitions: config['offsets.topic.num.partitions'],
        replicationFactor: config['offsets.topic.replication.factor'],
        configs: {
          'cleanup.policy': 'compact',
          'compression.type': 'producer',
          'segment.bytes': config['offsets.topic.segment.bytes'],
        },
      }),
    },
  },
  {
    name: TRANSACTION_STATE_TOPIC,
    keyType: KEY_TYPE.TRANSACTION,
    served: {
      coordinator: 'transactions',
      settings: (config) => ({
        numPartitions: config['transaction.state.log.num.partitions'],
        replicationFactor: config['transaction.state.log.replication.factor'],
        configs: {
          'unclean.leader.election.enable': false,
          'compression.type': 'uncompressed',
          'cleanup.policy': 'compact',
          'min.insync.replicas': config['transaction.state.log.min.isr'],
          'segment.bytes': config['transaction.state.log.segment.bytes'],
        },
      }),
    },
  },
  { name: '__share_group_state', keyType: KEY_TYPE.SHARE },
]

const BY_NAME = new Map(INTERNAL_TOPICS.map((topic) => [topic.name, topic]))

export const internalTopic = (name: string): InternalTopic | undefined => BY_NAME.get(name)

export const isInternalTopic = (name: string): boolean => BY_NAME.has(name)
