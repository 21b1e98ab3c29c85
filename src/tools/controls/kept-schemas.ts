import type { DecodedRecord } from '../../../protocol/records/record.ts'
import { ValueError } from '../../registry/formats/schema.ts'
import { type RecordPart, schemaHeader } from '../../registry/records/framing.ts'
import type { SchemaLookup } from '../../registry/records/lookup.ts'
import { loadSerdes } from '../local-cluster/cluster-records.ts'
import type { ClusterView } from '../local-cluster/cluster-view.ts'
import { asRangeError } from '../records/decode-parts.ts'
import type { PlacedRecord } from '../records/record-file.ts'
import { AS_TEXT } from '../records/record-json.ts'
import type { Serdes } from '../records/serdes.ts'
import { PARTS, statedOf } from '../records/stated-formats.ts'

const LOOKUP_ATTEMPTS = 20
const LOOK_AGAIN_MS = 500

type Parts = Pick<DecodedRecord, 'key' | 'value' | 'headers'>

/** Returns whether a key or value seems to carry the id of a schema. */
const isFramed = (record: Parts, part: RecordPart): boolean =>
  record[part]?.[0] === 0 || record.headers.some(({ key }) => key === schemaHeader(part))

/**
 * Encodes and decodes records while nodes fail. Each schema is looked up once, on any node that answers, so the latest
 * version of a subject stays the one that was first found.
 */
export class KeptSchemas {
  readonly #view: ClusterView
  readonly #hasRegistry: boolean
  readonly #found = new Map<string, unknown>()
  #serdes: Promise<Serdes> | undefined
  readonly #lookup: SchemaLookup = {
    byId: (id) => this.#find(`id ${id}`, (lookup) => lookup.byId(id)),
    byGuid: (guid) => this.#find(`guid ${guid}`, (lookup) => lookup.byGuid(guid)),
    byVersion: (subject, version) =>
      this.#find(`${version} ${subject}`, (lookup) => lookup.byVersion(subject, version)),
    subjectsOf: (schema) => this.#find(JSON.stringify(schema), (lookup) => lookup.subjectsOf(schema)),
    versionsOf: (schema) => this.#find(`versions ${JSON.stringify(schema)}`, (lookup) => lookup.versionsOf(schema)),
  }

  constructor(view: ClusterView) {
    this.#view = view
    this.#hasRegistry = view.nodes().some(({ registry }) => registry !== undefined)
  }

  /** Lets the topic's subjects encode each key and value that has no format, no subject and no schema id. */
  async withSubjects(topic: string, records: readonly PlacedRecord[]): Promise<readonly PlacedRecord[]> {
    let all = records
    for (const part of PARTS) {
      const subject = `${topic}-${part}`
      if (statedOf(this.#view.formats, topic)[part] || !(await this.#lookup.byVersion(subject, 'latest'))) continue
      all = all.map((record) => {
        const given = record.given?.[part] ?? AS_TEXT
        const isSettled = given.subject || given.format || isFramed(record, part)
        return isSettled ? record : { ...record, given: { ...record.given, [part]: { ...given, subject } } }
      })
    }
    return all
  }

  /** Returns the JSON text of an example for the values of a topic, or undefined if it has neither a schema nor a subject. */
  async sample(topic: string): Promise<string | undefined> {
    const serdes = await this.#loadSerdes()
    const format = serdes.formatOf(topic, 'value') ?? (await serdes.usualSubject(topic, 'value'))
    return typeof format === 'object' ? serdes.sample(format).catch(asRangeError('')) : undefined
  }

  /** Encodes records as `encodedRecords` does. */
  async encode(topic: string, records: readonly PlacedRecord[]): Promise<readonly PlacedRecord[]> {
    return (await this.#loadSerdes()).encodeRecords(records, topic).catch(asRangeError(''))
  }

  /**
   * Replaces a key and a value with a format or a schema id by their JSON text, or by the plain text of a string. A part
   * that does not fit stays as it is. Rejects if no registry answers.
   */
  async decode(topic: string, record: DecodedRecord): Promise<DecodedRecord> {
    const serdes = await this.#loadSerdes()
    const plain = async (part: RecordPart) => {
      const read = await serdes
        .readPart(topic, part, record[part], record.headers)
        .catch((error) => (error instanceof ValueError ? undefined : Promise.reject(error)))
      if (read === undefined || read.by === 'bytes') return record[part]
      return Buffer.from(read.json.startsWith('"') ? JSON.parse(read.json) : read.json)
    }
    return { ...record, key: await plain('key'), value: await plain('value') }
  }

  /** Whether `decode` could change a record. */
  mayDecode(topic: string, record: Parts): boolean {
    const stated = statedOf(this.#view.formats, topic)
    return PARTS.some((part) => isFramed(record, part) || (record[part] !== null && stated[part] !== undefined))
  }

  #loadSerdes(): Promise<Serdes> {
    this.#serdes ??= loadSerdes(this.#view.formats, this.#hasRegistry ? this.#lookup : undefined)
    return this.#serdes
  }

  async #find<Found>(name: string, ask: (lookup: SchemaLookup) => Found | Promise<Found>): Promise<Found | undefined> {
    if (!this.#hasRegistry || this.#found.has(name)) return this.#found.get(name) as Found | undefined
    for (let attempt = 1; ; attempt++) {
      const registries = this.#view.nodes().flatMap(({ registry }) => registry ?? [])
      try {
        const found = await Promise.any(registries.map(async ({ lookup }) => ask(lookup)))
        if (found !== undefined) this.#found.set(name, found)
        return found
      } catch (cause) {
        if (attempt === LOOKUP_ATTEMPTS || registries.length === 0)
          throw new RangeError('no schema registry answers', { cause })
        await this.#view.waits.atMost(LOOK_AGAIN_MS, () => false)
      }
    }
  }
}
