import { assert } from './assert.ts'
import { nearestName } from './nearest-name.ts'

/**
 * This file has the building blocks for tables of configuration keys. Each module declares its keys in such a table.
 * Parsing, `--help`, DescribeConfigs and the configuration reference in the documentation are derived from these
 * tables. Names, types, defaults and bounds are those of Apache Kafka.
 */

/** Type codes of DescribeConfigs v3+ (KIP-569). */
export const CONFIG_TYPE = {
  boolean: 1,
  string: 2,
  int: 3,
  short: 4,
  long: 5,
  double: 6,
  list: 7,
  class: 8,
  password: 9,
} as const
export type ConfigType = keyof typeof CONFIG_TYPE

/**
 * Whether a key can be changed while the broker runs (KIP-226). A cluster-wide key can also be set for a single broker.
 */
type UpdateMode = 'read-only' | 'per-broker' | 'cluster-wide'

/** Java's Long.MAX_VALUE, rounded to a double. The config code prints and parses it as the exact 64-bit value. */
export const LONG_MAX = 2 ** 63
const INT_MAX = 2 ** 31 - 1

/**
 * A broker config key that supplies the default of another key. If the two keys have different units, the broker key's
 * value is multiplied by `multiply`.
 */
export type Synonym = string | { readonly key: string; readonly multiply: number }

interface KeyOptions<T> {
  doc: string
  /**
   * Whether the key can be changed at runtime: not at all ('read-only', the default), only for individual brokers
   * ('per-broker'), or also for all brokers at once ('cluster-wide').
   */
  update?: UpdateMode
  /** The broker config keys that supply the default value of this key. The first of them that is set is used. */
  synonyms?: readonly Synonym[]
  /**
   * If true, the key appears neither in DescribeConfigs responses nor in the documentation's configuration reference.
   */
  internal?: boolean
  /**
   * If true, DescribeConfigs shows the key only when the key has been set. Apache Kafka does the same for keys that it
   * does not know.
   */
  unlisted?: boolean
  /** If true, the key is validated but has no effect in Odradek. A non-default value causes a warning at start. */
  inert?: boolean
  /**
   * True if changing this key needs a restart in Odradek but not in Apache Kafka. For a TLS key, the flag applies only
   * to the plain `ssl.*` name, not to `listener.name.<listener>.ssl.*`.
   */
  needsRestart?: boolean
  /**
   * An extra check that runs after the type and the range of a value have been checked. It returns undefined for a
   * valid value, and otherwise a phrase that completes the error message.
   */
  validate?: (value: T) => string | undefined
}

/** The default value of a config key, which may be null. If `default` is omitted, the key is required. */
interface Default<D> {
  default?: D
}

interface NumberOptions<D> extends KeyOptions<number>, Default<D> {
  /** The smallest accepted value. */
  min?: number
  /** The largest accepted value. */
  max?: number
  /** Values that are accepted although they are outside min..max, such as -1 for "no limit". */
  also?: readonly number[]
}

/** The definition of one configuration key: its type, its default, and how its values are parsed and formatted. */
export interface ConfigKey<T = unknown> {
  readonly type: ConfigType
  /** The default value, or undefined if the key must be set. */
  readonly default: T | undefined
  readonly update: UpdateMode
  readonly doc: string
  readonly synonyms: readonly Synonym[]
  readonly internal: boolean
  readonly unlisted: boolean
  readonly inert: boolean
  readonly needsRestart: boolean
  /**
   * True if the config's value is a secret. DescribeConfigs then returns null instead of the value, and error messages
   * omit the value.
   */
  readonly sensitive: boolean
  /** The phrase with which error messages describe the accepted values, for example "a whole number, at least 1". */
  readonly accepts: string
  /** The allowed values if the key is an enumeration or a list of enumeration values; otherwise undefined. */
  readonly values: readonly string[] | undefined
  readonly min: number | undefined
  readonly max: number | undefined
  /** Parses a value from its text form. @throws InvalidValueError */
  readonly parse: (raw: string) => T
  /** Formats a value as DescribeConfigs shows it. A null value stays null. */
  readonly format: (value: T) => string | null
}

/**
 * Maps the name of each configuration key to its definition. A table may hold the keys of one module or of several
 * modules.
 */
// biome-ignore lint/suspicious/noExplicitAny: a table holds keys of every type; each entry keeps its own
export type ConfigTable = Readonly<Record<string, ConfigKey<any>>>

