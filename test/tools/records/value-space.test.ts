import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import t from 'tap'
import { type Placed, ValueSpace } from '../../../src/tools/records/value-space.ts'

const MAX_VALUE_BYTES = 50_000
const KEYS = 8

const newPlace = (): Placed => ({ start: 0, length: 0, room: 0, index: -1 })

t.test('values keep their bytes through all changes, and take at most a quarter more room', async (t) => {
  const change = fc.tuple(fc.nat(KEYS - 1), fc.option(fc.nat(MAX_VALUE_BYTES), { freq: 4 }))
  const property = fc.property(fc.array(change, { maxLength: 200, size: 'max' }), (changes) => {
    const space = new ValueSpace(KEYS * MAX_VALUE_BYTES)
    const live = new Map<number, Placed & { value: Buffer }>()
    for (const [at, [key, length]] of changes.entries()) {
      const place = live.get(key) ?? { ...newPlace(), value: Buffer.alloc(0) }
      const usedBefore = space.usedBytes
      if (length === null) {
        space.delete(place)
        live.delete(key)
      } else {
        place.value = Buffer.alloc(length, `${at},`)
        space.set(place, place.value)
        live.set(key, place)
      }
      const liveBytes = [...live.values()].reduce((sum, one) => sum + one.length, 0)
      assert.ok(space.usedBytes <= Math.max(usedBefore, 1.25 * liveBytes + 65_536))
    }
    for (const place of live.values()) assert.ok(space.get(place).equals(place.value))
  })
  await t.resolves(fc.assert(property, { numRuns: 40 }))
})

t.test('values survive the moves of a space that grows to many MiB', async (t) => {
  const space = new ValueSpace(2 ** 28)
  const valueAt = (at: number) => Buffer.alloc(MAX_VALUE_BYTES + at, `${at},`)
  const places = Array.from({ length: 300 }, newPlace)
  for (const [at, place] of places.entries()) space.set(place, valueAt(at))
  t.ok(places.every((place, at) => space.get(place).equals(valueAt(at))))
})

t.test('a small space takes none of the 65,530 mappings that Linux allows a process', async (t) => {
  const value = Buffer.from('v')
  const all = Array.from({ length: 70_000 }, () => ({ space: new ValueSpace(2 ** 28), place: newPlace() }))
  for (const { space, place } of all) space.set(place, value)
  t.ok(all.every(({ space, place }) => space.get(place).equals(value)))
})
