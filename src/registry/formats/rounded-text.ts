import { parseJson, printJson, withNumbers } from './json.ts'
import { SchemaError } from './schema.ts'

/**
 * Rewrites an Avro or JSON schema as JSON.parse followed by JSON.stringify would: `1.0` becomes `1`, fractions are
 * rounded to doubles, and numeric keys such as "404" move to the front. Older records in the `_schemas` topic (those
 * without an `odradekFormat` field) store their schemas this way.
 */
export function roundedText(text: string): string {
  const json = parseJson(text, (problem) => new SchemaError(`the schema ${problem} when printed`))
  return printJson(withNumbers(json, (number) => (typeof number === 'bigint' ? number : Number(number) || 0)))
}
