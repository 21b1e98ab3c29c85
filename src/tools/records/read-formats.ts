// Checks the formats that a user has stated, and loads the schema files that they name.
import { ExpectedError } from '../../../protocol/expected-error.ts'
import { PARTITIONERS } from '../../../protocol/records/partitioner.ts'
import { isObject } from '../../base/json/value.ts'
import { nearestName } from '../../base/nearest-name.ts'
import { SchemaError, ValueError } from '../../registry/formats/schema.ts'
import type { Partitioner } from './format-types.ts'
import { loadSchemaFile } from './schema-file.ts'
import type { SchemaFiles } from './schema-imports.ts'
import { covers, PLAIN_FORMATS, type StatedFormat, type StatedFormats, type StatedTopic } from './stated-formats.ts'

export class FormatsError extends ExpectedError {
  override name = 'FormatsError'
}

type Fields = Readonly<Record<string, unknown>>

interface Loader {
  readonly files: SchemaFiles
  warn(problem: string): void
}

const TOPIC_PATTERN = /^(?:[\w.-]{1,249}\*?|\*)$/
/** What other tools call these formats. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  string: 'text',
  utf8: 'text',
  binary: 'bytes',
  hex: 'bytes',
  int32: 'int',
  integer: 'int',
  int64: 'long',
  messagepack: 'msgpack',
}

const shown = (value: unknown): string =>
  (typeof value === 'string' ? JSON.stringify(value) : isObject(value) ? 'an object' : String(value)).slice(0, 80)

/** @throws FormatsError that names the topic and the field */
export function readFormats(given: unknown, loader: Loader): StatedFormats {
  if (!isObject(given) || Symbol.iterator in given)
    throw new FormatsError('expected an object with the names of topics, such as {"orders":{"key":"long"}}')
  const own = Object.entries(given).map(([name, entry]) => [name, topicOf(name, entry, loader)] as const)
  const patterns = own.filter(([name]) => name.endsWith('*')).sort(([one], [other]) => one.length - other.length)
  const inherited = (name: string) =>
    patterns.flatMap(([pattern, stated]) => (covers(pattern, name.replace(/\*$/, '')) ? stated : []))
  return new Map(own.map(([name, stated]) => [name, Object.assign({}, ...inherited(name), stated)]))
}

function topicOf(name: string, entry: unknown, loader: Loader): StatedTopic {
  if (!TOPIC_PATTERN.test(name))
    throw new FormatsError(`${shown(name)} is not the name of a topic; a * may only stand at the end`)
  const fields = fieldsOf(`topic ${name}`, entry, ['key', 'value', 'partitioner'], '{"value":"json"}')
  const { key, value, partitioner } = fields
  const place = (field: string) => `topic ${name}, ${field}`
  return {
    ...(key !== undefined && { key: formatOf(place('key'), key, loader) }),
    ...(value !== undefined && { value: formatOf(place('value'), value, loader) }),
    ...(partitioner !== undefined && {
      partitioner: choiceOf(place('partitioner'), partitioner, Object.keys(PARTITIONERS) as Partitioner[]),
    }),
  }
}

function fieldsOf(place: string, given: unknown, known: readonly string[], example: string): Fields {
  if (!isObject(given)) throw new FormatsError(`${place}: expected an object such as ${example}, got ${shown(given)}`)
  const unknown = Object.keys(given).find((name) => !known.includes(name))
  if (unknown === undefined) return given
  throw new FormatsError(`${place}: there is no field ${shown(unknown)}; ${hintOf(unknown, known, 'the fields are')}`)
}

function hintOf(name: string, known: readonly string[], start: string): string {
  const word = name.trim().toLowerCase()
  const meant = known.find((each) => each === word || each === OTHER_NAMES[word]) ?? nearestName(known, word)
  return meant === undefined ? `${start} ${known.join(', ')}` : `did you mean "${meant}"?`
}

function choiceOf<Name extends string>(place: string, given: unknown, known: readonly Name[]): Name {
  if (known.includes(given as Name)) return given as Name
  throw new FormatsError(`${place}: ${shown(given)} is not known; ${hintOf(String(given), known, 'choose one of')}`)
}

function formatOf(place: string, given: unknown, { files, warn }: Loader): StatedFormat {
  if (typeof given === 'string' && /^(?:avro|proto(?:buf)?)$|\.(?:avsc|proto|binpb|desc)$/i.test(given))
    throw new FormatsError(`${place}: write {"file":"order.proto"} for a file, or {"subject":"orders-value"}`)
  if (!isObject(given)) return choiceOf(place, given, PLAIN_FORMATS)
  const fields = fieldsOf(place, given, ['subject', 'version', 'file', 'imports', 'message'], '')
  const [subject, file, message] = ['subject', 'file', 'message'].map((name) => textOf(place, name, fields[name]))
  const { version, imports } = fields
  if ((subject === undefined) === (file === undefined)) throw new FormatsError(`${place}: give either subject or file`)
  if (subject !== undefined) {
    if (imports !== undefined) throw new FormatsError(`${place}: imports needs file`)
    return { subject, version: versionOf(place, version), message }
  }
  if (version !== undefined) throw new FormatsError(`${place}: version needs subject`)
  if (!Array.isArray(imports ?? [])) throw new FormatsError(`${place}: imports must be a list of folders`)
  const folders = ((imports ?? []) as unknown[]).map((folder) => textOf(place, 'imports', folder ?? '')!)
  try {
    return loadSchemaFile({ file: file!, message, imports: folders }, files, (problem) =>
      warn(`${place}: ${file}: ${problem}`),
    )
  } catch (cause) {
    if (!(cause instanceof SchemaError || cause instanceof ValueError)) throw cause
    throw new FormatsError(`${place}: ${file}: ${cause.message}`, { cause })
  }
}

function versionOf(place: string, given: unknown): number | undefined {
  if (given === undefined || given === 'latest') return undefined
  if (Number.isSafeInteger(given) && Number(given) > 0) return Number(given)
  throw new FormatsError(`${place}: version must be a whole number from 1, got ${shown(given)}`)
}

function textOf(place: string, name: string, given: unknown): string | undefined {
  if (given === undefined) return undefined
  if (typeof given !== 'string' || given === '')
    throw new FormatsError(`${place}: ${name} must be text that is not empty, got ${shown(given)}`)
  if (given !== given.trim()) throw new FormatsError(`${place}: ${name} ${shown(given)} begins or ends with a blank`)
  return given
}
