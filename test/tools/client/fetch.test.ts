import t from 'tap'
import { buildBatch } from '../../../protocol/records/build.ts'
import { intactBatches } from '../../../src/tools/client/fetch.ts'

t.test('fetched batches end before a damaged one, and a batch that is only cut short is no damage', async (t) => {
  const batch = buildBatch({ records: [{ timestamp: 1, key: null, value: Buffer.from('value') }] })
  const after = (...rest: Buffer[]) => {
    const { intact, isDamaged } = intactBatches(Buffer.concat([batch, ...rest]))
    return [intact.length, isDamaged]
  }
  t.same(after(batch, batch.subarray(0, -1)), [2, false])
  t.same(after(Buffer.from(batch).fill('V', batch.length - 6, batch.length - 5), batch), [1, true])
  t.same(after(Buffer.alloc(batch.length), batch), [1, true])
})
