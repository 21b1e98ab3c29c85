import t from 'tap'
import { BatchView } from '../../../protocol/records/batch.ts'
import type { Partition } from '../../../src/replica/partition.ts'
import { PeerCopies } from '../../../src/replica/repair/peer-copies.ts'
import type { PeerReader } from '../../../src/replica/repair/peer-reader.ts'
import { batch, LogWorld } from '../../log/world.ts'

t.test('a compacted log takes no copy from outside the ISR while an in-sync replica does not answer', async (t) => {
  const copy = { batches: [BatchView.at(batch())], resumesAt: -1 }
  const peers = { of: () => [1, 2], read: async (id: number) => (id === 2 ? copy : undefined) } as unknown as PeerReader
  const takesCopy = async (policy: string, isr: number[]) => {
    const { log } = new LogWorld({ 'cleanup.policy': [policy] })
    const partition = { log, isr, replicas: [1, 2, 3] } as unknown as Partition
    return !(await new PeerCopies(partition, peers).read(0, 1)).isMissing
  }
  t.same(
    [await takesCopy('compact', [1]), await takesCopy('compact', [3]), await takesCopy('delete', [1])],
    [false, true, true],
  )
  t.notOk(await takesCopy('compact', []), 'nor during an election')
})
