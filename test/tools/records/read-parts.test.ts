import t from 'tap'
import { dataOf, GuessedPart } from '../../../src/tools/records/read-parts.ts'

const guessOf = (json: string) => {
  const parsed: unknown = JSON.parse(json)
  return { parsed, part: new GuessedPart(json, parsed) }
}

t.test('only the first reader gets the value that the guess has parsed', async (t) => {
  const { parsed, part } = guessOf('{"id":1}')
  t.equal(dataOf(part), parsed)
  t.not(dataOf(part), parsed)
  t.strictSame(dataOf(part), { id: 1 })
})

t.test('a part with a long number, which is parsed again, does not keep the first result', async (t) => {
  const { part } = guessOf('{"id":9007199254740993}')
  t.strictSame(dataOf(part), { id: 9007199254740993n })
  t.equal(GuessedPart.takeParsed(part), undefined)
})
