import t from 'tap'
import { BatchField } from '../../../protocol/records/batch.ts'
import { defaultsOf } from '../../../src/base/config.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { LogManager } from '../../../src/log/dirs/log-manager.ts'
import { logConfig } from '../../../src/log/log-config.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { batch, configWith, NOW_MS, TOPIC_ID } from '../world.ts'

const OTHER_ID = 'UUUUUUUUUUUUUUUUUUUUUQ'
const ID_FILE = '/a/t-0/partition.metadata'

async function start(disk: MemoryDisk, assigned = { topicId: TOPIC_ID, isOnlyReplica: false }) {
  const time = new ManualTime(NOW_MS)
  const system = { clock: time, timers: time, random: new SeededRandom(1), disk }
  const manager = await LogManager.start({ system, dirs: ['/a'], config: defaultsOf(logConfig), logger: silentLogger })
  manager.topicIds.repair(() => assigned)
  return manager
}

/** Returns the disk of a broker that stopped cleanly in epoch 7, with the offsets 2 to 5, of which 2 and 3 are committed. */
async function stopped(...lostFiles: string[]): Promise<MemoryDisk> {
  const disk = new MemoryDisk()
  const manager = await start(disk)
  const log = manager.getOrCreate('t', 0, TOPIC_ID, configWith())
  log.appendAsLeader(batch({ count: 6 }), { leaderEpoch: 0, origin: 'client', nowMs: NOW_MS })
  log.highWatermark = 4
  log.advanceLogStart(2)
  await manager.shutdown(7n)
  for (const file of lostFiles) disk.remove(file)
  return disk
}

function* damaged(bytes: Buffer): Generator<Buffer> {
  yield* [Buffer.alloc(0), Buffer.alloc(bytes.length), bytes.subarray(0, bytes.length >> 1)]
  // The lowest bit turns a digit into another digit.
  for (let at = 0; at < bytes.length; at++) yield Buffer.from(bytes.with(at, bytes[at]! ^ 1))
}

for (const name of [
  'log-start-offset-checkpoint',
  'replication-offset-checkpoint',
  'recovery-point-offset-checkpoint',
  'topic-id-checkpoint',
  '.kafka_cleanshutdown',
  't-0/partition.metadata',
]) {
  t.test(`damage to ${name} neither hides, commits nor brings back a record`, async (t) => {
    const intact = await stopped()
    const harmful: string[] = []
    for (const bytes of damaged(intact.readFile(`/a/${name}`))) {
      const disk = intact.copy()
      disk.replaceFile(`/a/${name}`, bytes)
      const { logStartOffset, logEndOffset, highWatermark, topicId } = (await start(disk)).get('t', 0)!
      if (logStartOffset !== 2 || logEndOffset !== 6 || highWatermark > 4 || topicId !== TOPIC_ID)
        harmful.push(`${bytes}`)
    }
    t.strictSame(harmful, [])
  })
}

t.test('a shutdown does not count as clean if a loss of records could go unnoticed', async (t) => {
  const epochWithout = async (...files: string[]) => (await start(await stopped(...files))).lastBrokerEpoch
  t.equal(await epochWithout(ID_FILE), 7n)
  t.equal(await epochWithout(ID_FILE, '/a/topic-id-checkpoint'), undefined)
  t.equal(await epochWithout('/a/recovery-point-offset-checkpoint'), undefined)
})

t.test('the log of a deleted topic does not get the id of a new topic with its name', async (t) => {
  for (const lost of [[], [ID_FILE]]) {
    const manager = await start(await stopped(...lost), { topicId: OTHER_ID, isOnlyReplica: true })
    t.not(manager.get('t', 0)!.topicId, OTHER_ID)
  }
})

t.test('the start offset of a deleted topic does not apply to a new topic with its name', async (t) => {
  const disk = await stopped('/a/t-0/log-start-2')
  t.equal((await start(disk.copy())).get('t', 0)!.logStartOffset, 2)
  disk.replaceFile(ID_FILE, `${disk.readFile(ID_FILE)}`.replace(TOPIC_ID, OTHER_ID))
  t.equal((await start(disk)).get('t', 0)!.logStartOffset, 0)
})

t.test('the only replica keeps its log even if both copies of the topic id are lost', async (t) => {
  const disk = await stopped(ID_FILE, '/a/topic-id-checkpoint')
  await start(disk, { topicId: TOPIC_ID, isOnlyReplica: true })
  t.match(disk.readFile(ID_FILE).toString(), TOPIC_ID)
})

t.test('a topic id is restored from a checkpoint that is damaged elsewhere', async (t) => {
  const disk = await stopped(ID_FILE)
  disk.tamper('/a/topic-id-checkpoint', disk.peek('/a/topic-id-checkpoint').subarray(0, -9))
  t.equal((await start(disk)).get('t', 0)!.topicId, TOPIC_ID)
})

