import { atLine, isList, isObject, type Json, type JsonObject, own, parseJson, shown } from '../json.ts'
import { type Dependency, inReference, SchemaError } from '../schema.ts'
import { declarationBudget } from '../tasks.ts'
import { type Draft, draftOf, draftProblem, metaSchemaAt } from './drafts.ts'
import { assertionsOf, checkPatterns } from './keywords.ts'
import { ANYTHING, NOTHING, type Node } from './node.ts'

/** The base URL of a schema without an `$id`. URLs only serve as names here: nothing is fetched. */
const NO_BASE = 'schema:/'
const MAX_URL_LENGTH = 2000
const VOCABULARY = /^https?:\/\/json-schema\.org\/draft\/[\d-]+\/meta\//

interface Context {
  readonly base: string
  readonly draft: Draft
  /**
   * The name of the referenced schema that contains this subschema, or an empty string if the subschema is part of the
   * main schema.
   */
  readonly document: string
}

/** A subschema that has a URL, by which a `$ref` can point to it. */
interface Resource extends Context {
  readonly json: Json
}

/** A `$ref` keyword, together with the subschema in which it appears. */
interface Reference extends Resource {
  readonly node: Node
  readonly url: string
}

/** Parses a schema and the schemas that it references into a graph, which has one `Node` for each subschema. */
export function loadDocuments(text: string, dependencies: readonly Dependency[]): { json: Json; root: Node } {
  const documents = new Documents()
  for (const each of dependencies) inReference(each, () => documents.add(each.text, each.name))
  const main = documents.add(text, '')
  documents.link()
  return main
}

class Documents {
  readonly #budget = declarationBudget()
  readonly #nodes = new Map<JsonObject, Node>()
  /**
   * The subschemas that a `$ref` can point to. Each key is a URL, a URL with an anchor, or the `name` of a schema
   * reference in the registry.
   */
  readonly #resources = new Map<string, Resource>()
  readonly #references: Reference[] = []
  /** Maps each JSON array and object to its line number in the schema text. */
  readonly #lines = new Map<Json, number>()

