import { entriesOf, type Json, type JsonObject, objectOf, printJson, withSortedKeys } from '../json.ts'
import {
  type AvroType,
  type Field,
  fullName,
  isNamed,
  type NamedType,
  namespaceOf,
  PRIMITIVES,
  type Properties,
  simpleName,
} from './types.ts'

/**
 * Prints a schema as JSON. Like other registries, this function orders the attributes as Apache Avro's
 * `Schema.toString` does. Unlike the Parsing Canonical Form, the output keeps defaults, documentation and properties.
 *
 * @param declared the names of the types to print in full. Other named types are declared in referenced schemas.
 * @param referenced the names of all types that the referenced schemas declare
 * @param sorted whether to sort properties and aliases
 */
export function printAvro(
  root: AvroType,
  declared: ReadonlySet<string>,
  referenced: ReadonlySet<string>,
  sorted: boolean,
): string {
  const printed = new Set<string>()
  const properties = (all: Properties) => entriesOf(sorted ? (withSortedKeys(all) as JsonObject) : all)
  const aliases = (names: readonly string[]) => (names.length === 0 ? undefined : sorted ? names.toSorted() : names)

  function type(each: AvroType, namespace: string): Json {
    if (isNamed(each)) return named(each, namespace)
    if (each.kind === 'union') return each.branches.map((branch) => type(branch, namespace))
    if ('items' in each) {
      const attribute = each.kind === 'array' ? 'items' : 'values'
      return present({ type: each.kind, [attribute]: type(each.items, namespace) }, properties(each.properties))
    }
    return Object.keys(each.properties).length === 0
      ? each.kind
      : present({ type: each.kind }, properties(each.properties))
  }

  function named(each: NamedType, outer: string): Json {
    if (printed.has(each.name) || !declared.has(each.name)) return reference(each.name, outer)
    printed.add(each.name)
    const namespace = namespaceOf(each.name)
    return present(
      {
        type: each.kind === 'record' && each.isError ? 'error' : each.kind,
        name: simpleName(each.name),
        namespace: namespace === outer ? undefined : namespace,
        doc: each.doc ?? undefined,
        ...(each.kind === 'record' && { fields: [...each.fields.values()].map((one) => field(one, namespace)) }),
        ...(each.kind === 'enum' && { symbols: each.symbols, default: each.default }),
        ...(each.kind === 'fixed' && { size: each.size }),
      },
      [
        ...properties(each.properties),
        ['aliases', aliases(each.aliases.map((alias) => relative(alias, namespace, '.')))],
      ],
    )
  }

  /**
   * Returns the name by which to refer to a type from within `namespace`, such as `Order` for `shop.Order`. If the
   * short name would be ambiguous, returns the fully qualified name.
   */
  function reference(name: string, namespace: string): string {
    const short = relative(name, namespace)
    if (PRIMITIVES.some((kind) => kind === short)) return name
    const local = fullName(short, namespace)
    return local !== name && (printed.has(local) || referenced.has(local)) ? `.${name}` : short
  }

  function field(each: Field, namespace: string): Json {
    return present(
      {
        name: each.name,
        type: type(each.type, namespace),
        doc: each.doc ?? undefined,
        default: sorted && each.default !== undefined ? withSortedKeys(each.default) : each.default,
        order: each.order,
        aliases: aliases(each.aliases),
      },
      properties(each.properties),
    )
  }

  return printJson(type(root, ''))
}

/**
 * Returns the short form of a full Avro name for use inside `namespace`. For example, inside the namespace `a`, the
 * name `a.Foo` becomes `Foo`, while `b.Foo` stays unchanged.
 */
function relative(name: string, namespace: string, noNamespace = ''): string {
  if (namespaceOf(name) === namespace) return simpleName(name)
  // An Avro parser puts a bare `Foo` in the enclosing namespace. To mark a name as having no namespace, the caller can
  // pass the prefix '.', which gives `.Foo`.
  return name.includes('.') ? name : noNamespace + name
}

/**
 * Returns an object with the entries of `attributes`, followed by the entries of `further`. Entries with an undefined
 * value are omitted.
 */
function present(attributes: Record<string, Json | undefined>, further: [string, Json | undefined][]): JsonObject {
  const entries = [...Object.entries(attributes), ...further]
  return objectOf(entries.filter((entry): entry is [string, Json] => entry[1] !== undefined))
}
