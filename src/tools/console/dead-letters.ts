// Finds the topic and the partition from which a dead letter came. The routes and the page share these rules.
import { hasControls, integerOf } from '../records/appearance.ts'
import type { ShownRecord } from './answers.ts'

/**
 * Spring for Apache Kafka, Spring Cloud Stream, Kafka Connect, Kafka Streams and Quarkus each write two headers, whose
 * names are one of these prefixes followed by `topic` and by `partition`.
 */
const PREFIXES = [
  'kafka_dlt-original-',
  'kafka_original-',
  'x-original-',
  '__connect.errors.',
  '__streams.errors.',
  'dead-letter-',
]
const DEAD_LETTER_NAME =
  /[._-](?:dl[tq]|dead[._-]?letters?(?:[._-](?:topic|queue))?)$|^(?:dl[tq]|dead-letters?(?:-topic)?)[._-]/i
/** Spring Cloud Stream names the topic `error.DESTINATION.GROUP`. Both parts may have dots. */
const ERROR_PREFIX = 'error.'
const MAX_ORIGINS = 10
/** Longer than the name of any topic. */
const MAX_TEXT_BYTES = 256

type Origins = ShownRecord['origins']

const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes.subarray(0, MAX_TEXT_BYTES))

/** Spring writes a binary int32, and the others write digits. */
function partitionIn(bytes: Uint8Array | null | undefined): number | null {
  const text = bytes ? textOf(bytes) : ''
  if (/^\d{1,9}$/.test(text)) return Number(text)
  const binary = bytes?.length === 4 && hasControls(text) ? Number(integerOf(bytes)) : -1
  return binary < 0 ? null : binary
}

/** Spring appends a pair of headers with each hop through a retry topic, so the first origin is the oldest. */
export function originsOf(headers: readonly { key: string; value: Uint8Array | null }[]): Origins {
  const origins: Origins[number][] = []
  const hops = new Map<string, number>()
  for (const { key, value } of headers) {
    const prefix = key.endsWith('topic') ? key.slice(0, -'topic'.length) : ''
    if (!PREFIXES.includes(prefix) || value === null) continue
    const hop = hops.get(prefix) ?? 0
    hops.set(prefix, hop + 1)
    const partition = headers.filter((header) => header.key === `${prefix}partition`)[hop]
    if (origins.push({ topic: textOf(value), partition: partitionIn(partition?.value) }) === MAX_ORIGINS) break
  }
  return origins
}

/**
 * Returns the topic to propose for the copy of a record of `topic`: that of a dead letter's headers, or else the one
 * that the name of a dead-letter topic suggests, or else `topic`. Returns undefined if that topic does not exist.
 */
export function homeOf(topic: string, origins: Origins, exists: (name: string) => boolean): string | undefined {
  const bare = topic.replace(DEAD_LETTER_NAME, '')
  if (origins.length > 0)
    return origins.map((origin) => origin.topic).find((name) => exists(name) && (name !== topic || bare === topic))
  const words = topic.startsWith(ERROR_PREFIX) ? topic.slice(ERROR_PREFIX.length).split('.') : []
  const destinations = words.slice(1).map((_, dropped) => words.slice(0, -1 - dropped).join('.'))
  return [...destinations, bare].find(exists)
}

/**
 * Returns the partition in which the application has put a record's key, if the record tells. The console cannot
 * compute it, since client libraries hash keys differently.
 */
export function partitionOfCopy(
  record: { readonly topic: string; readonly partition: number; readonly origins: Origins },
  to: { readonly name: string; readonly partitions: number },
): number | undefined {
  if (to.name === record.topic) return record.partition
  const partition = record.origins.find(({ topic }) => topic === to.name)?.partition ?? undefined
  return partition !== undefined && partition < to.partitions ? partition : undefined
}
