import t from 'tap'
import { storeCopies } from '../../../src/replica/repair/store-copies.ts'
import { storedAt } from '../world.ts'

t.test('offsets that tiered storage cannot supply stay missing, and do not become a gap', async (t) => {
  const isMissing = async (uploadedEnd: number, records: Buffer[]) => {
    const tiering = { uploadedEnd: () => uploadedEnd, read: async () => ({ records }) }
    const log = { tiering, logStartOffset: 0, epochs: { epochAt: () => 1 } }
    return (await storeCopies(log as never).read(5, 6)).isMissing === true
  }
  t.notOk(await isMissing(6, [storedAt(5, 1).bytes]))
  t.ok(await isMissing(5, [storedAt(5, 1).bytes]), 'not uploaded')
  t.ok(await isMissing(6, []), 'no records')
  t.ok(await isMissing(6, [storedAt(5, 0).bytes]), 'another leader epoch')
})
