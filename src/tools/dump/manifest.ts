// A dump is a directory that holds an export of topics, consumer groups and schemas, which a broker can import (load).
// The dump's manifest lists its topics, segment files, groups and schemas. ADR 38 describes the format. Users
// keep their dumps, so every release must be able to load the formats of all earlier releases.
import { sep } from 'node:path'
import { crc32c } from '../../../protocol/checksum.ts'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import {
  checkShape,
  count,
  listOf,
  oneOf,
  optional,
  positiveInt32,
  recordOf,
  type Shape,
  text,
  uuid,
} from '../../base/json/shape.ts'
import { isObject } from '../../base/json/value.ts'
import { decodeTextFile } from '../../base/text-file.ts'
import { LOG_SUFFIX, partitionDirName, segmentFile } from '../../log/file-names.ts'
import { problemOfTopicName } from '../../metadata/topic-names.ts'
import { COMPATIBILITY_LEVELS, type CompatibilityLevel } from '../../registry/config.ts'
import { sortedJson } from '../../registry/content.ts'
import { INDEX_COUNTINGS, SCHEMA_TYPES } from '../../registry/formats/schema.ts'
import type { ImportedSettings, ImportedVersion } from '../../registry/import.ts'
import { isReference, MODES } from '../../registry/topic-records.ts'
import { isInternal } from '../client/internal-topics.ts'

export const MANIFEST_FILE = 'manifest.json'
export const MAX_MANIFEST_BYTES = 256 * 1024 * 1024
const FORMAT = 1

/**
 * The error that is thrown when a dump (an export of topics to a directory) cannot be written, read or imported into a
 * broker. Its message names the file or the topic.
 */
export class DumpError extends ExpectedError {
  override name = 'DumpError'
}

export interface DumpedSegment {
  /** The base offset of the first batch in the segment file. The file is named after this offset. */
  readonly baseOffset: number
  readonly bytes: number
  /** The CRC-32C of the whole file, as eight hexadecimal digits. */
  readonly crc32c: string
}

export interface DumpedPartition {
  /**
   * The log start offset that the partition gets when a broker imports it. The partition's first batch may begin before
   * this offset.
   */
  readonly startOffset: number
  /**
   * The last offset of the partition's final batch, plus one. When a broker imports the partition, this value becomes
   * the log end offset.
   */
  readonly endOffset: number
  readonly segments: readonly DumpedSegment[]
}

export interface DumpedTopic {
  readonly name: string
  /** Earlier releases note none, and brokers before Kafka 2.8 have none. */
  readonly id?: string
  /** True if each partition begins behind the records that tiered storage had. */
  readonly followsUploads?: boolean
  readonly configs: Readonly<Record<string, string>>
  /** All partitions of the topic, in the order of their numbers. */
  readonly partitions: readonly DumpedPartition[]
}

export interface DumpedGroup {
  readonly groupId: string
  /** The type of the group as ListGroups names it, such as `classic`, `consumer` or `share`. */
  readonly type: string
  readonly offsets: readonly { topic: string; partition: number; offset: number; metadata: string }[]
}

export interface DumpContent {
  /** The time at which the export began, in ISO 8601 format. */
  readonly createdAt: string
  readonly topics: readonly DumpedTopic[]
  readonly groups: readonly DumpedGroup[]
  readonly schemas: readonly ImportedVersion[]
  /** The compatibility levels of the registry, in the dumps of releases that had no `schemaSettings`. */
  readonly compatibility?: readonly { subject: string | null; level: CompatibilityLevel }[]
  readonly schemaSettings?: readonly ImportedSettings[]
  readonly highestSchemaId?: number
  /** What `odradek dump` has said that it leaves out. */
  readonly warnings?: readonly string[]
}

export interface Manifest extends DumpContent {
  readonly format: number
  /**
   * The checksum of the manifest's other fields. It doubles as the dump's id: a broker stores it to remember that it
   * has already imported this dump.
   */
  readonly crc32c: string
}

export const checksumText = (crc: number): string => crc.toString(16).padStart(8, '0')

/**
 * Returns the checksum of a manifest's fields. The checksum covers the fields' values and not the file's text, so it
 * stays valid if an editor or Git changes line ends or indentation.
 */
const checksumOf = (fields: object): string => checksumText(crc32c(Buffer.from(sortedJson(fields))))

/**
 * Returns the path of an exported segment file below the directory `dir`. The manifest stores no paths, so the path is
 * derived from the topic, the partition and the base offset.
 */
