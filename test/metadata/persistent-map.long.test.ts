import * as fc from 'fast-check'
import t from 'tap'
import { PersistentMap } from '../../src/metadata/persistent-map.ts'

// These two keys have the same FNV-1a hash, so they collide in the map.
const TWINS = ['costarring', 'liquid'] as const

const keys = fc.oneof(fc.constantFrom(...TWINS, '', 'a', 'b'), fc.string({ maxLength: 3 }))
const steps = fc.array(fc.record({ key: keys, value: fc.option(fc.nat(3), { nil: undefined }) }), {
  maxLength: 300,
  size: 'max',
})

t.test(
  'a PersistentMap behaves like a built-in Map, except that a change returns a new map and leaves earlier maps unchanged',
  async (t) => {
    await fc.assert(
      fc.property(steps, (steps) => {
        const model = new Map<string, number>()
        let map = PersistentMap.empty<number>()
        const history: [PersistentMap<number>, [string, number][]][] = []
        for (const { key, value } of steps) {
          if (value === undefined) {
            model.delete(key)
            map = map.without(key)
          } else {
            model.set(key, value)
            map = map.with(key, value)
          }
          if (map.size !== model.size || map.get(key) !== value || map.has(key) !== (value !== undefined)) return false
          if (history.length < 20) history.push([map, [...model].sort()])
        }
        const same = (map: PersistentMap<number>, entries: [string, number][]) =>
          JSON.stringify([...map].sort()) === JSON.stringify(entries)
        return same(map, [...model].sort()) && history.every(([map, entries]) => same(map, entries))
      }),
      { numRuns: 300 },
    )
    t.pass()
  },
)

t.test('the iteration order depends only on the keys', async (t) => {
  await fc.assert(
    fc.property(fc.uniqueArray(keys, { maxLength: 80, size: 'max' }), fc.array(keys), (wanted, passing) => {
      const straight = PersistentMap.from(wanted.map((key) => [key, 1]))
      let detour = PersistentMap.from([...passing, ...wanted.toReversed()].map((key) => [key, 1]))
      for (const key of passing) if (!wanted.includes(key)) detour = detour.without(key)
      return JSON.stringify([...straight]) === JSON.stringify([...detour])
    }),
    { numRuns: 300 },
  )
  t.pass()
})

t.test('two keys with the same hash are stored as separate entries', async (t) => {
  const both = PersistentMap.from(TWINS.map((key) => [key, key.length]))
  t.equal(both.size, 2)
  for (const key of TWINS) t.equal(both.get(key), key.length)
  t.strictSame([...both.without(TWINS[0]).keys()], [TWINS[1]])
})

t.test('a change without effect returns the same map', async (t) => {
  const map = PersistentMap.from([['a', 1]])
  t.equal(map.with('a', 1), map)
  t.equal(map.without('b'), map)
})

t.test('keys(), values(), entries() and forEach() of a large map visit the same entries', async (t) => {
  const entries = Array.from({ length: 20_000 }, (_, i) => [`topic-${i}`, i] as const)
  const map = PersistentMap.from(entries)
  t.equal(map.size, entries.length)
  t.ok(entries.every(([key, value]) => map.get(key) === value))
  const seen: [string, number][] = []
  map.forEach((value, key) => {
    seen.push([key, value])
  })
  t.strictSame(seen, [...map.entries()])
  t.strictSame(
    [...map.keys()],
    seen.map(([key]) => key),
  )
  t.strictSame(
    [...map.values()],
    seen.map(([, value]) => value),
  )
})

t.test('a comparison of two maps visits exactly the keys whose values differ', async (t) => {
  const keys = [...TWINS, ...Array.from({ length: 80 }, (_, i) => `key-${i}`)]
  const changes = fc.array(fc.tuple(fc.constantFrom(...keys, ...TWINS), fc.option(fc.nat(2))), { size: 'medium' })
  const changed = (map: PersistentMap<number>, steps: [string, number | null][]) =>
    steps.reduce((last, [key, value]) => (value === null ? last.without(key) : last.with(key, value)), map)
  const visitsDifferences = fc.property(changes, changes, (first, second) => {
    const older = changed(PersistentMap.empty(), first)
    const newer = changed(older, second)
    const visited: string[] = []
    newer.compareWith(older, (...difference) => visited.push(difference.join()))
    const differing = keys.filter((key) => older.get(key) !== newer.get(key))
    const expected = differing.map((key) => [key, older.get(key), newer.get(key)].join())
    return visited.sort().join(' ') === expected.sort().join(' ')
  })
  await t.resolves(fc.assert(visitsDifferences))
})
