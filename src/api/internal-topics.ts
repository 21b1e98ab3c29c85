import type { ConfigOf } from '../base/config.ts'
import type { groupConfig } from '../coordinator/group/config.ts'
import type { ShareConfig } from '../coordinator/share/config.ts'
import type { transactionConfig } from '../coordinator/transaction/config.ts'

export type CoordinatorConfig = ConfigOf<typeof groupConfig> & ShareConfig & ConfigOf<typeof transactionConfig>

export const GROUP_METADATA_TOPIC = '__consumer_offsets'
export const TRANSACTION_STATE_TOPIC = '__transaction_state'
export const SHARE_STATE_TOPIC = '__share_group_state'

/** Key types of FindCoordinator. */
export const KEY_TYPE = { GROUP: 0, TRANSACTION: 1, SHARE: 2 } as const

/** A topic in which a coordinator stores its state (Kafka's Topic.isInternal). */
interface InternalTopic {
  readonly name: string
  /** The FindCoordinator key type (group, transaction or share) whose coordinators store their state in this topic. */
  readonly keyType: number
  readonly coordinator: 'groups' | 'transactions' | 'shareCoordinator'
  readonly factorKey: Extract<keyof CoordinatorConfig, `${string}.replication.factor`>
  settings(config: CoordinatorConfig): {
    readonly numPartitions: number
    readonly configs: Readonly<Record<string, string | number | boolean>>
  }
}

export const INTERNAL_TOPICS: readonly InternalTopic[] = [
  {
    name: GROUP_METADATA_TOPIC,
    keyType: KEY_TYPE.GROUP,
    coordinator: 'groups',
    factorKey: 'offsets.topic.replication.factor',
    settings: (config) => ({
      numPartitions: config['offsets.topic.num.partitions'],
      configs: {
        'cleanup.policy': 'compact',
        'compression.type': 'producer',
        'segment.bytes': config['offsets.topic.segment.bytes'],
      },
    }),
  },
  {
    name: TRANSACTION_STATE_TOPIC,
    keyType: KEY_TYPE.TRANSACTION,
    coordinator: 'transactions',
    factorKey: 'transaction.state.log.replication.factor',
    settings: (config) => ({
      numPartitions: config['transaction.state.log.num.partitions'],
      configs: {
        'unclean.leader.election.enable': false,
        'compression.type': 'uncompressed',
        'cleanup.policy': 'compact',
        'min.insync.replicas': config['transaction.state.log.min.isr'],
        'segment.bytes': config['transaction.state.log.segment.bytes'],
      },
    }),
  },
  {
    name: SHARE_STATE_TOPIC,
    keyType: KEY_TYPE.SHARE,
    coordinator: 'shareCoordinator',
    factorKey: 'share.coordinator.state.topic.replication.factor',
    settings: (config) => ({
      numPartitions: config['share.coordinator.state.topic.num.partitions'],
      configs: {
        'cleanup.policy': 'delete',
        'compression.type': 'producer',
        'min.insync.replicas': config['share.coordinator.state.topic.min.isr'],
        'retention.ms': -1,
        'segment.bytes': config['share.coordinator.state.topic.segment.bytes'],
      },
    }),
  },
]

const BY_NAME = new Map(INTERNAL_TOPICS.map((topic) => [topic.name, topic]))

export const internalTopic = (name: string): InternalTopic | undefined => BY_NAME.get(name)

export const isInternalTopic = (name: string): boolean => BY_NAME.has(name)
