import { DecodeError } from '../errors.ts'
import { isUuid, ZERO_UUID } from '../wire/uuid.ts'
import { parseInt32 } from './numbers.ts'

const VERSION = 0

/**
 * Returns the text of a partition.metadata file, which holds the partition's topic id (KIP-516). The text does not end
 * with a newline.
 */
export function encodePartitionMetadata(topicId: string): string {
  return `version: ${VERSION}\ntopic_id: ${topicId}`
}

/**
 * Parses a partition.metadata file, and returns the topic id in it. Throws a DecodeError if the version is unknown, or
 * if the topic id is missing, invalid or zero.
 */
export function decodePartitionMetadata(text: string): string {
  const fields = new Map(
    text
      .split(/\r\n|\n|\r/)
      .filter((line) => line !== '')
      .map((line) => line.split(/:\s+/, 2) as [string, string]),
  )
  const version = parseInt32(fields.get('version'), 'partition.metadata: version')
  if (version !== VERSION) throw new DecodeError(`partition.metadata: unknown version ${version}`)
  const topicId = fields.get('topic_id') ?? ''
  if (!isUuid(topicId) || topicId === ZERO_UUID)
    throw new DecodeError(`partition.metadata: invalid topic_id ${topicId}`)
  return topicId
}
