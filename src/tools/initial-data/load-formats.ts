// Reads the option `formats`, the flag --formats and ODRADEK_FORMATS. This module is loaded only if formats are given.
import { type Dirent, readdirSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { parseExactJson } from '../../base/json/parse.ts'
import { MissingFile, readUserFile, readUserText } from '../../base/system/user-file.ts'
import { ConfigError } from '../../node/config/config-sources.ts'
import { MAX_SCHEMA_BYTES, MAX_SCHEMA_FILE_BYTES } from '../../registry/formats/limits.ts'
import { SchemaError } from '../../registry/formats/schema.ts'
import { FormatsError, readFormats } from '../records/read-formats.ts'
import type { StatedFormats } from '../records/stated-formats.ts'

/** A descriptor set has all files of a project, with their comments. */
const MAX_FILE_BYTES = 32 * MAX_SCHEMA_BYTES
const MAX_FOLDERS = 10_000
const MAX_DEPTH = 10

/**
 * @param given the formats, their JSON, or the path of a file with that JSON. Paths in a file begin at its folder.
 * @param source names the option in messages
 * @throws ConfigError that names the topic and the field
 */
export function loadFormats(given: unknown, source: string, warn: (message: string) => void): StatedFormats {
  const file = typeof given === 'string' && !given.trimStart().startsWith('{') ? given : undefined
  const place = `${source}${file === undefined ? '' : ` ${file}`}`
  try {
    const text = file === undefined ? given : read(file)
    if (file !== undefined && text === undefined) throw new FormatsError('there is no such file')
    const fail = (problem: string) => new FormatsError(`it ${problem}`)
    const json =
      typeof text === 'string' ? parseExactJson(text, { maxDepth: MAX_DEPTH, refusesRepeatedKeys: true, fail }) : text
    const files = { folder: resolve(file === undefined ? '.' : dirname(file)), read, readBytes, list }
    return readFormats(json, { files, warn: (problem) => warn(`${place}: ${problem}`) })
  } catch (cause) {
    if (!(cause instanceof FormatsError || cause instanceof SchemaError)) throw cause
    throw new ConfigError(`${place}: ${cause.message}`, { cause })
  }
}

const read = (path: string) => ifPresent(path, () => readUserText(path, { maxBytes: MAX_SCHEMA_FILE_BYTES }))
const readBytes = (path: string) => ifPresent(path, () => readUserFile(path, { maxBytes: MAX_FILE_BYTES }))

function ifPresent<Content>(path: string, reader: () => Content): Content | undefined {
  try {
    return reader()
  } catch (cause) {
    if (cause instanceof MissingFile) return undefined
    throw new SchemaError(`${path} cannot be read: ${(cause as Error).message}`, { cause })
  }
}

/** Links to folders, hidden folders and node_modules are left out. */
function list(root: string, withSubfolders: boolean): string[] {
  const [folders, paths] = [[root], [] as string[]]
  for (const folder of folders) {
    if (folders.length > MAX_FOLDERS) throw new SchemaError(`${root} has more than ${MAX_FOLDERS} subfolders`)
    for (const entry of entriesOf(folder)) {
      const path = join(folder, entry.name)
      if (!entry.isDirectory()) paths.push(path)
      else if (withSubfolders && !/^\.|^node_modules$/.test(entry.name)) folders.push(path)
    }
  }
  return paths.sort()
}

function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch {
    return []
  }
}
