import { message } from '../schema/message.ts'
import { array, int53, string } from '../schema/types.ts'

/**
 * This record stores the topics that matched a consumer group's regular expression (KIP-848), along with the offset
 * that the metadata log had reached when the expression was evaluated.
 */

export const ConsumerGroupRegularExpressionKey = message(
  'ConsumerGroupRegularExpressionKey',
  { key: 16, versions: [0, 0], flexible: 'never' },
  {
    groupId: string,
    regularExpression: string,
  },
)
export type ConsumerGroupRegularExpressionKey = typeof ConsumerGroupRegularExpressionKey.T

export const ConsumerGroupRegularExpressionValue = message(
  'ConsumerGroupRegularExpressionValue',
  { key: 16, versions: [0, 0], flexible: 0 },
  {
    topics: array(string),
    version: int53,
    timestamp: int53,
  },
)
export type ConsumerGroupRegularExpressionValue = typeof ConsumerGroupRegularExpressionValue.T
