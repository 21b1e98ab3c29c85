import { isList, isObject, type Json, type JsonObject, parseJson, shortened, shown } from '../json.ts'
import { SchemaError } from '../schema.ts'
import { declarationBudget } from '../tasks.ts'
import {
  type AvroType,
  type Field,
  type NamedType,
  nameOf,
  namespaceOf,
  PRIMITIVES,
  type Properties,
  type RecordType,
  simpleName,
} from './types.ts'

const NAME = /^[\p{L}_][\p{L}\p{Nd}_]*$/u
const NAMED_ATTRIBUTES = ['type', 'name', 'namespace', 'doc', 'aliases']
const FIELD_ATTRIBUTES = ['name', 'type', 'doc', 'default', 'order', 'aliases']
const NO_PROPERTIES: Properties = {}
const ORDERS = ['ascending', 'descending', 'ignore']
/** A namespace is a part of each name in it, so its length multiplies. */
const MAX_NAME_LENGTH = 1000

/** Where a declaration stands. `path` is for messages. */
interface Place {
  readonly namespace: string
  readonly path: string
}

const invalid = ({ path }: Place, problem: string) =>
  new SchemaError(path === '' ? problem : `${shortened(path, 300)}: ${problem}`)

/**
 * Parses schemas as "Schema Declaration" in the Avro specification has them. A schema may use the names of those parsed
 * before. Defaults are not checked against their types, since other registries hold schemas with such defaults.
 */
export class AvroParser {
  readonly #types = new Map<string, NamedType>()
  readonly #budget = declarationBudget()
  /** The names of the current text. Two texts may each declare the same type. */
  #declared = new Set<string>()

  parse(text: string): { type: AvroType; declared: ReadonlySet<string> } {
    this.#declared = new Set()
    const json = parseJson(text, (problem) => new SchemaError(`the schema ${problem}`))
    return { type: this.#type(json, { namespace: '', path: '' }), declared: this.#declared }
  }

  #type(json: Json | undefined, place: Place): AvroType {
    if (typeof json === 'string') return this.#byName(json, NO_PROPERTIES, place)
    if (isList(json)) return this.#union(json, place)
    if (!isObject(json)) throw invalid(place, `a type is a name, an object or an array, got ${shown(json)}`)
    const { type } = json
    if (typeof type !== 'string') throw invalid(place, `"type" must be the name of a type, got ${shown(type)}`)
    if (type === 'record' || type === 'error') return this.#record(json, place)
    if (type === 'enum') return this.#enum(json, place)
    if (type === 'fixed') return this.#fixed(json, place)
    if (type !== 'array' && type !== 'map') return this.#byName(type, propertiesOf(json, ['type']), place)
    const attribute = type === 'array' ? 'items' : 'values'
    if (json[attribute] === undefined) throw invalid(place, `the ${type} has no "${attribute}"`)
    this.#budget.spend()
    return {
      kind: type,
      items: this.#type(json[attribute], place),
      properties: propertiesOf(json, ['type', attribute]),
    }
  }