t.test('a bad block in a file without records costs neither the start nor a record', async (t) => {
  const intact = await stopped()
  for (const path of intact.paths().filter((path) => !path.endsWith('.log'))) {
    const disk = intact.copy()
    disk.failReads(path, { start: 0, end: 1 })
    t.match((await start(disk)).get('t', 0), { logEndOffset: 6, topicId: TOPIC_ID }, path)
  }
})

for (const end of ['shutdown', 'crash', 'roll and shutdown']) {
  t.test(`after a ${end}, the recovery point decides between the last batch and the list of epochs`, async (t) => {
    const [segment, list] = [`/a/t-0/${'0'.repeat(20)}.log`, '/a/t-0/leader-epoch-checkpoint']
    const written = async (lastEpoch: number): Promise<MemoryDisk> => {
      const disk = new MemoryDisk()
      const manager = await start(disk)
      const log = manager.getOrCreate('t', 0, TOPIC_ID, configWith())
      for (const leaderEpoch of [2, lastEpoch]) {
        log.assignEpoch(leaderEpoch, log.logEndOffset)
        log.appendAsLeader(batch({ count: 3 }), { leaderEpoch, origin: 'client', nowMs: NOW_MS })
        log.write()
      }
      if (end === 'roll and shutdown') log.roll()
      await log.flush()
      await (end === 'crash' ? manager.checkpoints.write('recoveryPoint') : manager.shutdown(7n))
      return disk.copy()
    }
    const epochsAfterRead = async (disk: MemoryDisk): Promise<number[]> => {
      const log = (await start(disk)).get('t', 0)!
      await log.repair.checkEpochsAt(3)
      const bytes = disk.peek(segment)
      return [log.epochs.latest, bytes.readInt32BE(bytes.length / 2 + BatchField.PARTITION_LEADER_EPOCH)]
    }
    // Both logs get the same segment and the same list.
    const [flipped, outdated] = [await written(2), await written(3)]
    flipped.tamper(segment, outdated.peek(segment))
    outdated.tamper(list, flipped.peek(list))
    t.strictSame(await epochsAfterRead(flipped), [2, 2], 'a flipped bit in the batch')
    t.strictSame(await epochsAfterRead(outdated), [3, 3], 'an earlier copy of the list')
  })
}

const STARTS = '/a/log-start-offset-checkpoint'
const EPOCHS = '/a/t-0/leader-epoch-checkpoint'
const MARK = '/a/t-0/log-start-2'
const startOn = async (disk: MemoryDisk) => (await start(disk)).get('t', 0)!.logStartOffset

t.test('deleted records stay deleted while the checkpoint or the mark knows the start', async (t) => {
  for (const lost of [[STARTS], [STARTS, EPOCHS], [STARTS, '/a/.kafka_cleanshutdown'], [MARK], [MARK, EPOCHS]])
    t.equal(await startOn(await stopped(...lost)), 2, lost.join())
  const outdated = await stopped()
  outdated.replaceFile(STARTS, '0\n1\nt 0 1\n')
  t.equal(await startOn(outdated), 2, 'an earlier copy of the checkpoint')

  const ofOthers = await stopped(MARK)
  await (await start(ofOthers)).shutdown(8n)
  ofOthers.remove(STARTS)
  t.equal(await startOn(ofOthers), 2, 'the first start adds the mark')

  const killed = await stopped()
  const log = (await start(killed)).get('t', 0)!
  log.advanceLogStart(3)
  const left = killed.copy()
  left.remove(STARTS)
  t.equal(await startOn(left), 3, 'a kill before the epochs are saved')
})

t.test('neither epochs that have lost their oldest entries nor a foreign mark hide a record', async (t) => {
  for (const lost of [[], [STARTS]]) {
    const disk = await stopped(...lost)
    disk.replaceFile(EPOCHS, '0\n1\n1 4\n')
    t.equal(await startOn(disk), 2)
  }
  const disk = await stopped()
  disk.rename(MARK, '/a/t-0/log-start-4')
  t.same([await startOn(disk), disk.exists('/a/t-0/log-start-4')], [2, false])
})

t.test('a log that begins anew below its former start keeps no mark that would hide its records', async (t) => {
  const disk = await stopped()
  const manager = await start(disk)
  const log = manager.get('t', 0)!
  log.truncateFullyAndStartAt(0)
  log.appendAsLeader(batch({ count: 6 }), { leaderEpoch: 1, origin: 'client', nowMs: NOW_MS })
  await manager.shutdown(8n)
  for (const file of [STARTS, EPOCHS]) disk.remove(file)
  t.equal(await startOn(disk), 0)
})

t.test('a start after retention does not sync the directory of the log', async (t) => {
  const disk = await stopped()
  const manager = await start(disk)
  const log = manager.get('t', 0)!
  log.roll()
  log.highWatermark = 6
  log.advanceLogStart(6)
  log.applyRetention()
  t.equal(log.segments[0]!.baseOffset, 6)
  await manager.shutdown(8n)
  const syncs = t.capture(disk, 'syncDir', disk.syncDir)
  t.equal(await startOn(disk), 6)
  t.notOk(syncs().some(({ args }) => args[0] === '/a/t-0'))
})
