import { message } from '../schema/message.ts'
import { string } from '../schema/types.ts'

/**
 * Clears the eligible leader replicas (ELR) and the last known ELR of a topic's partitions (KIP-966). An empty
 * `topicName` means all topics.
 */

export const ClearElrRecord = message(
  'ClearElrRecord',
  { key: 28, versions: [0, 0], flexible: 0 },
  {
    topicName: string,
  },
)
export type ClearElrRecord = typeof ClearElrRecord.T