/** The type of the parsed values for a table of config keys, such as `{ 'log.segment.bytes': number, ... }`. */
export type ConfigOf<Table extends ConfigTable> = {
  readonly [K in keyof Table]: Table[K] extends ConfigKey<infer T> ? T : never
}

/**
 * Thrown for an invalid config value. The message is only a phrase that describes the valid values. The caller builds
 * the full error message around it.
 */
class InvalidValueError extends Error {}

function key<T>(
  type: ConfigType,
  options: KeyOptions<never> & Default<unknown>,
  shape: {
    accepts: string
    parse: (raw: string) => T
    format?: (value: T) => string
    values?: readonly string[] | undefined
    min?: number | undefined
    max?: number | undefined
  },
): ConfigKey<T> {
  const validate = options.validate as ((value: T) => string | undefined) | undefined
  const format = shape.format ?? String
  return {
    type,
    default: options.default as T | undefined,
    update: options.update ?? 'read-only',
    doc: options.doc,
    synonyms: options.synonyms ?? [],
    internal: options.internal ?? false,
    unlisted: options.unlisted ?? false,
    inert: options.inert ?? false,
    needsRestart: options.needsRestart ?? false,
    sensitive: type === 'password',
    accepts: shape.accepts,
    values: shape.values,
    min: shape.min,
    max: shape.max,
    parse: (raw) => {
      const value = shape.parse(raw.trim())
      const problem = validate?.(value)
      if (problem !== undefined) throw new InvalidValueError(problem)
      return value
    },
    format: (value) => (value === null || value === undefined ? null : format(value)),
  }
}

function numberKey<D>(type: ConfigType, options: NumberOptions<D>, low: number, high: number) {
  const { min, max, also = [] } = options
  const accepts = describeRange(type === 'double' ? 'a number' : 'a whole number', min, max, also, low, high)
  const parse = (raw: string) => {
    const value = type === 'double' ? readDouble(raw) : readInteger(raw)
    const inside = value >= (min ?? low) && value <= (max ?? high)
    if (Number.isNaN(value) || !(inside || also.includes(value))) throw new InvalidValueError(`expected ${accepts}`)
    return value
  }
  const format = type === 'double' ? formatDouble : type === 'long' ? formatLong : String
  return key<number | Extract<D, null>>(type, options, { accepts, parse, format: format as () => string, min, max })
}

function describeRange(
  what: string,
  min: number | undefined,
  max: number | undefined,
  also: readonly number[],
  low: number,
  high: number,
): string {
  let text = what
  if (max !== undefined || (min === undefined && Number.isFinite(low) && high <= INT_MAX)) {
    text += ` from ${min ?? low} to ${max ?? high}`
  } else if (min !== undefined) {
    text += `, at least ${min}`
  }
  return also.length === 0 ? text : `${text}, or ${also.join(' or ')}`
}

function readInteger(raw: string): number {
  if (!/^[+-]?\d+$/.test(raw)) return Number.NaN
  const value = Number(raw)
  // Number() rounds both Long.MAX_VALUE and slightly larger values to 2^63, so the check for a 64-bit overflow must use
  // BigInt.
  if (Math.abs(value) >= LONG_MAX && BigInt.asIntN(64, BigInt(raw)) !== BigInt(raw)) return Number.NaN
  return value
}

function readDouble(raw: string): number {
  return /^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$/.test(raw) ? Number(raw) : Number.NaN
}

function formatLong(value: number): string {
  if (value >= LONG_MAX) return '9223372036854775807'
  if (value <= -LONG_MAX) return '-9223372036854775808'
  return Number.isInteger(value) ? BigInt(value).toString() : String(value)
}

/** Formats like Java's Double.toString: 0.5, 1.0, 1.0E7, 1.7976931348623157E308. */
function formatDouble(value: number): string {
  const size = Math.abs(value)
  if (size !== 0 && (size >= 1e7 || size < 1e-3)) {
    const [mantissa = '', exponent = ''] = value.toExponential().split('e')
    return `${mantissa.includes('.') ? mantissa : `${mantissa}.0`}E${exponent.replace('+', '')}`
  }
  return Number.isInteger(value) ? `${value}.0` : String(value)
}

export function int<const D extends number | null>(options: NumberOptions<D>) {
  return numberKey('int', options, -(2 ** 31), INT_MAX)
}

export function short<const D extends number | null>(options: NumberOptions<D>) {
  return numberKey('short', options, -32768, 32767)
}

