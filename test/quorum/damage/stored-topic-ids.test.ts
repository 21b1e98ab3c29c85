import t from 'tap'
import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import { record } from '../../../src/metadata/record.ts'
import { storedTopicIds } from '../../../src/quorum/damage/stored-topic-ids.ts'
import { topic } from '../cluster.ts'
import { idOf, LogFiles, registration, removal } from '../log-files.ts'

const unfence = (id: number): MetadataRecord => ({ type: 'UnfenceBrokerRecord', version: 0, value: { id, epoch: 0n } })
const fencing = (fenced: number) =>
  record('BrokerRegistrationChangeRecord', 0, { brokerId: 1, brokerEpoch: 0n, fenced })

t.test('the topic ids of a snapshot count only if the broker was unfenced after the last deletion', async (t) => {
  for (const [what, entries, expected] of [
    ['unfenced last', [1, removal('x'), unfence(1)], true],
    ['deleted last', [1, unfence(1), removal('x')], false],
    ['another broker', [1, removal('x'), unfence(2)], false],
    ['unfenced in an earlier epoch', [1, unfence(1), 2], true],
    ['a gap below the snapshot', [1, unfence(1)], false],
    ['never unfenced', [1, registration('a', 1n), fencing(1)], false],
    ['registered as unfenced', [1, 2, registration('a', 1n, { fenced: false })], true],
    ['unfenced after the snapshot', [1, 2, removal('x'), fencing(-1)], true],
  ] as const) {
    const files = new LogFiles()
    files.segment(0, entries)
    files.snapshot(3, [topic('a')], { epoch: 2 })
    const found = (isFetched: boolean) => storedTopicIds(files.disk, files.dir, { brokerId: 1, isFetched }).get('a')
    t.strictSame([found(false), found(true)], [expected ? idOf('a') : undefined, undefined], what)
  }
})
