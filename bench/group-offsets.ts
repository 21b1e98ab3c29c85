import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../protocol/api/index.ts'
import { startBroker } from './child.ts'
import { Connection } from './connection.ts'
import { round } from './numbers.ts'
import { createTopic } from './workload.ts'

const GROUPS = 1000
const PARTITIONS = 100
const COMMITS = 20
const TOPIC = 'bench'
const OFFSET_COMMIT_VERSION = 7
const FIND_COORDINATOR_VERSION = 2
/** Gives the offsets topic small segments, since the newest segment of a partition is never compacted. */
const CONFIG = ['-c', 'offsets.topic.num.partitions=5', '-c', 'offsets.topic.segment.bytes=1048576']
const COMPACTING = ['-c', 'log.cleaner.backoff.ms=100', '-c', 'log.segment.delete.delay.ms=100']
const NOT_COMPACTING = ['-c', 'log.cleaner.enable=false']
/** Compaction counts as finished once the size of the segment files has not changed for this long. */
const STABLE_MS = 3000

/**
 * Fills `__consumer_offsets` with repeated commits for the same groups and partitions. Then measures the broker's log
 * size and start time, before and after that topic is compacted.
 */
export async function groupOffsets(): Promise<object> {
  const dataDir = mkdtempSync(join(tmpdir(), 'odradek-bench-'))
  try {
    const first = await startBroker(dataDir, [...CONFIG, ...NOT_COMPACTING])
    await createTopic(first.address, TOPIC, PARTITIONS)
    await commitAll(first.address)
    await first.stop()
    const before = await measure(dataDir, NOT_COMPACTING)
    const compacting = await startBroker(dataDir, [...CONFIG, ...COMPACTING])
    await untilStable(dataDir)
    await compacting.stop()
    const after = await measure(dataDir, NOT_COMPACTING)
    return { offsets: GROUPS * PARTITIONS, commitsOfEach: COMMITS, before, after }
  } finally {
    rmSync(dataDir, { recursive: true, force: true })
  }
}

async function commitAll(address: string): Promise<void> {
  const connection = await Connection.open(address)
  try {
    await untilFound(connection)
    for (let commit = 1; commit <= COMMITS; commit++) {
      for (let group = 0; group < GROUPS; group++) await commitGroup(connection, `group-${group}`, commit)
    }
  } finally {
    connection.close()
  }
}

/** Repeats FindCoordinator until it succeeds. The first request creates the offsets topic. */
async function untilFound(connection: Connection): Promise<void> {
  const request = { key: 'group-0', keyType: 0 }
  while ((await connection.call(API_KEY.FIND_COORDINATOR, FIND_COORDINATOR_VERSION, request)).errorCode !== 0);
}

async function commitGroup(connection: Connection, groupId: string, committedOffset: number): Promise<void> {
  const partitions = Array.from({ length: PARTITIONS }, (_, partitionIndex) => ({
    partitionIndex,
    committedOffset,
    committedMetadata: null,
  }))
  const { topics } = await connection.call(API_KEY.OFFSET_COMMIT, OFFSET_COMMIT_VERSION, {
    groupId,
    topics: [{ name: TOPIC, partitions }],
  })
  const failed = topics[0]!.partitions.find(({ errorCode }) => errorCode !== 0)
  if (failed !== undefined) throw new Error(`OffsetCommit of ${groupId}: error ${failed.errorCode}`)
}

async function measure(dataDir: string, options: readonly string[]): Promise<object> {
  const megabytes = round(sizeOf(dataDir) / 1e6, 1)
  const broker = await startBroker(dataDir, [...CONFIG, ...options])
  const connection = await Connection.open(broker.address)
  await untilFound(connection)
  const usableMs = performance.now() - broker.spawnedAt
  connection.close()
  await broker.stop()
  return { megabytes, readyMs: round(broker.readyMs, 0), groupsUsableMs: round(usableMs, 0) }
}

async function untilStable(dataDir: string): Promise<void> {
  let size = -1
  for (let sinceMs = 0; sinceMs < STABLE_MS; sinceMs += 100) {
    const now = sizeOf(dataDir)
    if (now !== size) sinceMs = 0
    size = now
    await sleep(100)
  }
}

/** Returns the total size in bytes of the segment files in `dir` and its subdirectories. */
function sizeOf(dir: string): number {
  const entries = readdirSync(dir, { withFileTypes: true })
  return entries.reduce((sum, entry) => {
    const path = join(dir, entry.name)
    if (entry.isDirectory()) return sum + sizeOf(path)
    return entry.name.endsWith('.log') ? sum + (statSync(path, { throwIfNoEntry: false })?.size ?? 0) : sum
  }, 0)
}
