import t from 'tap'
import { DiskError } from '../../../src/base/disk.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { LogDir, storedIdentity } from '../../../src/log/dirs/log-dir.ts'
import { parseDirName } from '../../../src/log/file-names.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { loadLogs } from '../../replica/world.ts'

const PARTITION = { topic: 't', partition: 0 }

t.test('a checkpoint that is written at once wins over a write in the background, at any await', async (t) => {
  for (let awaits = 1, isWritten = false; !isWritten; awaits++) {
    const dir = new LogDir(new MemoryDisk(), '/data', silentLogger)
    const writing = dir
      .writeCheckpoint('recoveryPoint', () => [{ ...PARTITION, offset: 9 }])
      .then(() => {
        isWritten = true
      })
    for (let i = 0; i < awaits; i++) await undefined
    const wasWritten: boolean = isWritten
    dir.writeCheckpointNow('recoveryPoint', [{ ...PARTITION, offset: 2 }])
    await writing
    isWritten = wasWritten
    t.strictSame(
      [dir.highestStored('recoveryPoint', PARTITION), dir.readCheckpoint('recoveryPoint').get('t-0')],
      [2, 2],
    )
  }
})

t.test('a directory is a partition only if its name has a topic and a number', async (t) => {
  for (const name of ['-0', '0', 't-', 't', 't-x']) t.equal(parseDirName(name), undefined, name)
  t.strictSame(parseDirName('--0'), { topic: '-', partition: 0, kind: 'log' })
})

t.test('a directory that the user may not write to is reported with the command that mends it', async (t) => {
  const disk = new MemoryDisk()
  disk.hook = () => Object.assign(new DiskError('EACCES', 'denied'), { user: { uid: 7, gid: 8 } })
  await t.rejects(loadLogs({ disk }), /uid 7 may not write to it; run chown -R 7:8/)
})

t.test('a lock that cannot be released causes only a warning', async (t) => {
  const disk = new MemoryDisk()
  disk.lock = () => ({
    release() {
      throw new DiskError('EIO', 'broken')
    },
  })
  const logger = { ...silentLogger }
  const warnings = t.capture(logger, 'warn')
  new LogDir(disk, '/data', logger).release()
  t.match(warnings(), [{ args: [/^cannot release the lock/, { dir: '/data', reason: 'broken' }] }])
})

t.test('a directory has an identity only if its meta.properties has both ids', async (t) => {
  const disk = new MemoryDisk()
  t.equal(storedIdentity(disk, '/'), undefined)
  const nodeIds = ['version=x', 'broker.id=1', 'cluster.id=c', 'broker.id=1\ncluster.id=c'].map((text) => {
    disk.replaceFile('/meta.properties', text)
    return storedIdentity(disk, '/')?.nodeId
  })
  t.strictSame(nodeIds, [undefined, undefined, undefined, 1])
})
