import { DecodeError } from '../errors.ts'
import { JsonFields } from './json.ts'

const VERSION = 0

/**
 * Returns the text of .kafka_cleanshutdown, which marks a clean shutdown and holds the broker epoch (KIP-966). The
 * epoch is -1 if it is unknown.
 */
export function encodeCleanShutdown(brokerEpoch: bigint): string {
  return `{"version":${VERSION},"brokerEpoch":${brokerEpoch}}`
}

/**
 * Parses a .kafka_cleanshutdown file, and returns the broker epoch in it.
 *
 * @throws DecodeError if the text is malformed. The caller may then treat the epoch as unknown, because the existence
 *   of the file already proves a clean shutdown.
 */
export function decodeCleanShutdown(text: string): bigint {
  const fields = new JsonFields(text, '.kafka_cleanshutdown')
  const version = fields.int32('version')
  if (version !== VERSION) throw new DecodeError(`.kafka_cleanshutdown: unknown version ${version}`)
  return BigInt(fields.int53('brokerEpoch'))
}
