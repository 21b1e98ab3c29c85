// How `watch` and `trace` show the start of a record's key and value.
import { StringDecoder } from 'node:string_decoder'
import { count } from '../../../base/words.ts'
import type { ShownRecord } from '../../../tools/console/answers.ts'
import { hex, shownText } from '../../../tools/records/appearance.ts'
import { isBinary, shownInteger } from '../../../tools/records/guesses.ts'
import { bytesJson } from '../../../tools/records/record-json.ts'
import type { Serdes } from '../../../tools/records/serdes.ts'
import { isSubject } from '../../../tools/records/stated-formats.ts'
import type { ArgumentsOf } from '../common/command.ts'
import { formatsOption, statedFormatsOf } from '../formats-option.ts'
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
  ...formatsOption,
} as const

/** A stated format applies also without --decode, and a subject among the formats implies it. */
export async function serdesFor(args: ArgumentsOf<typeof decodeOptions>): Promise<() => Serdes> {
  const formats = await statedFormatsOf(args)
  const hasSubject = [...formats.values()].some(({ key, value }) => isSubject(key) || isSubject(value))
  const hasRegistry = args.decode || args.schemaRegistry !== undefined || hasSubject
  const { serdesOf } = await import('../../../tools/console/serdes.ts')
  // A registry client keeps its answers, and a reset of the broker gives the ids to other schemas.
  return () => serdesOf(formats, hasRegistry ? registryClient(args) : undefined)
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
  ...(key?.problem && { keyProblem: key.problem }),
  ...(value?.problem && { valueProblem: value.problem }),
})

/** The result may hold control characters. */
export function partText(record: ShownRecord, part: 'key' | 'value'): string {
  const data = record[part]
  if (data === null) return `(no ${part})`
  const text = data.bytes === 0 && data.decoded === null ? `(empty ${part})` : startText(data, part)
  return data.problem !== null && data.format !== null ? `${text} (not decoded: ${data.problem})` : text
}

function startText(data: Data, part: 'key' | 'value'): string {
  const { format } = data
  const bytes = data.plainer ? Buffer.from(data.plainer.json) : startOf(data)
  const digits = hex(bytes.subarray(0, HEX_BYTES)) + (data.bytes > HEX_BYTES ? ' ...' : '')
  const isText = format === 'text' && data.problem === null
  if (format === 'bytes' || (!isText && isBinary(bytes)))
    return String((format === null ? shownInteger(bytes) : undefined) ?? `(${count(data.bytes, 'byte')}: ${digits})`)
  const characters = [...shownText(bytes.toString())]
  const isWhole = characters.length <= MAX_CHARACTERS[part] && !(data.plainer?.isCut ?? isCut(data))
  return characters.slice(0, MAX_CHARACTERS[part]).join('') + (isWhole ? '' : '...')
}

export const contentsText = (record: ShownRecord): string => `${partText(record, 'key')}  ${partText(record, 'value')}`
