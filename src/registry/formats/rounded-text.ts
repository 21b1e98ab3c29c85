import { parseJson, printJson, withNumbers } from './json.ts'
import { SchemaError } from './schema.ts'

/**
 * Returns the text that an Avro schema or JSON Schema has after passing through JSON.parse and JSON.stringify: `1.0`
 * becomes `1`, fractions are rounded to doubles, and numeric keys such as "404" move to the front. Older records in
 * `_schemas`, which lack the field `odradekFormat`, store schemas in this form.
 */
export function roundedText(text: string): string {
  const json = parseJson(text, (problem) => new SchemaError(`the schema ${problem} when printed`))
  return printJson(withNumbers(json, (number) => (typeof number === 'bigint' ? number : Number(number) || 0)))
}
