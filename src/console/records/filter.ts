import type { DecodedRecord } from '../../../protocol/records/record.ts'
import { HttpError } from '../../http/routes.ts'

/** Limits the work for each byte of a record. */
const MAX_TEXT_LENGTH = 200

export interface Filter {
  /** False if no record in the decompressed bytes of a batch can match, which saves decoding them. */
  mayMatch(records: Buffer): boolean
  matches(record: DecodedRecord): boolean
}

/**
 * Returns undefined without criteria.
 * @param key the whole key, to the byte
 * @param text a part of the key, the value or a header, in any case
 */
export function filterOf(key: string | undefined, text: string | undefined): Filter | undefined {
  if (key === undefined && !text) return undefined
  const keyBytes = key === undefined ? undefined : Buffer.from(key)
  const pattern = text ? patternOf(text) : undefined
  const has = (bytes: Buffer | null) =>
    pattern === undefined || (bytes !== null && pattern.test(bytes.toString('latin1')))
  return {
    mayMatch: (records) => (keyBytes === undefined || records.includes(keyBytes)) && has(records),
    matches: ({ key, value, headers }) =>
      (keyBytes === undefined || key?.equals(keyBytes) === true) &&
      (has(value) || has(key) || headers.some((header) => has(Buffer.from(header.key)) || has(header.value))),
  }
}

/** Matches the UTF-8 of the text in bytes that are read as Latin-1, which is much faster than decoding them. */
function patternOf(text: string): RegExp {
  if (text.length > MAX_TEXT_LENGTH)
    throw new HttpError(400, `The text to find has at most ${MAX_TEXT_LENGTH} characters.`)
  const escaped = (sign: string) => Buffer.from(sign).toString('hex').replace(/../g, '\\x$&')
  const parts = [...text].map((sign) => {
    const cases = [...new Set([sign, sign.toLowerCase(), sign.toUpperCase()])].map(escaped)
    return sign < '\x80' ? `[${cases.join('')}]` : `(?:${cases.join('|')})`
  })
  return new RegExp(parts.join(''))
}
