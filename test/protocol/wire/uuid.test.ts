import * as fc from 'fast-check'
import t from 'tap'
import {
  isUuid,
  ONE_UUID,
  uuidFromBytes,
  uuidFromRandom,
  uuidToBytes,
  writeUuid,
  ZERO_UUID,
} from '../../../protocol/wire/uuid.ts'

t.test('UUIDs are converted between text and bytes, and invalid text is refused', (t) => {
  t.equal(uuidFromBytes(Buffer.alloc(16)), ZERO_UUID)
  t.equal(uuidFromBytes(Buffer.from('ff00000000000000000000000000000001', 'hex'), 1), ONE_UUID)
  t.same(uuidToBytes(`${'_'.repeat(21)}w`), Buffer.alloc(16, 0xff))
  for (const text of ['', 'A', `${ZERO_UUID}A`, '!'.repeat(22), `Ł${'A'.repeat(21)}`, 'AAAAAAAAAAAAAAAAAAAAAB']) {
    t.equal(isUuid(text), false, text)
    t.equal(writeUuid(text, Buffer.alloc(16), 0), false, text)
    t.throws(() => uuidToBytes(text), RangeError)
  }
  t.end()
})

t.test('a random UUID is of version 4 and never begins with a dash', (t) => {
  const id = uuidFromRandom(Buffer.alloc(16, 0xfb))
  t.not(id[0], '-')
  const bytes = uuidToBytes(id)
  t.equal(bytes[6]! >>> 4, 4)
  t.equal(bytes[8]! >>> 6, 2)
  t.end()
})

t.test('the text form of any UUID is the base64url encoding of its bytes', async (t) => {
  const property = fc.property(fc.uint8Array({ minLength: 16, maxLength: 16 }), (given) => {
    const bytes = Buffer.from(given)
    const written = Buffer.alloc(17)
    for (let bit = 0; bit < 128; bit++) {
      bytes[bit >> 3]! ^= 1 << (bit & 7)
      const text = bytes.toString('base64url')
      if (uuidFromBytes(bytes) !== text || uuidFromBytes(bytes) !== text) return false
      if (!writeUuid(text, written, 1) || !written.subarray(1).equals(bytes)) return false
    }
    return true
  })
  await t.resolves(fc.assert(property))
})
