import type { NewRecord } from '../../../tools/records/record-json.ts'
import { isTrue, type Properties } from '../common/client-properties.ts'
import { CommandError } from '../common/command-error.ts'

/**
 * Returns a function that turns an input line into a record. `properties` takes the same settings as Apache Kafka's
 * LineMessageReader.
 */
export function lineReader(properties: Properties): (line: Buffer) => NewRecord {
  const {
    'key.separator': keySeparator = '\t',
    'headers.delimiter': headersEnd = '\t',
    'headers.separator': headersSeparator = ',',
    'headers.key.separator': headerKeySeparator = ':',
    'null.marker': nullMarker,
  } = properties
  const [hasKey, hasHeaders] = [isTrue(properties['parse.key']), isTrue(properties['parse.headers'])]
  const ignoresErrors = isTrue(properties['ignore.error'])
  const orNull = (bytes: Buffer | null) => (nullMarker !== undefined && bytes?.toString() === nullMarker ? null : bytes)
  let lineNumber = 0

  /**
   * Splits the bytes at the first separator. If there is no separator, the function throws, or returns `[null, bytes]`
   * when `ignore.error=true` is set.
   */
  function cut(bytes: Buffer, separator: string, problem: () => string): [Buffer | null, Buffer] {
    const at = bytes.indexOf(separator)
    if (at >= 0) return [bytes.subarray(0, at), bytes.subarray(at + Buffer.byteLength(separator))]
    if (ignoresErrors) return [null, bytes]
    throw new CommandError(`org.apache.kafka.common.KafkaException: ${problem()}`)
  }

  function headerOf(pair: string) {
    const problem = () => `No header key separator found in pair '${pair}' on line number ${lineNumber}`
    const [key, value] = cut(Buffer.from(pair), headerKeySeparator, problem)
    return key === null ? { key: pair, value: null } : { key: key.toString(), value: orNull(value) }
  }

  return (line) => {
    lineNumber++
    const missing = (what: string) => () => `No ${what} found on line number ${lineNumber}: '${line}'`
    const [pairs, rest] = hasHeaders ? cut(line, headersEnd, missing('headers delimiter')) : [null, line]
    const [key, value] = hasKey ? cut(rest, keySeparator, missing('key separator')) : [null, rest]
    const headers = orNull(pairs)?.toString().split(headersSeparator).map(headerOf) ?? []
    return {
      topic: undefined,
      partition: undefined,
      timestamp: undefined,
      key: orNull(key),
      value: orNull(value),
      headers,
    }
  }
}
