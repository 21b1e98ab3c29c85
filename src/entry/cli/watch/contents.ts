// How `watch` and `trace` show the start of a record's key and value.
import { StringDecoder } from 'node:string_decoder'
import { count } from '../../../base/words.ts'
import type { ShownRecord } from '../../../tools/console/answers.ts'
import { hex } from '../../../tools/console/binary.ts'
import { isBinary, shownInteger } from '../../../tools/console/records/filter/contents.ts'
import type { Registry } from '../../../tools/console/registry.ts'
import { bytesJson } from '../../../tools/records/record-json.ts'
import type { ArgumentsOf } from '../common/command.ts'
import { registryClient, registryOptions } from '../registry-options.ts'

const MAX_CHARACTERS = { key: 40, value: 80 }
const HEX_BYTES = 12

type Data = NonNullable<ShownRecord['key']>

export const decodeOptions = {
  decode: {
    type: 'boolean',
    default: false,
    describe: 'read Avro, Protobuf and JSON Schema as JSON, by the schema registry; --schema-registry implies it',
  },
  ...registryOptions,
} as const

export async function registryFor(args: ArgumentsOf<typeof decodeOptions>): Promise<Registry | undefined> {
  if (!args.decode && args.schemaRegistry === undefined) return undefined
  return (await import('../../../tools/console/registry.ts')).remoteRegistry(registryClient(args))
}

const isCut = ({ bytes, base64, decoded }: Data): boolean =>
  decoded?.isCut ?? Buffer.byteLength(base64, 'base64') < bytes

/** A cut inside a character must not make text look like binary data. */
function startOf(data: Data): Buffer {
  if (data.decoded !== null) return Buffer.from(data.decoded.json)
  const bytes = Buffer.from(data.base64, 'base64')
  if (!isCut(data)) return bytes
  const text = Buffer.from(new StringDecoder().write(bytes))
  return text.equals(bytes.subarray(0, text.length)) ? text : bytes
}

export const contentsJson = ({ key, value }: ShownRecord) => ({
  ...bytesJson('key', key && startOf(key)),
  ...bytesJson('value', value && startOf(value)),
  isCut: [key, value].some((data) => data !== null && isCut(data)),
})

/** The result may hold control characters. */
export function partText(record: ShownRecord, part: 'key' | 'value'): string {
  const data = record[part]
  if (data === null) return `(no ${part})`
  if (data.bytes === 0) return `(empty ${part})`
  const bytes = startOf(data)
  const digits = hex(bytes.subarray(0, HEX_BYTES)) + (data.bytes > HEX_BYTES ? ' ...' : '')
  if (isBinary(bytes)) return String(shownInteger(bytes) ?? `(${count(data.bytes, 'byte')}: ${digits})`)
  const characters = [...bytes.toString()]
  const isWhole = characters.length <= MAX_CHARACTERS[part] && !isCut(data)
  return characters.slice(0, MAX_CHARACTERS[part]).join('') + (isWhole ? '' : '...')
}

export const contentsText = (record: ShownRecord): string => `${partText(record, 'key')}  ${partText(record, 'value')}`
