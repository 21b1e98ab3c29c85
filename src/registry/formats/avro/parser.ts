import { wholeOf } from '../../../base/json/numbers.ts'
import { atLine, entriesOf, isList, isObject, type Json, type JsonObject, objectOf, shortened, shown } from '../json.ts'
import { MAX_DEPTH } from '../limits.ts'
import { SchemaError } from '../schema.ts'
import { declarationBudget } from '../tasks.ts'
import { type Declaration, MAX_NAME_LENGTH, parseAvroJson, typeNamesIn } from './declarations.ts'
import {
  type AvroType,
  type Field,
  fullName,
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

/** The position of a type within its schema. `path` and `line` are used in error messages. */
interface Place {
  readonly namespace: string
  readonly path: string
  readonly line?: number | undefined
  /** How deeply the type is nested inside other types. */
  readonly depth: number
}

const invalid = ({ path, line }: Place, problem: string) =>
  new SchemaError(atLine(line) + (path === '' ? problem : `${shortened(path, 300)}: ${problem}`))

/**
 * Parses Avro schemas, following the section "Schema Declaration" of the Avro specification. A schema may use types
 * from the schemas that this parser has parsed earlier. As in Apache Avro 1.12 for Java, a schema may also use a type
 * before declaring that type. Default values are not checked against their types, because other registries have
 * accepted schemas with wrong defaults.
 */
export class AvroParser {
  readonly #types = new Map<string, NamedType>()
  readonly #budget = declarationBudget()
  /** Maps each JSON array and object to its line number in the schema text. */
  readonly #lines = new Map<Json, number>()
  /** The types that were parsed early because of a forward reference. The key is the JSON that declares the type. */
  readonly #parsedEarly = new Map<Json, AvroType>()
  /**
   * The type names that the schema being parsed has declared so far. The set starts empty for each schema: one schema
   * must not declare a type twice, but two schemas may declare the same type.
   */
  #declared = new Set<string>()
  /** All named types that the schema being parsed declares, by full name. */
  #declarations = new Map<string, Declaration>()

  /** The named types of all parsed schemas. */
  get types(): ReadonlyMap<string, NamedType> {
    return this.#types
  }

  parse(text: string): { type: AvroType; declared: ReadonlySet<string> } {
    const json = parseAvroJson(text, this.#lines)
    this.#declared = new Set()
    this.#declarations = typeNamesIn(json).declared
    const type = this.#type(json, { namespace: '', path: '', depth: 0 })
    this.#lines.clear()
    return { type, declared: this.#declared }
  }

  #type(json: Json | undefined, outer: Place): AvroType {
    if (typeof json === 'string') return this.#byName(json, NO_PROPERTIES, outer)
    const place = { ...outer, line: this.#lines.get(json!) ?? outer.line, depth: outer.depth + 1 }
    if (place.depth > MAX_DEPTH) throw invalid(place, `the types nest more than ${MAX_DEPTH} levels deep`)
    if (isList(json)) return this.#union(json, place)
    if (!isObject(json)) throw invalid(place, `a type is a name, an object or an array, got ${shown(json)}`)
    if (this.#parsedEarly.has(json)) return this.#parsedEarly.get(json)!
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
    const later = this.#declarations.get(fullName(name, place.namespace)) ?? this.#declarations.get(name)
    if (later === undefined) throw invalid(place, `the type ${shown(name)} is unknown; declare it, or add a reference`)
    const parsed = this.#type(later.json, { ...place, namespace: later.namespace })
    this.#parsedEarly.set(later.json, parsed)
    return parsed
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
    const place = { ...outer, namespace: namespaceOf(record.name), path: outer.path || simpleName(record.name) }
    if (!isList(json.fields)) throw invalid(place, 'the record has no array "fields"')
    for (const each of json.fields) {
      const field = this.#field(each, place)
      if (record.fields.has(field.name)) throw invalid(place, `two fields have the name ${field.name}`)
      record.fields.set(field.name, field)
    }
    return record
  }

  #field(json: Json, outer: Place): Field {
    const record = { ...outer, line: this.#lines.get(json) ?? outer.line }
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
    const size = wholeOf(json.size)
    if (typeof size !== 'number' || size < 0 || size >= 2 ** 31)
      throw invalid(place, `the "size" of ${named.name} must be a whole number from 0, got ${shown(json.size)}`)
    return this.#declare({ kind: 'fixed', ...named, size })
  }
}

const isStrings = (json: Json | undefined): json is readonly string[] =>
  isList(json) && json.every((item) => typeof item === 'string')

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
  const entries = entriesOf(json).filter(([key]) => !attributes.includes(key))
  return entries.length === 0 ? NO_PROPERTIES : objectOf(entries)
}
