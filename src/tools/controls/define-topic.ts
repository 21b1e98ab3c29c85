// Checks the definition of a topic. What follows a definition is in defined-records.ts, which loads at the first use.
import { isObject } from '../../base/json/value.ts'
import { noSuch } from '../../base/words.ts'
import { PARTS } from '../records/stated-formats.ts'
import type { Codec, DefinitionOptions, PartDefinition, TopicDefinition } from './topic-definition.ts'
import type { StandardSchema } from './topic-types.ts'

const OPTIONS = ['key', 'value', 'tombstones', 'partitioner', 'partitions', 'replicationFactor', 'config', 'seed']

/**
 * Describes a topic once, for the option `topics` and for `topic()`. It returns a plain object, and starts nothing.
 * @throws TypeError for a wrong option
 */
export function defineTopic<
  Key extends PartDefinition = PartDefinition,
  Value extends PartDefinition = PartDefinition,
  Tombstones extends boolean = false,
>(name: string, options: DefinitionOptions<Key, Value, Tombstones> = {}): TopicDefinition<Key, Value, Tombstones> {
  if (!isObject(options as unknown))
    throw new TypeError('the options of defineTopic are an object, such as { partitions: 3 }')
  if ('name' in options) throw new TypeError(`defineTopic ${name}: ${noSuch('option', 'name', OPTIONS)}`)
  const definition = { name, ...options } as TopicDefinition<Key, Value, Tombstones>
  checkDefinition(definition as TopicDefinition)
  return definition
}

/** A schema of ArkType is a function. */
export const isStandardSchema = (part: unknown): part is StandardSchema =>
  typeof (part as Partial<StandardSchema> | undefined)?.['~standard']?.validate === 'function'

/** A Standard Schema is no codec, although some have these two methods too. ArkType may throw if they are read. */
export function isCodec(part: unknown): part is Codec {
  if (isStandardSchema(part)) return false
  const { encode, decode } = (part ?? {}) as Partial<Codec>
  return (encode ?? decode) !== undefined
}

/** The formats are checked when they are loaded, and the other options by the start that creates the topic. */
export function checkDefinition({ name, ...options }: TopicDefinition): void {
  if (typeof name !== 'string' || name === '')
    throw new TypeError(`a topic needs a name, such as 'orders', got ${name}`)
  const refuse = (problem: string) => new TypeError(`defineTopic ${name}: ${problem}`)
  const unknown = Object.keys(options).find((option) => !OPTIONS.includes(option))
  if (unknown !== undefined) throw refuse(noSuch('option', unknown, OPTIONS))
  if (typeof (options.tombstones ?? false) !== 'boolean') throw refuse('tombstones must be true or false')
  for (const part of PARTS) {
    const given: unknown = options[part]
    if (isCodec(given) && !(typeof given.encode === 'function' && typeof given.decode === 'function'))
      throw refuse(`the codec of the ${part} needs the two functions encode and decode`)
    if (given === undefined || typeof given === 'string' || isCodec(given) || isStandardSchema(given)) continue
    if (!isObject(given) || (given.file ?? given.subject) === undefined)
      throw refuse(`${part} must be a format such as 'long' or { file }, a Standard Schema, or { encode, decode }`)
  }
}
