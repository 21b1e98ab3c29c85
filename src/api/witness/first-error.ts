import type { ProduceResponse } from '../../../protocol/api/00-produce.ts'
import type { FetchResponse } from '../../../protocol/api/01-fetch.ts'
import type { ListOffsetsResponse } from '../../../protocol/api/02-list-offsets.ts'
import type { MetadataResponse } from '../../../protocol/api/03-metadata.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { weaklyMemoized } from '../../base/memoized.ts'

function firstOf(items: readonly { readonly errorCode: number }[]): number {
  for (const { errorCode } of items) if (errorCode) return errorCode
  return 0
}

/** The responses for all topics share one list. */
const firstOfTopics = weaklyMemoized((topics: MetadataResponse['topics']): number =>
  topics.reduce((code, topic) => code || topic.errorCode || firstOf(topic.partitions), 0),
)

/**
 * Returns the first error code in a response, or 0 if there is none. Produce, Fetch, ListOffsets, Metadata and
 * ApiVersions responses are frequent or large, so they are searched without allocating memory.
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
    case API_KEY.LIST_OFFSETS:
      for (const topic of (response as ListOffsetsResponse).topics) code ||= firstOf(topic.partitions)
      return code
    case API_KEY.METADATA:
      return firstOfTopics((response as MetadataResponse).topics) || ((response as MetadataResponse).errorCode ?? 0)
    case API_KEY.API_VERSIONS:
      return ownError(response as ErrorFields)
    default:
      return errorIn(response)
  }
}

interface ErrorFields {
  readonly errorCode?: number
  /** The error of a partition in an AddPartitionsToTxn response. */
  readonly partitionErrorCode?: number
  /** The error of a partition's acknowledgements in a ShareFetch response. */
  readonly acknowledgeErrorCode?: number
}

/**
 * Returns the error code of one object in a response, without searching nested objects. CreateTopics'
 * `topicConfigErrorCode` is ignored, because it does not mean that the creation failed.
 */
export const ownError = ({ errorCode, partitionErrorCode, acknowledgeErrorCode }: ErrorFields): number =>
  errorCode || partitionErrorCode || acknowledgeErrorCode || 0

/**
 * Returns the first error code in a response; 0 if there is none. OPERATION_NOT_ATTEMPTED only means that another part
 * of the request has failed, so any other error code is preferred.
 */
export function errorIn(response: unknown): number {
  return errorAfter(0, response)
}

/**
 * Recursively searches a part of a response (`value`) for an error code. `found` is the error code from the parts
 * already searched, or 0 if there was none.
 */
function errorAfter(found: number, value: unknown): number {
  const isFinal = found !== 0 && found !== ErrorCode.OPERATION_NOT_ATTEMPTED
  if (isFinal || typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return found
  // Arrays are handled separately, because `for in` is slow for the thousands of elements of a large response.
  if (Array.isArray(value)) return value.reduce<number>(errorAfter, found)
  const fields = value as { readonly [name: string]: unknown }
  let code = ownError(fields) || found
  for (const name in fields) code = errorAfter(code, fields[name])
  return code
}
