import { isList, isObject, type Json, type JsonObject, own, parseJson, shown } from '../json.ts'
import { type Dependency, inReference, SchemaError } from '../schema.ts'
import { declarationBudget } from '../tasks.ts'
import { checkAgainstDraft, type Draft, draftOf } from './drafts.ts'
import { assertionsOf } from './keywords.ts'
import { ANYTHING, NOTHING, type Node } from './node.ts'

/** The base of a schema without an `$id`. URLs are only names here: nothing is fetched. */
const NO_BASE = 'schema:/'
const MAX_URL_LENGTH = 2000

interface Context {
  readonly base: string
  readonly draft: Draft
}

/** A subschema that a URL names. */
interface Resource extends Context {
  readonly json: Json
}

/** Parses a schema and its references into nodes that point to each other. */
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
  /** By URL, by URL with an anchor, and by the name of a reference. */
  readonly #resources = new Map<string, Resource>()
  readonly #references: (Context & { readonly node: Node; readonly url: string })[] = []

  add(text: string, name: string): { json: Json; root: Node } {
    const json = parseJson(text, (problem) => new SchemaError(`the schema ${problem}`))
    if (!isObject(json) && typeof json !== 'boolean')
      throw new SchemaError(`a JSON Schema is an object, true or false, got ${shown(json)}`)
    const outer = { base: absolute(name, NO_BASE), draft: draftOf(json) }
    checkAgainstDraft(json, outer.draft)
    const resource = { ...contextOf(json, outer), json }
    for (const url of [outer.base, name]) this.#resources.set(url.replace(/#$/, ''), resource)
    return { json, root: this.#node(json, outer) }
  }

  #node(json: Json, outer: Context): Node {
    this.#budget.spend()
    if (!isObject(json)) return json === false ? NOTHING : ANYTHING
    const context = contextOf(json, outer)
    const { base, draft } = context
    if (base !== outer.base) this.#resources.set(base, { ...context, json })
    for (const anchor of anchorsOf(json, draft)) this.#resources.set(`${base}#${anchor}`, { ...context, json })
    const assertions = assertionsOf(json, draft, (each) => this.#node(each, context))
    // Before draft 2019-09, the other keywords beside a `$ref` do not count.
    const node = draft < 2019 && json.$ref !== undefined ? {} : assertions
    this.#nodes.set(json, node)
    for (const keyword of draft < 2019 ? ['$ref'] : ['$ref', '$recursiveRef', '$dynamicRef']) {
      const url = json[keyword]
      if (typeof url === 'string') this.#references.push({ ...context, node, url })
    }
    for (const definition of definitionsOf(json, draft)) this.#node(definition, context)
    return node
  }

  link(): void {
    const targets = new Map<Node, Node>()
    // A target outside of the known keywords adds its references to the list.
    for (const reference of this.#references) {
      const target = this.#target(reference.url, reference.base)
      reference.node.allOf = [...(reference.node.allOf ?? []), target]
      targets.set(reference.node, target)
    }
    for (const { node, url } of this.#references) {
      const chain = new Set<Node>()
      for (let next: Node | undefined = node; next !== undefined; next = targets.get(next))
        if (chain.size === chain.add(next).size) throw new SchemaError(`the $ref ${shown(url)} leads only to itself`)
      for (const each of chain) targets.delete(each)
    }
  }

  #target(url: string, base: string): Node {
    const [name = '', fragment = ''] = url.split('#')
    const resource = this.#resources.get(absolute(name, base)) ?? this.#resources.get(name)
    if (resource === undefined)
      throw new SchemaError(`the $ref ${shown(url)} names another schema; nothing is fetched, so add it as a reference`)
    const isPointer = fragment === '' || fragment.startsWith('/')
    const json = isPointer
      ? pointed(resource.json, fragment)
      : this.#resources.get(`${resource.base}#${fragment}`)?.json
    if (typeof json === 'boolean') return json ? ANYTHING : NOTHING
    if (!isObject(json)) throw new SchemaError(`the $ref ${shown(url)} points to no schema`)
    if (this.#nodes.has(json)) return this.#nodes.get(json)!
    checkAgainstDraft(json, resource.draft)
    return this.#node(json, resource)
  }
}

const idOf = (json: JsonObject, draft: Draft): string => {
  const id = draft === 4 ? json.id : json.$id
  return typeof id === 'string' ? id : ''
}

function contextOf(json: Json, outer: Context): Context {
  const name = isObject(json) ? idOf(json, outer.draft).split('#')[0]! : ''
  return { base: absolute(name, outer.base), draft: outer.draft }
}

const anchorsOf = (json: JsonObject, draft: Draft): Json[] =>
  [idOf(json, draft).split('#')[1], json.$anchor, json.$dynamicAnchor].filter((each) => typeof each === 'string')

/** The meta-schemas before draft 2019-09 do not check `$defs`, so there they are read only when a `$ref` names them. */
const definitionsOf = (json: JsonObject, draft: Draft): Json[] =>
  [json.definitions, draft >= 2019 && json.$defs].flatMap((each) => (isObject(each) ? Object.values(each) : []))

function absolute(name: string, base: string): string {
  if (name === '') return base
  const url = URL.canParse(name, base) ? new URL(name, base).href : name
  if (url.length > MAX_URL_LENGTH)
    throw new SchemaError(`the URL ${shown(name)} has more than ${MAX_URL_LENGTH} characters`)
  return url
}

function pointed(root: Json, pointer: string): Json | undefined {
  let json: Json | undefined = root
  for (const part of pointer.split('/').slice(1)) {
    const key = percentDecoded(part).replaceAll('~1', '/').replaceAll('~0', '~')
    json = isObject(json) || isList(json) ? own(json as JsonObject, key) : undefined
  }
  return json
}

function percentDecoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}
