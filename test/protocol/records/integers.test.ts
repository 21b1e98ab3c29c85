import * as fc from 'fast-check'
import t from 'tap'
import { readInt64, writeInt64 } from '../../../protocol/records/integers.ts'

t.test('integers are encoded to the same bytes that the methods of Buffer write', async (t) => {
  const property = fc.property(fc.maxSafeInteger(), (value) => {
    const buffer = Buffer.alloc(8)
    writeInt64(buffer, value, 0)
    return buffer.readBigInt64BE() === BigInt(value) && readInt64(buffer, 0) === value
  })
  await t.resolves(fc.assert(property, { numRuns: 1000 }))
})

t.test('reading or writing an integer outside the bounds of the buffer throws RangeError', async (t) => {
  const buffer = Buffer.alloc(8)
  t.throws(() => readInt64(buffer, -1), RangeError)
  t.throws(() => writeInt64(buffer, 0, 1), RangeError)
})
