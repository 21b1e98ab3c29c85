// Reads the option `formats`, the flag --formats and ODRADEK_FORMATS. This module is loaded only if one of them is given.
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { parseExactJson } from '../../base/json/parse.ts'
import { decodeTextFile } from '../../base/text-file.ts'
import { ConfigError } from '../../node/config/config-sources.ts'
import { MAX_SCHEMA_BYTES } from '../../registry/formats/limits.ts'
import { SchemaError } from '../../registry/formats/schema.ts'
import { FormatsError, readFormats } from '../../tools/records/read-formats.ts'
import type { StatedFormats } from '../../tools/records/stated-formats.ts'

/** Leaves room for UTF-16. */
const MAX_FILE_BYTES = 2 * MAX_SCHEMA_BYTES + 2
const MAX_DEPTH = 10

/**
 * @param given the formats, their JSON, or the path of a file with that JSON. Paths in a file begin at its folder.
 * @param source names the option in messages
 * @throws ConfigError that names the topic and the field
 */
export function loadFormats(given: unknown, source: string): StatedFormats {
  const file = typeof given === 'string' && !given.trimStart().startsWith('{') ? given : undefined
  try {
    const text = file === undefined ? given : read(file)
    if (file !== undefined && text === undefined) throw new FormatsError('there is no such file')
    const fail = (problem: string) => new FormatsError(`it ${problem}`)
    const json =
      typeof text === 'string' ? parseExactJson(text, { maxDepth: MAX_DEPTH, refusesRepeatedKeys: true, fail }) : text
    return readFormats(json, { folder: resolve(file === undefined ? '.' : dirname(file)), read, list })
  } catch (cause) {
    if (!(cause instanceof FormatsError || cause instanceof SchemaError)) throw cause
    throw new ConfigError(`${source}${file === undefined ? '' : ` ${file}`}: ${cause.message}`, { cause })
  }
}

function read(path: string): string | undefined {
  try {
    if (statSync(path).size > MAX_FILE_BYTES) throw new Error(`it has more than ${MAX_SCHEMA_BYTES} bytes`)
    return decodeTextFile(readFileSync(path))
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
    throw new SchemaError(`${path} cannot be read: ${message}`, { cause })
  }
}

function list(folder: string): string[] {
  try {
    return readdirSync(folder).sort()
  } catch {
    return []
  }
}