/**
 * Defines a config key for a 64-bit integer. The value is a `number`, so values beyond 2^53 lose precision.
 * Long.MAX_VALUE and Long.MIN_VALUE are still printed exactly.
 */
export function long<const D extends number | null>(options: NumberOptions<D>) {
  return numberKey('long', options, -LONG_MAX, LONG_MAX)
}

export function double<const D extends number | null>(options: NumberOptions<D>) {
  return numberKey('double', options, Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY)
}

export function boolean<const D extends boolean | null>(options: KeyOptions<boolean> & Default<D>) {
  const accepts = 'true or false'
  return key<boolean | Extract<D, null>>('boolean', options, {
    accepts,
    parse: (raw) => {
      const word = raw.toLowerCase()
      if (word !== 'true' && word !== 'false') throw new InvalidValueError(`expected ${accepts}`)
      return word === 'true'
    },
  })
}

interface StringOptions<D> extends KeyOptions<string>, Default<D> {
  notEmpty?: boolean
}

function textKey<D>(type: ConfigType, what: string, options: StringOptions<D>) {
  const accepts = options.notEmpty ? `${what} that is not empty` : what
  return key<string | Extract<D, null>>(type, options, {
    accepts,
    parse: (raw) => {
      if (options.notEmpty && raw === '') throw new InvalidValueError(`expected ${accepts}`)
      return raw
    },
  })
}

export function string<const D extends string | null>(options: StringOptions<D>) {
  return textKey('string', 'text', options)
}

/** Defines a config key whose value is a Java class name. The name is stored and shown, but no class is loaded. */
export function className<const D extends string | null>(options: StringOptions<D>) {
  return textKey('class', 'a class name', options)
}

/**
 * Defines a config key with a secret value. DescribeConfigs returns null instead of the value, and error messages omit
 * the value.
 */
export function password<const D extends string | null>(options: StringOptions<D>) {
  return textKey('password', 'text', options)
}

/** Defines a key whose value is one of a fixed set of case-sensitive words. DescribeConfigs reports it as a string. */
export function enumeration<const V extends string, const D extends V | null>(
  options: KeyOptions<V> & Default<D> & { values: readonly V[] },
) {
  const accepts = `one of ${options.values.join(', ')}`
  return key<V | Extract<D, null>>('string', options, {
    accepts,
    values: options.values,
    parse: (raw) => {
      if (!(options.values as readonly string[]).includes(raw)) throw new InvalidValueError(`expected ${accepts}`)
      return raw as V
    },
  })
}

/**
 * Defines a config key whose value is a comma-separated list. Surrounding spaces and duplicates are removed (KIP-1161).
 */
export function list<const D extends readonly string[] | null>(
  options: KeyOptions<readonly string[]> & Default<D> & { values?: readonly string[]; notEmpty?: boolean },
) {
  const { values, notEmpty } = options
  const accepts = `a comma-separated list${values ? ` of ${values.join(', ')}` : ''}${notEmpty ? ', not empty' : ''}`
  return key<readonly string[] | Extract<D, null>>('list', options, {
    accepts,
    values,
    parse: (raw) => {
      const items = raw === '' ? [] : [...new Set(raw.split(',').map((item) => item.trim()))]
      const wrong = items.some((item) => item === '' || (values !== undefined && !values.includes(item)))
      if (wrong || (notEmpty && items.length === 0)) throw new InvalidValueError(`expected ${accepts}`)
      return items
    },
    format: (items) => (items as readonly string[]).join(','),
  })
}

/** Defines a table of config keys, and asserts that each key accepts its own default value. */
export function configTable<const T extends ConfigTable>(keys: T): T {
  for (const [name, key] of Object.entries(keys)) {
    if (key.default === undefined || key.default === null) continue
    try {
      key.parse(key.format(key.default) ?? '')
    } catch {
      assert(false, `invalid default of ${name}: expected ${key.accepts}`)
    }
  }
  return keys
}

type Intersection<Tables extends readonly unknown[]> = Tables extends readonly [infer First, ...infer Rest]
  ? First & Intersection<Rest>
  : unknown

/** Merges tables, which must not share a key. */
export function mergeTables<const Tables extends readonly ConfigTable[]>(...tables: Tables): Intersection<Tables> {
  const merged: Record<string, ConfigKey> = {}
  for (const table of tables) {
    for (const [name, key] of Object.entries(table)) {
      assert(merged[name] === undefined, `${name} is in two config tables`)
      merged[name] = key
    }
  }
  return merged as Intersection<Tables>
}

