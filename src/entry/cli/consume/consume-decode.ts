import type { DecodedRecord } from '../../../../protocol/records/record.ts'
import type { RecordSubject, RecordSubjects } from '../../../base/json/record-json.ts'
import { ValueError } from '../../../registry/formats/schema.ts'
import { type Decoded, RecordCodec } from '../../../registry/records/codec.ts'
import type { RecordPart } from '../../../registry/records/framing.ts'
import type { RegistryClient } from '../../../registry/records/registry-client.ts'
import { CommandError } from '../common/command-error.ts'
import { warn } from '../common/progress.ts'

const MAX_WARNINGS = 10

/**
 * Converts a record's key and value to JSON if they have a schema id, either in their first bytes or in a record
 * header. A value that cannot be decoded is left unchanged and causes a warning. At most MAX_WARNINGS warnings are
 * printed.
 */
export class RecordDecoder {
  readonly #client: RegistryClient
  readonly #codec: RecordCodec
  readonly #withSubjects: boolean
  #failures = 0

  constructor(client: RegistryClient, { json, timesAsText }: { json: boolean; timesAsText: boolean }) {
    this.#client = client
    this.#codec = new RecordCodec(client, { timesAsText })
    this.#withSubjects = json
  }

  async decode(
    record: DecodedRecord,
    topic: string,
    partition: number,
  ): Promise<DecodedRecord & { subjects: RecordSubjects }> {
    const key = await this.#codec.decodeKey(record.key, record.headers)
    const value = await this.#codec.decode(record.value, record.headers, 'value').catch((error) => {
      if (!(error instanceof ValueError)) throw error
      if (++this.#failures <= MAX_WARNINGS)
        warn(`the value at offset ${record.offset} of ${topic}-${partition} cannot be decoded: ${error.message}`)
      return undefined
    })
    return {
      ...record,
      key: key === undefined ? record.key : Buffer.from(key.text),
      value: value === undefined ? record.value : Buffer.from(value.text),
      subjects: { key: await this.#subject(key, topic, 'key'), value: await this.#subject(value, topic, 'value') },
    }
  }

  /**
   * Returns the registry subject of a decoded key or value, which `produce --json` needs to encode the record again.
   */
  async #subject(decoded: Decoded | undefined, topic: string, part: RecordPart): Promise<RecordSubject | undefined> {
    if (decoded === undefined || !this.#withSubjects) return undefined
    const { id, guid, message } = decoded
    const subjects = (await this.#client.subjectsOf(id === undefined ? { guid: guid! } : { id })) ?? []
    const subject = subjects.find((each) => each === `${topic}-${part}`) ?? subjects[0]
    return subject === undefined ? undefined : { subject, message }
  }

  /** Reports decoding failures when consuming ends: throws a CommandError if any value was printed undecoded. */
  finish(): void {
    if (this.#failures > 0) throw new CommandError(`Values that were printed without decoding: ${this.#failures}.`)
  }
}
