import * as fc from 'fast-check'
import t from 'tap'
import { sentOffsets } from '../../../src/api/journal/sent-offsets.ts'
import { isFileRange } from '../../../src/base/chunks.ts'
import { giveBack } from '../../../src/base/slabs.ts'
import { batchOf, LogWorld } from '../../log/world.ts'

t.test('only whole batches count as sent, in a range of a file and in pieces that are cut anywhere', async (t) => {
  const sizes = fc.array(fc.integer({ min: 200, max: 6000 }), { minLength: 1, maxLength: 20 })
  let ranges = 0
  const property = fc.property(
    sizes,
    fc.nat(),
    fc.nat(30_000),
    fc.integer({ min: 1, max: 500 }),
    async (sizes, at, maxBytes, pieceBytes) => {
      const world = new LogWorld()
      const lengths = sizes.map((bytes) => batchOf(bytes)).map((batch) => world.append(batch) && batch.length)
      world.log.highWatermark = world.log.logEndOffset
      world.forgetTail()
      const options = { offset: at % sizes.length, maxBytes, upTo: sizes.length, minOneBatch: true }
      const bytes = Buffer.concat((await world.log.read(options)).records)
      let next = options.offset
      for (let left = bytes.length; left >= lengths[next]!;) left -= lengths[next++]!
      const pieces = Array.from({ length: Math.ceil(bytes.length / pieceBytes) }, (_, index) =>
        bytes.subarray(index * pieceBytes, (index + 1) * pieceBytes),
      )
      const { records } = await world.log.readToSend(options, () => true)
      if (records.some(isFileRange)) ranges++
      const found = [sentOffsets(pieces), sentOffsets(records)]
      giveBack(records)
      return found.every((one) => one?.next === next && one.end === next)
    },
  )
  await t.resolves(fc.assert(property, { numRuns: 60 }))
  t.ok(ranges > 20, `${ranges} reads were ranges`)
})
