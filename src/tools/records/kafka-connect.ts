// Finds what a person wants to see in the records of Kafka Connect. These forms are only shown, and never written.
import { decimalText, MAX_DECIMAL_BYTES } from '../../registry/formats/avro/decimal.ts'
import {
  entriesOf,
  isList,
  isObject,
  type Json,
  type JsonObject,
  objectOf,
  parseJson,
  SpelledNumber,
} from '../../registry/formats/json.ts'
import { ValueError } from '../../registry/formats/schema.ts'

const ENVELOPE_START = /^\{\s*"schema"\s*:\s*[{n]/
const ENVELOPE_START_BYTES = 32
const MAX_SCALE = 1000

/** Returns the `payload` of what JsonConverter writes with `schemas.enable=true`, its default. */
export function connectPayloadOf(bytes: Buffer): Json | undefined {
  if (!ENVELOPE_START.test(bytes.toString('latin1', 0, ENVELOPE_START_BYTES))) return undefined
  try {
    const envelope = parseJson(bytes.toString(), (problem) => new ValueError(problem)) as JsonObject
    return Object.keys(envelope).length === 2 ? envelope.payload : undefined
  } catch (error) {
    if (error instanceof ValueError) return undefined
    throw error
  }
}

/** Debezium's type for a NUMERIC column without a fixed scale. */
export const hasVariableDecimals = (avroSchema: string): boolean =>
  avroSchema.includes('VariableScaleDecimal') && avroSchema.includes('io.debezium.data')

export class VariableDecimal extends SpelledNumber {
  /** The fields `scale` and `value`, as the schema has them. */
  readonly stored: JsonObject

  constructor(text: string, stored: JsonObject) {
    super(text)
    this.stored = stored
  }
}

/** Replaces each VariableScaleDecimal in decoded Avro by its number. */
export function withVariableDecimals(json: Json): Json {
  if (isList(json)) return json.map(withVariableDecimals)
  if (!isObject(json)) return json
  return decimalOf(json) ?? objectOf(entriesOf(json).map(([name, field]) => [name, withVariableDecimals(field)]))
}

function decimalOf(json: JsonObject): VariableDecimal | undefined {
  const { scale, value } = json
  if (typeof scale !== 'number' || typeof value !== 'string' || Object.keys(json).length !== 2) return undefined
  if (!Number.isInteger(scale) || Math.abs(scale) > MAX_SCALE || value.length > MAX_DECIMAL_BYTES) return undefined
  const digits = decimalText(Buffer.from(value, 'latin1'), { scale: Math.max(0, scale) })
  return new VariableDecimal(scale < 0 ? `${digits}e${-scale}` : digits, json)
}