  add(text: string, name: string): { json: Json; root: Node } {
    return this.#add(
      parseJson(text, (problem) => new SchemaError(`the schema ${problem}`), { lines: this.#lines }),
      name,
    )
  }

  #add(json: Json, name: string): { json: Json; root: Node } {
    if (!isObject(json) && typeof json !== 'boolean')
      throw new SchemaError(`a JSON Schema is an object, true or false, got ${shown(json)}`)
    const outer = { base: absolute(name, NO_BASE), draft: draftOf(json), document: name }
    this.#check(json, outer.draft)
    const resource = { ...contextOf(json, outer), json }
    for (const url of [outer.base, name]) this.#resources.set(url.replace(/#$/, ''), resource)
    return { json, root: this.#node(json, outer) }
  }

  #check(json: Json, draft: Draft): void {
    const problem = draftProblem(json, draft)
    if (problem === undefined) return
    const lines = pathTo(json, problem.pointer).map((step) => this.#lines.get(step!))
    throw new SchemaError(atLine(lines.findLast(Boolean)) + problem.message)
  }

  #node(json: Json, outer: Context): Node {
    this.#budget.spend()
    if (!isObject(json)) return json === false ? NOTHING : ANYTHING
    const context = contextOf(json, outer)
    const { base, draft } = context
    if (base !== outer.base) this.#resources.set(base, { ...context, json })
    for (const anchor of anchorsOf(json, draft)) this.#resources.set(`${base}#${anchor}`, { ...context, json })
    const assertions = assertionsOf(json, draft, (each) => this.#node(each, context))
    checkPatterns(assertions, atLine(this.#lines.get(json)))
    // Before draft 2019-09, a subschema with `$ref` ignores all its other keywords.
    const node = draft < 2019 && json.$ref !== undefined ? {} : assertions
    this.#nodes.set(json, node)
    for (const keyword of draft < 2019 ? ['$ref'] : ['$ref', '$recursiveRef', '$dynamicRef']) {
      // Since draft 2019-09, JSON Schema's meta-schema is split into "vocabulary" files. Inside those files, resolve
      // `$dynamicRef` and `$recursiveRef` to the complete meta-schema, whose relative URL is `../schema`.
      const url = keyword !== '$ref' && json[keyword] && VOCABULARY.test(base) ? '../schema' : json[keyword]
      if (typeof url === 'string') this.#references.push({ ...context, node, url, json })
    }
    for (const definition of definitionsOf(json, draft)) this.#node(definition, context)
    return node
  }

  link(): void {
    const targets = new Map<Node, Node>()
    // The list of references may grow during this loop. A `$ref` can point to JSON that has not been parsed as a
    // subschema yet, and parsing it here can reveal further references.
    for (const reference of this.#references) {
      const target = this.#target(reference)
      reference.node.allOf = [...(reference.node.allOf ?? []), target]
      targets.set(reference.node, target)
    }
    for (const reference of this.#references) {
      const chain = new Set<Node>()
      for (let next: Node | undefined = reference.node; next !== undefined; next = targets.get(next))
        if (chain.size === chain.add(next).size) throw this.#invalid(reference, 'leads only to itself')
      for (const each of chain) targets.delete(each)
    }
  }

  #invalid({ document, json, url }: Reference, problem: string): SchemaError {
    const place = (document && `in the reference ${document}: `) + atLine(this.#lines.get(json))
    return new SchemaError(`${place}the $ref ${shown(url)} ${problem}`)
  }

  #metaSchema(url: string): Resource | undefined {
    const json = metaSchemaAt(url)
    if (json !== undefined) this.#add(json, url)
    return this.#resources.get(url)
  }

  #target(reference: Reference): Node {
    const [name = '', fragment = ''] = reference.url.split('#')
    const url = absolute(name, reference.base)
    const resource = this.#resources.get(url) ?? this.#resources.get(name) ?? this.#metaSchema(url)
    if (resource === undefined)
      throw this.#invalid(reference, 'names another schema; nothing is fetched, so add it as a reference')
    const isPointer = fragment === '' || fragment.startsWith('/')
    const json = isPointer
      ? pathTo(resource.json, fragment).at(-1)
      : this.#resources.get(`${resource.base}#${fragment}`)?.json
    if (typeof json === 'boolean') return json ? ANYTHING : NOTHING
    if (!isObject(json)) throw this.#invalid(reference, 'points to no schema')
    if (this.#nodes.has(json)) return this.#nodes.get(json)!
    this.#check(json, resource.draft)
    return this.#node(json, resource)
  }
}

const idOf = (json: JsonObject, draft: Draft): string => {
  const id = draft === 4 ? json.id : json.$id
  return typeof id === 'string' ? id : ''
}

function contextOf(json: Json, outer: Context): Context {
  const name = isObject(json) ? idOf(json, outer.draft).split('#')[0]! : ''
  return { base: absolute(name, outer.base), draft: outer.draft, document: outer.document }
}

const anchorsOf = (json: JsonObject, draft: Draft): Json[] =>
  [idOf(json, draft).split('#')[1], json.$anchor, json.$dynamicAnchor].filter((each) => typeof each === 'string')

/**
 * Returns the subschemas under `definitions` and `$defs`, so that even unreferenced ones get parsed. `$defs` became a
 * keyword in draft 2019-09. In older drafts it may hold arbitrary data, and is skipped.
 */
const definitionsOf = (json: JsonObject, draft: Draft): Json[] =>
  [json.definitions, draft >= 2019 && json.$defs].flatMap((each) => (isObject(each) ? Object.values(each) : []))

function absolute(name: string, base: string): string {
  if (name === '') return base
  const url = URL.canParse(name, base) ? new URL(name, base).href : name
  if (url.length > MAX_URL_LENGTH)
    throw new SchemaError(`the URL ${shown(name)} has more than ${MAX_URL_LENGTH} characters`)
  return url
}

/** Follows a JSON Pointer, and returns every value along the way, from the root to the target. */
function pathTo(root: Json, pointer: string): (Json | undefined)[] {
  const path: (Json | undefined)[] = [root]
  for (const part of pointer.split('/').slice(1)) {
    const [json, key] = [path.at(-1), percentDecoded(part).replaceAll('~1', '/').replaceAll('~0', '~')]
    path.push(isObject(json) || isList(json) ? own(json as JsonObject, key) : undefined)
  }
  return path
}

function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
