import t from 'tap'
import { DiskError } from '../../../src/base/disk.ts'
import { DamagedMetadataError } from '../../../src/quorum/damage/metadata-damage.ts'
import { MetadataLog } from '../../../src/quorum/metadata-log.ts'
import { topic } from '../cluster.ts'
import { running, SEGMENT, snapshotsOf } from './harness.ts'

t.test('a leader stops at damage in records that its image lacks, since no snapshot can replace them', async (t) => {
  const { cluster, leader } = await running()
  const snapshots = snapshotsOf(leader.disk)
  t.capture(MetadataLog.prototype, 'read', ({ offset }: { offset: number }) =>
    Promise.reject(new DamagedMetadataError({ file: SEGMENT, reason: 'a wrong checksum', start: offset })),
  )
  const refused = t.rejects(leader.quorum.append([topic('d')]))
  await cluster.time.run(100)
  t.type(leader.failure, DamagedMetadataError)
  t.same(snapshotsOf(leader.disk), snapshots)
  await refused
})

t.test('a leader that cannot read its log for a follower stops, and acknowledges nothing', async (t) => {
  const { cluster, leader } = await running()
  const error = new DiskError('EACCES', 'cannot read')
  t.capture(MetadataLog.prototype, 'read', () => Promise.reject(error))
  await Promise.all([t.rejects(leader.quorum.append([topic('d')])), cluster.time.run(100)])
  t.equal(leader.failure, error)
})

t.test('a leader writes no snapshot in place of damaged records if its log is offline', async (t) => {
  const { cluster, leader } = await running()
  const snapshots = snapshotsOf(leader.disk)
  t.capture(MetadataLog.prototype, 'read', async () => {
    Object.defineProperty(leader.quorum.log, 'failure', { value: new DiskError('EIO', 'offline'), configurable: true })
    throw new DamagedMetadataError({ file: SEGMENT, reason: 'a read error', start: 0 })
  })
  await Promise.all([t.rejects(leader.quorum.append([topic('d')])), cluster.time.run(100)])
  t.type(leader.failure, DamagedMetadataError)
  t.same(snapshotsOf(leader.disk), snapshots)
})
