// The formats that the user has stated, after `readFormats` has checked them. They are plain data, which a thread can get.
import { PARTITIONERS } from '../../../protocol/records/partitioner.ts'
import type { SchemaTexts } from '../../registry/formats/parse.ts'
import type { Partitioner, PlainFormat, SubjectFormat } from './format-types.ts'

export const PLAIN_FORMATS = ['text', 'json', 'bytes', 'int', 'long', 'double', 'uuid', 'msgpack'] as const

export const PARTS = ['key', 'value'] as const

export interface LoadedFile {
  /** The name of the file without its folder, which a client of the console must not learn. */
  readonly file: string
  readonly texts: SchemaTexts
  /** The full name of the Protobuf message, or of the Avro record if one was chosen. */
  readonly message: string | undefined
}

export type StatedFormat = PlainFormat | SubjectFormat | LoadedFile

export interface StatedTopic {
  readonly key?: StatedFormat | undefined
  readonly value?: StatedFormat | undefined
  readonly partitioner?: Partitioner | undefined
}

/** Each name has what it states itself, and for the rest what the nearest name with a `*` states. */
export type StatedFormats = ReadonlyMap<string, StatedTopic>

export const NO_FORMATS: StatedFormats = new Map()
const NOTHING: StatedTopic = {}

export const isSubject = (format: StatedFormat | undefined): format is SubjectFormat =>
  typeof format === 'object' && 'subject' in format
export const isFile = (format: StatedFormat | undefined): format is LoadedFile =>
  typeof format === 'object' && 'file' in format

/** Returns a format as a message names it: `long`, the subject, or the name of the file. */
export const formatName = (format: StatedFormat): string =>
  typeof format === 'string' ? format : isSubject(format) ? format.subject : format.file

/** Whether a name with a `*` stands for a topic. `*` alone leaves out internal topics. */
export const covers = (pattern: string, topic: string): boolean =>
  pattern.endsWith('*') && topic.startsWith(pattern.slice(0, -1)) && !(pattern === '*' && topic.startsWith('_'))

/** Returns what is stated for a topic, by its name or by the longest name with a `*`. */
export function statedOf(formats: StatedFormats, topic: string): StatedTopic {
  if (formats.size === 0 || formats.has(topic)) return formats.get(topic) ?? NOTHING
  let nearest = ''
  for (const name of formats.keys()) if (name.length > nearest.length && covers(name, topic)) nearest = name
  return formats.get(nearest) ?? NOTHING
}

export const hasFormat = ({ key, value }: StatedTopic): boolean => key !== undefined || value !== undefined

export const hasBinaryFormat = ({ key, value }: StatedTopic): boolean =>
  [key, value].some((format) => format !== undefined && format !== 'text' && format !== 'json')

/** Returns the partition of a key, among `count`, as the topic's producers choose it. */
export const partitionOf = ({ partitioner = 'murmur2' }: StatedTopic, key: Buffer, count: number): number =>
  PARTITIONERS[partitioner](key, count)
