import type { ProduceResponse } from '../../../protocol/api/00-produce.ts'
import type { FetchResponse } from '../../../protocol/api/01-fetch.ts'
import type { MetadataResponse } from '../../../protocol/api/03-metadata.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { weaklyMemoized } from '../../base/memoized.ts'
import { errorIn } from '../activity/request-log.ts'

function firstOf(items: readonly { readonly errorCode: number }[]): number {
  for (const { errorCode } of items) if (errorCode) return errorCode
  return 0
}

/** The responses for all topics share one list. */
const firstOfTopics = weaklyMemoized((topics: MetadataResponse['topics']): number =>
  topics.reduce((code, topic) => code || topic.errorCode || firstOf(topic.partitions), 0),
)

/**
 * Returns the first error code in a response, or 0 if there is none. Produce, Fetch and Metadata responses are frequent
 * or large, so they are searched without allocating memory.
 */
export function firstError(apiKey: number, response: unknown): number {
  if (response === null) return 0
  let code = 0
  switch (apiKey) {
    case API_KEY.PRODUCE:
      for (const topic of (response as ProduceResponse).responses) code ||= firstOf(topic.partitionResponses)
      return code
    case API_KEY.FETCH:
      for (const topic of (response as FetchResponse).responses) code ||= firstOf(topic.partitions)
      return (response as FetchResponse).errorCode || code
    case API_KEY.METADATA:
      return firstOfTopics((response as MetadataResponse).topics) || ((response as MetadataResponse).errorCode ?? 0)
    default:
      return errorIn(response)
  }
}