  #byName(name: string, properties: Properties, place: Place): AvroType {
    const kind = PRIMITIVES.find((each) => each === name)
    if (kind !== undefined) return { kind, properties }
    const type = this.#types.get(fullName(name, place.namespace)) ?? this.#types.get(name)
    if (type !== undefined) return type
    throw invalid(place, `the type ${shown(name)} is unknown; declare it before its use, or add a reference`)
  }

  #union(json: readonly Json[], place: Place): AvroType {
    const branches = json.map((branch) => this.#type(branch, place))
    if (branches.some(({ kind }) => kind === 'union')) throw invalid(place, 'a union has a union as a branch')
    const twice = repeated(branches.map(nameOf))
    if (twice !== undefined) throw invalid(place, `a union has two branches of type ${twice}`)
    return { kind: 'union', branches }
  }

  #named(json: JsonObject, attributes: readonly string[], place: Place) {
    this.#budget.spend()
    const { name: given, namespace = null } = json
    if (typeof given !== 'string') throw invalid(place, `the ${json.type} has no "name"`)
    if (namespace !== null && typeof namespace !== 'string') throw invalid(place, '"namespace" must be a string')
    const name = fullName(given, namespace ?? place.namespace)
    if (name.length > MAX_NAME_LENGTH) throw invalid(place, `a full name has more than ${MAX_NAME_LENGTH} characters`)
    checkName(simpleName(name), place)
    if (PRIMITIVES.some((kind) => kind === name)) throw invalid(place, `${name} is the name of a primitive type`)
    if (this.#declared.has(name)) throw invalid(place, `the type ${name} is declared twice`)
    this.#declared.add(name)
    const aliases = this.#aliases(json, place).map((alias) => fullName(alias, namespaceOf(name)))
    return { name, aliases, doc: json.doc, properties: propertiesOf(json, [...NAMED_ATTRIBUTES, ...attributes]) }
  }

  #aliases({ aliases = [] }: JsonObject, place: Place): readonly string[] {
    if (!isStrings(aliases)) throw invalid(place, '"aliases" must be an array of strings')
    this.#budget.spend(aliases.length)
    return aliases
  }

  #declare<T extends NamedType>(type: T): T {
    this.#types.set(type.name, type)
    return type
  }

  #record(json: JsonObject, outer: Place): RecordType {
    const named = this.#named(json, ['fields'], outer)
    const record = this.#declare<RecordType>({
      kind: 'record',
      ...named,
      isError: json.type === 'error',
      fields: new Map(),
    })
    const place = { namespace: namespaceOf(record.name), path: outer.path || simpleName(record.name) }
    if (!isList(json.fields)) throw invalid(place, 'the record has no array "fields"')
    for (const each of json.fields) {
      const field = this.#field(each, place)
      if (record.fields.has(field.name)) throw invalid(place, `two fields have the name ${field.name}`)
      record.fields.set(field.name, field)
    }
    return record
  }

  #field(json: Json, record: Place): Field {
    this.#budget.spend()
    if (!isObject(json) || typeof json.name !== 'string') throw invalid(record, 'a field has no "name"')
    const { name, order = 'ascending' } = json
    checkName(name, record)
    const place = { ...record, path: `${record.path}.${name}` }
    if (json.type === undefined) throw invalid(place, 'the field has no "type"')
    if (typeof order !== 'string' || !ORDERS.includes(order.toLowerCase()))
      throw invalid(place, `"order" must be one of ${ORDERS.join(', ')}`)
    return {
      name,
      type: this.#type(json.type, place),
      aliases: this.#aliases(json, place),
      doc: json.doc,
      default: json.default,
      order: order.toLowerCase() === 'ascending' ? undefined : order.toLowerCase(),
      properties: propertiesOf(json, FIELD_ATTRIBUTES),
    }
  }

  #enum(json: JsonObject, place: Place): AvroType {
    const named = this.#named(json, ['symbols', 'default'], place)
    const { symbols, default: fallback = null } = json
    if (!isStrings(symbols)) throw invalid(place, `the enum ${named.name} has no array of strings "symbols"`)
    this.#budget.spend(symbols.length)
    for (const symbol of symbols) checkName(symbol, place)
    const twice = repeated(symbols)
    if (twice !== undefined) throw invalid(place, `the enum ${named.name} has the symbol ${twice} twice`)
    if (fallback !== null && (typeof fallback !== 'string' || !symbols.includes(fallback)))
      throw invalid(place, `the default ${shown(fallback)} is not a symbol of the enum ${named.name}`)
    const indexes = new Map(symbols.map((symbol, index) => [symbol, index]))
    return this.#declare({ kind: 'enum', ...named, symbols, indexes, default: fallback ?? undefined })
  }

  #fixed(json: JsonObject, place: Place): AvroType {
    const named = this.#named(json, ['size'], place)
    const { size } = json
    if (typeof size !== 'number' || !Number.isInteger(size) || size < 0 || size >= 2 ** 31)
      throw invalid(place, `the "size" of ${named.name} must be a whole number from 0, got ${shown(size)}`)
    return this.#declare({ kind: 'fixed', ...named, size })
  }
}

const isStrings = (json: Json | undefined): json is readonly string[] =>
  isList(json) && json.every((item) => typeof item === 'string')

function fullName(name: string, namespace: string): string {
  if (name.includes('.')) return name.replace(/^\./, '')
  return namespace === '' ? name : `${namespace}.${name}`
}

function checkName(name: string, place: Place): void {
  if (name.length > MAX_NAME_LENGTH) throw invalid(place, `a name has more than ${MAX_NAME_LENGTH} characters`)
  if (!NAME.test(name))
    throw invalid(place, `${shown(name)} is not a name: it must have only letters, digits and _, and no digit first`)
}

function repeated(names: readonly string[]): string | undefined {
  const seen = new Set<string>()
  return names.find((name) => seen.size === seen.add(name).size)
}

function propertiesOf(json: JsonObject, attributes: readonly string[]): Properties {
  const keys = Object.keys(json).filter((key) => !attributes.includes(key))
  return keys.length === 0 ? NO_PROPERTIES : Object.fromEntries(keys.map((key) => [key, json[key]!]))
}