export const segmentKey = (topic: string, partition: number, baseOffset: number): string =>
  segmentFile(partitionDirName({ topic, partition }), baseOffset, LOG_SUFFIX).replace(sep, '/')

export function encodeManifest(content: DumpContent): string {
  const fields = { format: FORMAT, ...content }
  return `${JSON.stringify({ ...fields, crc32c: checksumOf(fields) }, null, 2)}\n`
}

/** Parses and checks a manifest. Throws an Error whose message says what is wrong, but does not name the file. */
export function decodeManifest(bytes: Buffer): Manifest {
  const json: unknown = JSON.parse(decodeTextFile(bytes))
  if (!isObject(json) || !Number.isInteger(json.format)) throw new Error('it is not the manifest of a dump')
  if (json.format !== FORMAT)
    throw new Error(`it has format ${json.format}, but this release reads format ${FORMAT}: use a newer Odradek`)
  const { crc32c: checksum, ...fields } = json
  if (checksum !== checksumOf(fields)) throw new Error('its checksum is wrong, so it was changed after the dump')
  checkShape(json, MANIFEST_SHAPE)
  const manifest = json as unknown as Manifest
  checkNames(manifest)
  return manifest
}

const subjectOrNull = (value: unknown) => value === null || text(value)
const level = oneOf(COMPATIBILITY_LEVELS)

const isLevel = (value: unknown) => isObject(value) && subjectOrNull(value.subject) && level(value.level)
const isConfig = (value: unknown) =>
  isObject(value) && optional(level)(value.compatibilityLevel) && optional(text)(value.alias)

export const isSettings = (value: unknown): value is ImportedSettings =>
  isObject(value) &&
  subjectOrNull(value.subject) &&
  optional(isConfig)(value.config) &&
  optional(oneOf(MODES))(value.mode)

const MANIFEST_SHAPE: Shape = {
  createdAt: text,
  topics: [
    {
      name: text,
      id: optional(uuid),
      followsUploads: optional(oneOf([true, false])),
      configs: recordOf(text),
      partitions: [
        { startOffset: count, endOffset: count, segments: [{ baseOffset: count, bytes: count, crc32c: text }] },
      ],
    },
  ],
  groups: [{ groupId: text, type: text, offsets: [{ topic: text, partition: count, offset: count, metadata: text }] }],
  schemas: [
    {
      subject: text,
      version: positiveInt32,
      id: positiveInt32,
      guid: optional(text),
      deleted: (value) => typeof value === 'boolean',
      schemaType: oneOf(SCHEMA_TYPES),
      schema: text,
      references: [isReference],
      metadata: optional(isObject),
      ruleSet: optional(isObject),
      messageIndexes: optional(oneOf(INDEX_COUNTINGS)),
    },
  ],
  compatibility: optional(listOf(isLevel)),
  schemaSettings: optional(listOf(isSettings)),
  highestSchemaId: optional(count),
  warnings: optional(listOf(text)),
}

/**
 * Checks that each topic name in the manifest is valid, and therefore safe to use as a file name. Also checks that the
 * manifest's groups refer only to partitions that the manifest lists.
 */
function checkNames({ topics, groups }: Manifest): void {
  const partitionCounts = new Map<string, number>()
  for (const { name, partitions } of topics) {
    const problem = problemOfTopicName(name)
    if (problem !== undefined) throw new Error(`${JSON.stringify(name)} is not a valid topic name: ${problem}`)
    if (isInternal({ name, isInternal: false })) throw new Error(`it has the internal topic ${name}`)
    if (partitionCounts.has(name)) throw new Error(`it has the topic ${name} twice`)
    if (partitions.length === 0) throw new Error(`the topic ${name} has no partitions`)
    partitionCounts.set(name, partitions.length)
  }
  for (const { groupId, offsets } of groups) {
    const stray = offsets.find(({ topic, partition }) => partition >= (partitionCounts.get(topic) ?? 0))
    if (stray !== undefined)
      throw new Error(`the group ${groupId} has an offset in ${partitionDirName(stray)}, which the dump lacks`)
  }
}

/** Summarizes exported data for the user, for example as `41,200 records, 1 group, 3 schemas`. */
export function contentText(records: number, groups: number, schemas: number): string {
  const counted = (number: number, noun: string) =>
    `${number.toLocaleString('en-US')} ${noun}${number === 1 ? '' : 's'}`
  return `${counted(records, 'record')}, ${counted(groups, 'group')}, ${counted(schemas, 'schema')}`
}
