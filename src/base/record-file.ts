import { fromRecordJson, type NewRecord, RecordJsonError } from './record-json.ts'
import { decodeTextFile } from './text-file.ts'

/** A record with its place, such as `orders.jsonl, line 3`, for errors that only its producer can find. */
export interface PlacedRecord extends NewRecord {
  readonly place: string
}

/**
 * Reads a file with one JSON record in each line, or with one JSON array of records. Empty lines are skipped.
 *
 * @param source the name of the file, for messages
 * @throws RecordJsonError that names the file and the line
 */
export function parseRecordFile(bytes: Uint8Array, source: string): PlacedRecord[] {
  let text: string
  try {
    text = decodeTextFile(bytes)
  } catch (cause) {
    throw new RecordJsonError(`${source} cannot be read: ${(cause as Error).message}`, { cause })
  }
  if (text.trimStart().startsWith('[')) {
    const records = parseJson(text, source, '') as unknown[]
    return records.map((json, index) => placed(json, `${source}, record ${index + 1}`))
  }
  return text.split(/\r\n|\r|\n/).flatMap((line, index) => parseRecordLine(line, `${source}, line ${index + 1}`) ?? [])
}

/** Returns undefined for an empty line. Throws RecordJsonError, whose message begins with `place`. */
export function parseRecordLine(line: string, place: string): PlacedRecord | undefined {
  // Also removes a byte-order mark, which files that were joined have in the middle.
  const text = line.trim()
  if (text === '') return undefined
  const hint = text === '{' || text === '[' ? '; write each record on one line, as jq -c does' : ''
  return placed(parseJson(text, place, hint), place)
}

function parseJson(text: string, place: string, hint: string): unknown {
  try {
    return JSON.parse(text)
  } catch (cause) {
    const reason = (cause as Error).message.replace(/\s+/g, ' ')
    throw new RecordJsonError(`${place} is not JSON: ${reason}${hint}`, { cause })
  }
}

function placed(json: unknown, place: string): PlacedRecord {
  try {
    return { ...fromRecordJson(json), place }
  } catch (cause) {
    throw cause instanceof RecordJsonError ? new RecordJsonError(`${place}: ${cause.message}`) : cause
  }
}
