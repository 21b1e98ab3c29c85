import t from 'tap'
import type { TruncationEvidence } from '../../../protocol/observations.ts'
import { EarlyAcks } from '../../../src/api/observer/early-acks.ts'
import { Truncations } from '../../../src/api/observer/truncations.ts'
import type { Partition } from '../../../src/replica/partition.ts'
import { partitionKey } from '../../../src/tools/client/topic-partitions.ts'
import { lostRecords } from '../../../src/tools/findings/checks/lost-records.ts'
import type { Survey } from '../../../src/tools/findings/survey.ts'

const ORDERS = { topic: 'orders', partition: 0 }

/**
 * Simulates a restarted follower whose log ends at offset 10 and is truncated to offset 4. Returns what the broker
 * records about that truncation.
 */
function truncated(highWatermark: number): TruncationEvidence[] {
  const log = { logStartOffset: 0, epochOf: () => 0 }
  const follower = { topic: 'orders', index: 0, key: 'id:0', highWatermark, loadedEnd: 10, log } as unknown as Partition
  const truncations = new Truncations()
  truncations.add(follower, 4, new EarlyAcks(), false, 0)
  return truncations.evidence(0)
}

function findingsOf(byNode: readonly TruncationEvidence[][], acksOneClient?: string) {
  const truncations = byNode.flatMap((all, at) => all.map((one) => ({ ...one, nodeId: at + 1 })))
  const acksOneClients = new Map(acksOneClient === undefined ? [] : [[partitionKey(ORDERS), acksOneClient]])
  return lostRecords({ truncations, acksOneClients, clients: [], nowMs: 0 } as unknown as Survey)
}

t.test(
  'if two replicas truncate the same records below the high watermark, the loss is reported only once',
  async (t) => {
    const [finding, ...others] = findingsOf([truncated(9), truncated(10)])
    t.same(others, [])
    t.match(finding, {
      severity: 'error',
      summary: 'Partition orders-0 lost 6 acknowledged records.',
      advice: /unclean/,
    })
    t.match(finding!.evidence, [/^Broker 2 removed offsets 4 to 9 /])
  },
)

t.test(
  'when a restarted broker truncates uncommitted records, the health checks warn only if the partition has a producer with acks=1',
  async (t) => {
    t.same(findingsOf([truncated(4)]), [])
    t.match(findingsOf([truncated(4)], 'shop'), [
      { severity: 'warning', summary: /may have lost up to 6/, clientId: 'shop' },
    ])
  },
)
