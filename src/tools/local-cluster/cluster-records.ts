// Encodes and decodes records by the formats and the registry of a cluster in this process.
import { lookAlike } from '../../base/nearest-name.ts'
import type { SchemaLookup } from '../../registry/records/lookup.ts'
import { asRangeError, type Decoding, decodeParts } from '../records/decode-parts.ts'
import type { StoredMessage } from '../records/message-types.ts'
import type { ReadParts } from '../records/read-parts.ts'
import type { PlacedRecord } from '../records/record-file.ts'
import { namesEncoding } from '../records/record-json.ts'
import type { Serdes } from '../records/serdes.ts'
import { covers, hasFormat, type StatedFormats, statedOf } from '../records/stated-formats.ts'
import type { ClusterView } from './cluster-view.ts'

const registryHint = 'start with schemaRegistry: true, or with --schema-registry'
/** By the registry, which changes when its node starts again. */
const known = new WeakMap<SchemaLookup, Promise<Serdes>>()

const lookupOf = (view: ClusterView): SchemaLookup | undefined =>
  view.nodes().find(({ registry }) => registry !== undefined)?.registry?.lookup

/** The code for formats and schemas is loaded only when a record needs it. */
export const loadSerdes = async (formats: StatedFormats, lookup: SchemaLookup | undefined): Promise<Serdes> =>
  new (await import('../records/serdes.ts')).Serdes(formats, lookup, { registryHint })

function serdesOf(view: ClusterView): Promise<Serdes> {
  const lookup = lookupOf(view)
  if (lookup === undefined) return loadSerdes(view.formats, undefined)
  if (!known.has(lookup)) known.set(lookup, loadSerdes(view.formats, lookup))
  return known.get(lookup)!
}

/** Whether a topic has formats, or a registry can decode its records. */
export const canDecode = (view: ClusterView, topic: string): boolean =>
  hasFormat(statedOf(view.formats, topic)) || lookupOf(view) !== undefined

/** Encodes the keys and values that are text or JSON. @throws RangeError that names the record */
export async function encodedRecords(
  view: ClusterView,
  topic: string,
  records: readonly PlacedRecord[],
): Promise<readonly PlacedRecord[]> {
  const [isStated, hasRegistry] = [hasFormat(statedOf(view.formats, topic)), lookupOf(view) !== undefined]
  const needsSerdes = (record: PlacedRecord) =>
    namesEncoding(record) || (hasRegistry && (record.given?.key?.isTyped || record.given?.value?.isTyped))
  if (!isStated && !records.some(needsSerdes)) return records
  const encoded = await (await serdesOf(view)).encodeRecords(records, topic).catch(asRangeError(''))
  const lossy = encoded.find(({ loss }) => loss !== undefined)
  if (lossy) view.warn(`${lossy.place}: ${lossy.loss}`)
  return encoded
}

/** Decodes the keys and values of a topic's messages. @throws RangeError that names the record */
export async function decodedParts(
  view: ClusterView,
  decoding: Decoding,
  messages: readonly StoredMessage[],
): Promise<ReadParts[]> {
  const needsSerdes = messages.length > 0 && canDecode(view, messages[0]!.topic)
  try {
    return await decodeParts(needsSerdes ? await serdesOf(view) : undefined, decoding, messages)
  } catch (error) {
    const hint = error instanceof RangeError ? misspeltFormats(view, messages[0]!.topic) : undefined
    throw hint === undefined ? error : new RangeError(`${(error as Error).message}; ${hint}`, { cause: error })
  }
}

/** Names an entry of the formats that no topic uses, if this topic has no entry and almost that name. */
export function misspeltFormats({ formats, topics }: ClusterView, topic: string): string | undefined {
  if (formats.has(topic)) return undefined
  const meant = [...formats.keys()].find((entry) => {
    const start = entry.replace(/\*$/, '')
    const isAlike = lookAlike([start], start === entry ? topic : topic.slice(0, start.length)) !== undefined
    return isAlike && !topics.some(({ name }) => name === entry || covers(entry, name))
  })
  return (
    meant && `the formats have an entry for ${meant}, which matches no topic, and none for ${topic}: is it misspelt?`
  )
}
