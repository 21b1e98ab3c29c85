import { createRequire } from 'node:module'
import type { Ajv2020 } from 'ajv/dist/2020.js'
import type { Random } from '../../../src/base/random.ts'
import type { Json } from '../../../src/registry/formats/json.ts'
import { ValueError } from '../../../src/registry/formats/schema.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { jsonSchema } from './helpers.ts'

// Random schemas and values are built from only a few names and numbers, so that a value often lies exactly on a limit
// that a schema sets, such as its `minimum`.

type Keywords = Record<string, unknown>

const NAMES = ['a', 'b', 'ab', 'c']
const SCALARS = [null, true, false, -1, 0, 0.5, 1, 1.5, 2, 3, 4, '', 'a', 'b', 'ab', 'abc']
const TYPES = ['null', 'boolean', 'integer', 'number', 'string', 'array', 'object']
const $schema = 'https://json-schema.org/draft/2020-12/schema'

class Generator {
  readonly #random: Random

  constructor(seed: number) {
    this.#random = new SeededRandom(seed)
  }

  #below = (count: number) => this.#random.below(count)
  #pick = <T>(items: readonly T[]): T => items[this.#below(items.length)]!
  #some = <T>(items: readonly T[]): T[] => [...new Set([0, 1, 2].slice(this.#below(3)).map(() => this.#pick(items)))]
  #list = <T>(item: () => T): T[] => Array.from({ length: 1 + this.#below(3) }, item)
  #byName = <T>(names: readonly string[], item: () => T) =>
    Object.fromEntries(this.#some(names).map((name) => [name, item()]))

  value(depth = 2): Json {
    const kind = depth === 0 ? 0 : this.#below(4)
    if (kind === 0) return this.#pick<Json>([...SCALARS, [], {}])
    return kind === 1 ? this.#list(() => this.value(depth - 1)) : this.#byName(NAMES, () => this.value(depth - 1))
  }

  schema(depth = 2): Keywords {
    return Object.assign({}, ...this.#list(() => this.#keyword(depth)))
  }

  #keyword(depth: number): Keywords {
    const inPlace = () => this.schema(depth - 1)
    const inner = () =>
      this.#pick<() => unknown>([inPlace, inPlace, inPlace, () => false, () => true, () => ({ $ref: '#' })])()
    const named = (names: string, value: () => unknown) => () => ({ [this.#pick(names.split(' '))]: value() })
    const simple = [
      named('type', () => this.#some(TYPES)),
      named('type', () => this.#pick(TYPES)),
      named('enum', () => this.#some(SCALARS)),
      named('const', () => this.value(1)),
      named('minimum maximum exclusiveMinimum exclusiveMaximum', () => this.#pick([0, 0.5, 1, 2])),
      named('multipleOf', () => this.#pick([0.5, 1, 2, 4])),
      named('minLength maxLength minItems maxItems minProperties maxProperties', () => this.#below(3)),
      named('pattern', () => this.#pick(['^a', 'b$'])),
      named('required', () => this.#some(NAMES)),
      named('uniqueItems', () => true),
      named('dependentRequired', () => this.#byName(NAMES, () => this.#some(NAMES))),
    ]
    const nested = [
      named('properties', () => this.#byName(NAMES, inner)),
      () => ({ type: 'object', properties: this.#byName(NAMES, inner), additionalProperties: false }),
      named('patternProperties', () => this.#byName(['^a', 'b$'], inner)),
      named('additionalProperties items unevaluatedProperties unevaluatedItems', inner),
      named('prefixItems', () => this.#list(inner)),
      () => ({ contains: inner(), ...named('minContains maxContains', () => 1 + this.#below(2))() }),
      named('allOf anyOf oneOf oneOf', () => this.#list(inPlace)),
      named('not propertyNames', inPlace),
      named('dependentSchemas', () => this.#byName(NAMES, inPlace)),
      () => ({ if: inPlace(), ...this.#byName(['then', 'else'], inPlace) }),
    ]
    return this.#pick(depth === 0 ? simple : [...simple, ...nested, ...nested])()
  }

  /** Changes one keyword somewhere in a schema. */
  changed(schema: Keywords): Keywords {
    const copy = structuredClone(schema)
    const all: Keywords[] = []
    const collect = (each: unknown) => {
      if (typeof each !== 'object' || each === null || '$ref' in each) return
      all.push(each as Keywords)
      for (const [key, child] of Object.entries(each)) {
        if (/Of$|^prefixItems|^properties|^patternProperties|Schemas$/.test(key)) Object.values(child).forEach(collect)
        else if (/^(if|then|else|not|items|contains|propertyNames)$|^additional|^unevaluated/.test(key)) collect(child)
      }
    }
    collect(copy)
    const target = this.#pick(all)
    const key = this.#pick(Object.keys(target))
    const step = this.#below(4)
    if (step === 0) delete target[key]
    else if (step === 1 && /^(all|any|one)Of$|^prefixItems/.test(key)) (target[key] as unknown[]).push(this.schema(1))
    else if (step === 1 && key === 'properties') Object.assign(target[key]!, { [this.#pick(NAMES)]: this.schema(0) })
    else {
      const others = Array.from({ length: 30 }, () => this.#keyword(1))
      Object.assign(target, (step === 2 && others.find((each) => key in each)) || others[0])
    }
    return copy
  }
}

function acceptor(schema: object): (value: Json) => boolean {
  const parsed = jsonSchema({ $schema, ...schema })
  return (value) => {
    try {
      return parsed.encode(value).length > 0
    } catch (error) {
      if (error instanceof ValueError) return false
      throw error
    }
  }
}

/**
 * Makes random changes to JSON schemas to test the compatibility check. `wrong` in the result lists the changes that
 * the check accepted by mistake: the new schema rejects a value that the old schema allows.
 */
export function checkChanges(seed: number, pairs: number): { compatible: number; values: number; wrong: string[] } {
  const generate = new Generator(seed)
  const result = { compatible: 0, values: 0, wrong: [] as string[] }
  for (let pair = 0; pair < pairs; pair++) {
    const before = generate.schema()
    const after = generate.changed(before)
    if (jsonSchema({ $schema, ...after }).incompatibilities(jsonSchema({ $schema, ...before })).length > 0) continue
    const values = Array.from({ length: 40 }, () => generate.value()).filter(acceptor(before))
    const fits = acceptor(after)
    const refused = values.find((value) => !fits(value))
    result.compatible++
    result.values += values.length
    if (refused !== undefined) result.wrong.push(JSON.stringify({ before, after, refused }))
  }
  return result
}

/**
 * Compares our JSON Schema validator with the Ajv library on random input, and returns the schemas and values on which
 * they disagree. The `unevaluated*` keywords are not tested, because the code that Ajv generates for them sometimes
 * throws.
 */
export function checkValidator(seed: number, schemas: number): string[] {
  const generate = new Generator(seed)
  const Ajv = createRequire(import.meta.url)('ajv/dist/2020') as typeof Ajv2020
  const ajv = new Ajv({ strict: false, validateSchema: false, meta: false, allErrors: true, code: { optimize: false } })
  ajv.opts.unevaluated = false
  return Array.from({ length: schemas }, () => generate.schema()).flatMap((generated) => {
    const schema = JSON.parse(JSON.stringify(generated).replaceAll('"unevaluated', '"ignored'))
    const [ours, theirs] = [acceptor(schema), ajv.compile(schema)]
    const value = Array.from({ length: 40 }, () => generate.value()).find((each) => ours(each) !== theirs(each))
    return value === undefined ? [] : JSON.stringify({ schema, value, valid: ours(value) })
  })
}
