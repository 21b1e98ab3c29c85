import { isUtf8 } from 'node:buffer'
import { parseJavaProperties } from '../../../protocol/checkpoint/java-properties.ts'
import { MissingFile, readUserFile } from '../../base/system/user-file.ts'
import { decodeTextFile } from '../../base/text-file.ts'
import { ConfigError } from './config-sources.ts'
import { isEnvFile, variablesIn } from './env-file.ts'
import { withoutStrayLines } from './stray-lines.ts'

/**
 * The size limit for a file that the configuration refers to. For comparison, a bundle of all public CA certificates is
 * about 0.3 MB.
 */
const MAX_REFERRED_BYTES = 8 * 1024 * 1024

/** Matches a line that is a comment in a properties file, an `.env` file or a JAAS file. */
const COMMENT = /^[ \t]*([#!]|\/\/)/

/**
 * Reads a file in Java's properties format. The file is decoded as UTF-8 if it is valid UTF-8, and otherwise as
 * Latin-1. Throws a ConfigError if the file cannot be read or parsed.
 */
export const readPropertiesFile = (path: string): Record<string, string> => readConfig(path, propertiesIn)

/**
 * Reads the configuration file of a node: either `server.properties`, or an `.env` file with the variables of the
 * apache/kafka image. Throws a ConfigError if the file cannot be read or parsed.
 */
export const readNodeConfig = (path: string): Record<'file' | 'environment', Record<string, string>> =>
  readConfig(path, (text) =>
    isEnvFile(text)
      ? { file: {}, environment: variablesIn(text, process.env) }
      : { file: withoutStrayLines(propertiesIn(text), text), environment: {} },
  )

/**
 * Reads a file whose path is given in a setting. If the file cannot be read, the thrown error gives only the reason,
 * such as "it is a directory". The caller must add the context.
 */
export const readReferredFile = (path: string): string =>
  settingsText(readUserFile(path, { maxBytes: MAX_REFERRED_BYTES, onlyRegular: true }))

/** Refuses a file whose bytes are read as Latin-1 although a setting is in UTF-8, since its value would change. */
function settingsText(bytes: Buffer): string {
  const text = decodeTextFile(bytes, 'latin1')
  if (text !== bytes.toString('latin1')) return text
  const lines = text.split(/\r\n?|\n/)
  const isValid = (line: string) => isUtf8(Buffer.from(line, 'latin1'))
  const utf8 = lines.findIndex((line) => /[\x80-\xff]/.test(line) && !COMMENT.test(line) && isValid(line))
  if (utf8 < 0) return text
  const other = lines.findIndex((line) => !isValid(line))
  throw new Error(`line ${utf8 + 1} looks like UTF-8, but line ${other + 1} does not; save the file as UTF-8`)
}

function readConfig<T>(path: string, parse: (text: string) => T): T {
  try {
    return parse(settingsText(readUserFile(path)))
  } catch (cause) {
    if (cause instanceof MissingFile) throw new ConfigError(`The configuration file ${path} does not exist.`)
    throw new ConfigError(`The configuration file ${path} cannot be read: ${(cause as Error).message}`, { cause })
  }
}

const propertiesIn = (text: string): Record<string, string> => Object.fromEntries(parseJavaProperties(text))
