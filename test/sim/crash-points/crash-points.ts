import type { DiskFile } from '../../../src/base/disk.ts'
import type { LogManager } from '../../../src/log/dirs/log-manager.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { Violation } from '../violation.ts'
import { CrashWorkload, openLogs } from './crash-workload.ts'
import { checkRecovered, type Expectation } from './partition-model.ts'

const STEPS = 40
/**
 * On average, one crash is simulated per this many disk operations. Simulating more would add little, since crashes at
 * consecutive operations leave nearly the same disk contents.
 */
const TRIED_ONE_IN = 3

export interface CrashPointsOutcome {
  readonly violation: Violation | undefined
  readonly crashPoints: number
}

/**
 * The state at a simulated crash. `disk` is a copy of the disk. `assigned` lists each replica's log directory,
 * according to the cluster metadata.
 */
interface CrashPoint {
  readonly disk: MemoryDisk
  readonly operation: string
  readonly assigned: readonly (string | undefined)[]
}

/** A sync in the background takes effect after the writes of the same turn, so a crash can come between the two. */
class LateSyncDisk extends MemoryDisk {
  override open(...args: Parameters<MemoryDisk['open']>): DiskFile {
    const file = super.open(...args)
    file.syncAsync = () => Promise.resolve().then(() => file.sync())
    return file
  }
}

/**
 * Runs a random workload, and simulates a crash just before randomly chosen disk operations. Each simulation copies the
 * disk, removes the data that a kill or a power failure could lose, and recovers the logs from the copy.
 */
export async function runCrashPoints(seed: number): Promise<CrashPointsOutcome> {
  const random = new SeededRandom(seed)
  const disk = new LateSyncDisk({ hasJournal: true })
  const time = new ManualTime()
  const workload = new CrashWorkload(random, time, await openLogs(disk, time))
  const { partitions } = workload
  let points: CrashPoint[] = []
  disk.hook = ({ kind, path }) => {
    if (random.below(TRIED_ONE_IN) > 0) return undefined
    const assigned = partitions.map((partition) => partition.assigned)
    points.push({ disk: disk.copy(), operation: `${kind} ${path}`, assigned })
    return undefined
  }
  let crashPoints = 0
  for (let step = 0; step < STEPS; step++) {
    const before = partitions.map((partition) => partition.expectation())
    await workload.step()
    const after = partitions.map((partition) => partition.expectation())
    for (const point of points) {
      crashPoints++
      const violation = await recover(point, before, after, time.wallMs(), random)
      if (violation) return { violation, crashPoints }
    }
    points = []
  }
  return { violation: undefined, crashPoints }
}

async function recover(
  { disk, operation, assigned }: CrashPoint,
  before: readonly Expectation[],
  after: readonly Expectation[],
  nowMs: number,
  random: SeededRandom,
): Promise<Violation | undefined> {
  const isKill = random.below(3) === 0
  const name = `${isKill ? 'kill' : 'power failure'} before ${operation}`
  if (isKill) disk.crash('written')
  else losePower(disk, random)
  let logs: LogManager | undefined
  try {
    logs = await openLogs(disk, new ManualTime(nowMs))
    const topics = ['logged', 'keyed']
    logs.found.resolveDuplicates((log, dirId) => (assigned[topics.indexOf(log.topic)] === dirId ? 2 : 1))
    await logs.moves.promoteFutures((log, dirId) => assigned[topics.indexOf(log.topic)] === dirId)
    const check = () => {
      for (const [i, topic] of topics.entries()) checkRecovered(logs!.get(topic, 0), [before[i]!, after[i]!], nowMs)
    }
    check()
    if (random.below(4) > 0) return undefined
    logs = await crashAgain(logs, disk, nowMs, random)
    check()
    return undefined
  } catch (error) {
    const { kind = 'exception', stack, message } = error as Violation
    return new Violation(kind, `${name}: ${kind === 'exception' ? stack : message}`)
  } finally {
    logs?.abandon()
  }
}

/** Often keeps all of a file or of the journal. An even draw would hardly ever leave a whole segment behind a torn one. */
const losePower = (disk: MemoryDisk, random: SeededRandom): void =>
  disk.losePower((limit) => (random.below(2) === 0 ? limit - 1 : random.below(limit)))

/**
 * Simulates a second crash, to test that the repairs made after the first crash are durable. Closes the logs cleanly
 * and reopens them, rolls and flushes them, and then simulates a power failure. Returns the logs as recovered after
 * that failure.
 */
async function crashAgain(
  recovered: LogManager,
  disk: MemoryDisk,
  nowMs: number,
  random: SeededRandom,
): Promise<LogManager> {
  await recovered.shutdown()
  const logs = await openLogs(disk, new ManualTime(nowMs))
  for (const log of logs.all()) {
    if (log.segments.at(-1)!.sizeBytes > 0) log.roll()
    await log.flush()
  }
  await logs.checkpoints.write('recoveryPoint')
  logs.abandon()
  losePower(disk, random)
  return openLogs(disk, new ManualTime(nowMs))
}
