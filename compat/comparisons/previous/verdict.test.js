import assert from 'node:assert/strict'
import { test } from 'node:test'
import { judge } from './verdict.js'

const outcome = ({ errors = [], lost = [], outageMs = 0, cpuSeconds = { reading: 1 } } = {}) => ({
  harms: { errors, 'lost records': lost },
  cpuSeconds,
  allCpuSeconds: Object.values(cpuSeconds).reduce((sum, seconds) => sum + seconds),
  outageMs,
})

/** Returns the kinds of loss that count, if the two builds have these outcomes in turn. */
async function kindsOf(ours, theirs = []) {
  const play = async (releases) => [outcome(ours.shift()), ...releases.map(() => outcome(theirs.shift()))]
  return (await judge(['release'], play)).losses.map(({ kind }) => kind)
}
const thrice = (one) => [one, one, one]

test('a lost record fails a case at once, also in a repeat, and if the release has lost more', async () => {
  assert.deepEqual(await kindsOf([{ lost: ['a'] }]), ['lost records'])
  assert.deepEqual(await kindsOf([{ errors: ['x'] }, { lost: ['a'] }]), ['lost records'])
  assert.deepEqual(await kindsOf([{ lost: ['a'] }], [{ lost: ['a', 'b'] }]), ['lost records'])
})

test('an error counts only if it shows in each of three runs', async () => {
  assert.deepEqual(await kindsOf([{ errors: ['x'] }, { errors: ['x'] }]), [])
  assert.deepEqual(await kindsOf(thrice({ errors: ['x'] })), ['errors', 'a new kind of error'])
})

test('a new kind of error does not hide behind the errors of a release, and numbers make no new kind', async () => {
  const theirs = () => thrice({ errors: ['port 1 refuses', 'port 2 refuses'] })
  assert.deepEqual(
    await kindsOf(
      ['x', 'y', 'z'].map((text) => ({ errors: [text] })),
      theirs(),
    ),
    ['a new kind of error'],
  )
  assert.deepEqual(await kindsOf(thrice({ errors: ['port 30 refuses'] }), theirs()), [])
})

test('a much longer time without service counts', async () => {
  assert.deepEqual(await kindsOf(thrice({ outageMs: 8000 }), thrice({ outageMs: 1000 })), ['time without service'])
  assert.deepEqual(await kindsOf(thrice({ outageMs: 2500 }), thrice({ outageMs: 1000 })), [])
})

test('much more CPU time counts, alone and beside another loss, but not if it has only moved between phases', async () => {
  const spent = (writing, reading, errors) => thrice({ cpuSeconds: { writing, reading }, errors })
  assert.deepEqual(await kindsOf(spent(2, 2.5), spent(2, 0.2)), ['CPU time'])
  assert.deepEqual(await kindsOf(spent(0.2, 2), spent(2, 0.2)), [])
  assert.deepEqual(await kindsOf(spent(5, 0.2, ['x']), spent(2, 0.2)), ['errors', 'CPU time', 'a new kind of error'])
})

test('without a release, each lasting harm counts', async () => {
  assert.equal((await judge([], async () => [outcome({ errors: ['x'] })])).losses[0].kind, 'errors')
  assert.deepEqual((await judge([], async () => [outcome({ outageMs: 9000 })])).losses, [])
})
