// Generates pairs of Avro schemas: a random schema, and a variant of it with a few random changes.
import { SeededRandom } from '../../../src/testing/seeded-random.ts'

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string']
const KINDS = ['primitive', 'primitive', 'known', 'enum', 'fixed', 'array', 'map', 'union', 'union', 'record', 'record']
const KINDS_BY_DEPTH = [[...KINDS, ...Array(30).fill('record')], KINDS, KINDS]

/** Generates a random schema from `seed`. If `isChanged` is true, returns a slightly altered version of that schema. */
function schemaOf(seed, isChanged) {
  const declared = new Set()
  // Makes a random choice for one position (`place`) in the schema. Each position has its own seed, so that one choice
  // can be changed while the rest of the schema stays the same.
  function pick(place, items) {
    const hash = [...place].reduce((sum, character) => Math.imul(sum, 31) + character.charCodeAt(0), seed)
    const random = new SeededRandom(hash)
    const [first, second] = [random.below(items.length), random.below(items.length)]
    return items[isChanged && random.below(7) === 0 ? second : first]
  }
  const some = (place, names) => names.filter((name) => pick(place + name, [true, true, false]))

  function named(place, type, body) {
    const name = `${pick(`${place}/space`, ['a', 'a', 'a', 'b'])}.${type}${pick(`${place}/name`, [1, 1, 2, 3])}`
    if (declared.has(name)) return name
    declared.add(name)
    const aliases = pick(`${place}/aliases`, [[], [], [`${type}1`], [`a.${type}2`]])
    return { type, name, aliases, ...body() }
  }

  function field(place, name, depth) {
    const [isRenamed, hasDefault] = [
      pick(`${place}/renamed`, [false, false, true]),
      pick(`${place}/default`, [false, true]),
    ]
    return {
      name: isRenamed ? `${name}2` : name,
      type: type(place, depth + 1),
      ...(hasDefault && { default: null }),
      ...(isRenamed && pick(`${place}/alias`, [true, true, false]) && { aliases: [name] }),
    }
  }

  function union(place, depth) {
    const keys = new Set()
    // Generates the random branches of an Avro union. Avro forbids two branches of the same type, so a branch that
    // repeats a type is dropped.
    return some(place, ['0', '1', '2', '3']).flatMap((index) => {
      const before = new Set(declared)
      const branch = type(`${place}|${index}`, depth + 1, true)
      const key = branch.name ?? branch.type ?? branch
      if (keys.size < keys.add(key).size) return [branch]
      // Drop this union branch, since its type is a duplicate. Also forget the named types that the branch declared, so
      // that the rest of the schema cannot refer to them.
      for (const name of declared) if (!before.has(name)) declared.delete(name)
      return []
    })
  }

  function type(place, depth, isBranch = false) {
    const kind = pick(place, KINDS_BY_DEPTH[depth] ?? KINDS.slice(0, 5))
    if (kind === 'known' && declared.size > 0) return pick(`${place}/known`, [...declared])
    if (kind === 'array') return { type: kind, items: type(`${place}[]`, depth + 1) }
    if (kind === 'map') return { type: kind, values: type(`${place}{}`, depth + 1) }
    if (kind === 'fixed') return named(place, kind, () => ({ size: pick(`${place}/size`, [1, 2]) }))
    if (kind === 'record')
      return named(place, kind, () => ({
        fields: some(place, ['f', 'g', 'h']).map((name) => field(`${place}.${name}`, name, depth)),
      }))
    if (kind === 'enum')
      return named(place, kind, () => ({
        symbols: ['A', ...some(place, ['B', 'C'])],
        ...pick(`${place}/fallback`, [{}, { default: 'A' }]),
      }))
    const branches = kind === 'union' && !isBranch ? union(place, depth) : []
    return branches.length > 0 ? branches : pick(`${place}/primitive`, PRIMITIVES)
  }

  return JSON.stringify(type('', 0))
}

/** Yields pairs of a reader schema and a different writer schema, as text. */
export function* avroPairs(seed, count) {
  const random = new SeededRandom(seed)
  for (let found = 0; found < count;) {
    const next = random.below(2 ** 31)
    const [reader, writer] = [schemaOf(next, true), schemaOf(next, false)]
    if (reader === writer) continue
    found++
    yield [reader, writer]
  }
}
