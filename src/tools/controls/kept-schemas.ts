import type { DecodedRecord } from '../../../protocol/records/record.ts'
import type { PlacedRecord } from '../../base/json/record-file.ts'
import { ValueError } from '../../registry/formats/schema.ts'
import type { RecordCodec } from '../../registry/records/codec.ts'
import { type RecordPart, schemaHeader } from '../../registry/records/framing.ts'
import type { SchemaLookup } from '../../registry/records/lookup.ts'
import type { ClusterView } from '../local-cluster/cluster-view.ts'
import { asRangeError, encodedRecords } from '../local-cluster/framed-records.ts'

const LOOKUP_ATTEMPTS = 20
const LOOK_AGAIN_MS = 500

type Parts = Pick<DecodedRecord, 'key' | 'value' | 'headers'>

/** Returns whether a key or value seems to carry the id of a schema. */
export const isFramed = (record: Parts, part: RecordPart): boolean =>
  record[part]?.[0] === 0 || record.headers.some(({ key }) => key === schemaHeader(part))

/**
 * Encodes and decodes records while nodes fail. Each schema is looked up once, on any node that answers, so the latest
 * version of a subject stays the one that was first found.
 */
export class KeptSchemas {
  readonly #view: ClusterView
  readonly #hasRegistry: boolean
  readonly #found = new Map<string, unknown>()
  #codec: Promise<RecordCodec> | undefined
  readonly #lookup: SchemaLookup = {
    byId: (id) => this.#find(`id ${id}`, (lookup) => lookup.byId(id)),
    byGuid: (guid) => this.#find(`guid ${guid}`, (lookup) => lookup.byGuid(guid)),
    byVersion: (subject, version) =>
      this.#find(`${version} ${subject}`, (lookup) => lookup.byVersion(subject, version)),
    subjectsOf: (schema) => this.#find(JSON.stringify(schema), (lookup) => lookup.subjectsOf(schema)),
  }

  constructor(view: ClusterView) {
    this.#view = view
    this.#hasRegistry = view.nodes().some(({ registry }) => registry !== undefined)
  }

  /** Gives the topic's subjects, if they exist, to each key and value that has neither a subject nor a schema id. */
  async withSubjects(topic: string, records: readonly PlacedRecord[]): Promise<readonly PlacedRecord[]> {
    let all = records
    for (const part of ['key', 'value'] as const) {
      const subject = `${topic}-${part}`
      if (!(await this.#has(subject))) continue
      all = all.map((record) =>
        record.subjects?.[part] || isFramed(record, part)
          ? record
          : { ...record, subjects: { ...record.subjects, [part]: { subject } } },
      )
    }
    return all
  }

  /** Returns the JSON text of an example for a subject, or undefined if there is no such subject. */
  async sample(subject: string): Promise<string | undefined> {
    return (await this.#has(subject)) ? (await this.#loadCodec()).sample(subject).catch(asRangeError('')) : undefined
  }

  /** Encodes records as `encodedRecords` does. */
  async encode(records: readonly PlacedRecord[]): Promise<readonly PlacedRecord[]> {
    if (!this.#hasRegistry) return encodedRecords(this.#view, records)
    return (await this.#loadCodec()).encodeRecords(records).catch(asRangeError(''))
  }

  /**
   * Replaces a framed key and value by their JSON text, or by the plain text of a string. A part that fits no schema stays
   * as it is. Rejects if no registry answers.
   */
  async decode(record: DecodedRecord): Promise<DecodedRecord> {
    const codec = await this.#loadCodec()
    const plain = async (part: RecordPart) => {
      const decoded = await codec
        .decode(record[part], record.headers, part)
        .catch((error) => (error instanceof ValueError ? undefined : Promise.reject(error)))
      if (decoded === undefined) return record[part]
      return Buffer.from(typeof decoded.value === 'string' ? decoded.value : decoded.text)
    }
    return { ...record, key: await plain('key'), value: await plain('value') }
  }

  async #has(subject: string): Promise<boolean> {
    return (await this.#lookup.byVersion(subject, 'latest')) !== undefined
  }

  #loadCodec(): Promise<RecordCodec> {
    this.#codec ??= import('../../registry/records/codec.ts').then(({ RecordCodec }) => new RecordCodec(this.#lookup))
    return this.#codec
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
