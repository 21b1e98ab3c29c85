import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { AssertionFailure } from '../../../src/base/assert.ts'
import { EMPTY_IMAGE } from '../../../src/metadata/image.ts'
import { PeerReader } from '../../../src/replica/repair/peer-reader.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { storedAt } from '../world.ts'

const PARTITION = { topicId: 't', index: 0, key: 't:0' } as never

function readerOf(connect: () => Promise<unknown>): PeerReader {
  const ports = { links: { connect }, brokerEpoch: () => 1 } as never
  return new PeerReader({ brokerId: 1, ports, timers: new ManualTime(), image: () => EMPTY_IMAGE })
}

t.test('a copy from another replica ends before the first batch that may be damaged', async (t) => {
  const at = (offset: number) => storedAt(offset).bytes
  const cases: [what: string, sent: Buffer[] | null, taken: number[]][] = [
    ['intact', [at(5), at(6), at(8)], [5, 6, 8]],
    ['no records', null, []],
    ['a wrong checksum', [at(5), at(6).fill(9, 30, 31), at(7)], [5]],
    ['a wrong length', [at(5), at(6).fill(0, 8, 12), at(7)], [5]],
    ['an offset below the requested one', [at(4), at(6)], []],
    ['two batches at one offset', [at(5), at(7), at(7), at(8)], [5]],
  ]
  for (const [what, sent, taken] of cases) {
    const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.NONE, records: sent && Buffer.concat(sent) }]
    const link = { fetch: async () => ({ responses: [{ topicId: 't', partitions }] }) }
    const copy = await readerOf(async () => link).read(2, PARTITION, 5)
    t.strictSame(
      copy?.batches.map(({ baseOffset }) => baseOffset),
      taken,
      what,
    )
  }
})

t.test('a broker that cannot be reached is silent, but a failed assertion is not hidden', async (t) => {
  const readWith = (error: Error) => readerOf(() => Promise.reject(error)).read(2, PARTITION, 0)
  t.equal(await readWith(new Error('refused')), undefined)
  await t.rejects(readWith(new AssertionFailure('a bug')), AssertionFailure)
})

t.test('a connection that opens after the shutdown is closed', async (t) => {
  let isOpen = true
  const link = {
    fetch: () => (isOpen ? Promise.resolve({ responses: [] }) : Promise.reject(new Error('closed'))),
    close: () => (isOpen = false),
  }
  const peers: PeerReader = readerOf(async () => {
    peers.close()
    return link
  })
  t.same([await peers.read(2, PARTITION, 0), isOpen], [undefined, false])
})
