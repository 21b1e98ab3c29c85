import { message } from '../schema/message.ts'
import { string } from '../schema/types.ts'

/** Clears the eligible leader replicas (ELR) and the last known ELR of one topic, or of all topics (KIP-966). */

export const ClearElrRecord = message(
  'ClearElrRecord',
  { key: 28, versions: [0, 0], flexible: 0 },
  {
    topicName: string,
  },
)
export type ClearElrRecord = typeof ClearElrRecord.T