/** Result of parsing one raw value. */
export type ParsedValue =
  { readonly ok: true; readonly value: unknown } | { readonly ok: false; readonly error: string }

/**
 * Parses the text of one config value. If it is invalid, returns an error message that names the key, the value (unless
 * it is secret) and the accepted values.
 */
export function parseValue(table: ConfigTable, name: string, raw: string): ParsedValue {
  const key = keyOf(table, name)
  if (key === undefined) return { ok: false, error: unknownKey(table, name) }
  try {
    return { ok: true, value: key.parse(raw) }
  } catch (error) {
    if (!(error instanceof InvalidValueError)) throw error
    return { ok: false, error: `${name}${key.sensitive ? '' : `=${raw}`}: ${error.message}` }
  }
}

/** Returns the settings whose keys the table has, and whose values they accept. */
export const usableOf = (table: ConfigTable, settings: Iterable<[string, string]>): [string, string][] =>
  [...settings].filter(([name, raw]) => Object.hasOwn(table, name) && parseValue(table, name, raw).ok)

export interface ParsedConfig<Table extends ConfigTable> {
  /** The value of every key in the table: the configured value if it is valid, otherwise the default. */
  values: ConfigOf<Table>
  /** The error messages, one for each invalid value and one for each required key that is missing. */
  errors: string[]
  /** The config keys in the input that were not recognized. */
  unknown: string[]
}

/** Parses raw values, such as those of a properties file. Collects errors instead of throwing them. */
export function parseConfig<Table extends ConfigTable>(
  table: Table,
  raw: Readonly<Record<string, string>>,
): ParsedConfig<Table> {
  const values: Record<string, unknown> = {}
  const errors: string[] = []
  const unknown: string[] = []
  for (const [name, key] of Object.entries(table)) {
    values[name] = key.default
    if (key.default === undefined && raw[name] === undefined)
      errors.push(`${name} must be set: expected ${key.accepts}`)
  }
  for (const [name, text] of Object.entries(raw)) {
    if (keyOf(table, name) === undefined) {
      unknown.push(name)
      continue
    }
    const parsed = parseValue(table, name, text)
    if (parsed.ok) values[name] = parsed.value
    else errors.push(parsed.error)
  }
  return { values: values as ConfigOf<Table>, errors, unknown }
}

/** Returns the default value of each key. The value is undefined for a key that has no default and must be set. */
export function defaultsOf<Table extends ConfigTable>(table: Table): ConfigOf<Table> {
  return Object.fromEntries(Object.entries(table).map(([name, key]) => [name, key.default])) as ConfigOf<Table>
}

/**
 * Returns the defaults that the configs in `table` inherit from the broker configuration. For example, a topic's
 * retention.ms inherits from log.retention.ms, log.retention.minutes or log.retention.hours. These broker settings are
 * the `synonyms` of retention.ms, and the first synonym that is set wins. If none is set, the built-in default applies.
 */
export function defaultsFromSynonyms<Table extends ConfigTable>(
  table: Table,
  broker: Readonly<Record<string, unknown>>,
): ConfigOf<Table> {
  const values: Record<string, unknown> = {}
  for (const [name, key] of Object.entries(table)) {
    values[name] = key.default
    for (const synonym of key.synonyms) {
      const { key: other, multiply } = synonymOf(synonym)
      const value = broker[other]
      if (value === null || value === undefined) continue
      // `multiply` converts units, such as hours to milliseconds. A negative value means "no limit" and stays as it is.
      values[name] = typeof value === 'number' && value > 0 ? value * multiply : value
      break
    }
  }
  return values as ConfigOf<Table>
}

export function synonymOf(synonym: Synonym): { key: string; multiply: number } {
  return typeof synonym === 'string' ? { key: synonym, multiply: 1 } : synonym
}

/** Returns the message for an unknown key. The message suggests the known key with the most similar name. */
export function unknownKey(table: ConfigTable, name: string): string {
  const near = nearestKey(table, name)
  return `unknown configuration key ${name}${near === undefined ? '' : `: did you mean ${near}?`}`
}

/** Returns the known key whose name is most similar to `name`, or undefined if no name is similar enough. */
export function nearestKey(table: ConfigTable, name: string, mostEdits?: number): string | undefined {
  const known = Object.keys(table).filter((key) => !table[key]!.internal)
  return nearestName(known, name, mostEdits)
}

function keyOf(table: ConfigTable, name: string): ConfigKey | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined
}
