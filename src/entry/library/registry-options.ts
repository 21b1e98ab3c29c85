// Turns the library's `schemaRegistry` option into broker settings and a list of schemas to register. This module is
// loaded only if a schema registry is started.
import { isObject } from '../../base/json/value.ts'
import { readUserText } from '../../base/system/user-file.ts'
import { ConfigError } from '../../node/config/config-sources.ts'
import { MAX_SCHEMA_FILE_BYTES } from '../../registry/formats/limits.ts'
import { schemaRequestOf } from '../../registry/rest/requests.ts'
import type { StartSchema } from '../../registry/schema-files.ts'
import { checkOptions } from './option-checks.ts'
import type { Config, SchemaOptions, SchemaRegistryOptions } from './option-types.ts'

/**
 * Converts the `schemaRegistry` option to broker settings and a list of schemas to register. Throws a ConfigError if
 * the option is invalid.
 */
export function registrySetup(given: true | SchemaRegistryOptions, config: Config) {
  const options = given === true ? {} : given
  if (typeof options !== 'object')
    throw new ConfigError('schemaRegistry must be true, or an object such as { port: 8081 }')
  checkOptions('schemaRegistry', options, ['port', 'schemas'])
  const { port, schemas = {} } = options
  if (port !== undefined && !(Number.isInteger(port) && port >= 0 && port <= 65_535))
    throw new ConfigError(`schemaRegistry: port must be a port number, or 0 for a free port; got ${port}`)
  if (!isObject(schemas as unknown))
    throw new ConfigError("schemaRegistry: schemas must be an object, such as { 'orders-value': 'order.avsc' }")
  const key = 'odradek.schema.registry.listener'
  return {
    flags: { [key]: String(port ?? config[key] ?? 0) },
    schemas: Object.entries(schemas).flatMap(([subject, versions]) =>
      [versions].flat().map((version) => startSchema(subject, version)),
    ),
  }
}

/**
 * Returns the schema to register under `subject` when the registry starts. `given` is either the path of a schema file
 * or an options object. Throws a ConfigError if `given` is invalid.
 */
export function startSchema(subject: string, given: string | SchemaOptions): StartSchema {
  const owner = `the schema of subject ${subject}`
  const options = typeof given === 'string' ? { file: given } : (given ?? {})
  checkOptions(owner, options, ['file', 'schema', 'schemaType', 'references'])
  const { file, schema } = options as SchemaOptions
  if ((file === undefined) === (schema === undefined)) throw new ConfigError(`${owner} needs either file or schema`)
  const text = file === undefined ? (typeof schema === 'string' ? schema : JSON.stringify(schema)) : readSchema(file)
  try {
    const { schemaType, references } = schemaRequestOf({ ...options, schema: text })
    const has = (field: keyof SchemaOptions) => (options as SchemaOptions)[field] !== undefined
    return { subject, text, file, ...(has('schemaType') && { schemaType }), ...(has('references') && { references }) }
  } catch (cause) {
    throw new ConfigError(`${file ?? owner}: ${(cause as Error).message}`, { cause })
  }
}

function readSchema(file: string): string {
  try {
    return readUserText(file, { maxBytes: MAX_SCHEMA_FILE_BYTES })
  } catch (cause) {
    const isText = /^\s*[{["]|\n/.test(file)
    const problem = isText
      ? 'a string is the path of a schema file: pass the text of a schema as { schema: text }'
      : `the schema file ${file} cannot be read: ${(cause as Error).message}`
    throw new ConfigError(problem, { cause })
  }
}
