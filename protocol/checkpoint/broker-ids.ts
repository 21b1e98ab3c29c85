import { DecodeError } from '../errors.ts'
import { decodePairs, encodePairs } from './number-pairs.ts'

/** Returns the text of unanswered-replicas. The second number of each line is unused. */
export const encodeBrokerIds = (ids: readonly number[]): string =>
  encodePairs(
    ids.map((id) => [id, 0]),
    true,
  )

/** @throws DecodeError if the text is malformed or damaged */
export function decodeBrokerIds(text: string): number[] {
  const { pairs, hasChecksum } = decodePairs(text, 'list of brokers')
  if (!hasChecksum) throw new DecodeError('list of brokers: no checksum')
  return pairs.map(([id]) => id)
}
