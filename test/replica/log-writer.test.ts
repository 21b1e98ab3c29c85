import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { DiskError } from '../../src/base/disk.ts'
import { batch, holdSyncs, offsets, World } from './world.ts'

/** Returns a broker with an append that waits for its fsync, and a function that lets the fsync fail. */
async function syncing() {
  const w = await World.start({ dirs: ['/a', '/b'] })
  w.createTopic('t', { config: { 'flush.messages': '1' } })
  const endSync = holdSyncs(w.partition('t'))
  const results = w.append([{ records: batch(['a']) }], { acks: -1 })
  await w.time.settle()
  const failSync = async () => {
    await w.time.run(100)
    endSync(new DiskError('EIO', 'fsync: EIO'))
    const { errorCode, baseOffset } = (await results)[0]!
    return { errorCode, baseOffset, onlineDirs: w.logs.dirs.filter(({ isOnline }) => isOnline).length }
  }
  return { w, failSync }
}

t.test('a failed fsync fails the append and the log directory', async (t) => {
  const { failSync } = await syncing()
  t.strictSame(await failSync(), { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, baseOffset: -1, onlineDirs: 1 })
})

t.test('a failed fsync of a deleted replica fails only the append', async (t) => {
  const { w, failSync } = await syncing()
  w.apply(w.deleteRecord('t'))
  t.strictSame(await failSync(), { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, baseOffset: -1, onlineDirs: 2 })
})

t.test('a failed fsync is harmless once the replica has moved to another log directory', async (t) => {
  const { w, failSync } = await syncing()
  const { path: dir } = w.logs.dirs.find(({ path }) => !w.partition('t').log.dir.startsWith(path))!
  w.replicas.alterLogDirs([{ topic: 't', partition: 0, dir }])
  t.strictSame(await failSync(), { errorCode: ErrorCode.NONE, baseOffset: 0, onlineDirs: 2 })
  t.strictSame(offsets((await w.fetchOne()).records), [0])
})
