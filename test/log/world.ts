import { BatchView } from '../../protocol/records/batch.ts'
import { type BatchInput, buildBatch, type RecordInput } from '../../protocol/records/build.ts'
import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import { defaultsOf } from '../../src/base/config.ts'
import { DiskError } from '../../src/base/disk.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { Slices } from '../../src/base/scheduling/slices.ts'
import { type AppendInfo, type LeaderAppend, Log, type LogOptions } from '../../src/log/log.ts'
import { createLogEnvironment, type LogEnvironment } from '../../src/log/shared/environment.ts'
import type { SetAsideReason } from '../../src/log/shared/set-aside.ts'
import { type TopicConfig, topicConfig } from '../../src/log/topic-config.ts'
import { ManualTime } from '../../src/testing/manual-time.ts'
import { type DiskOperation, MemoryDisk } from '../../src/testing/memory-disk.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'

export const DIR = '/data/t-0'
export const TOPIC_ID = 'topic0000000000000001A'
/** Start time of the clock in these tests. */
export const NOW_MS = 1767225600000

export function configWith(changes: Record<string, unknown> = {}): TopicConfig {
  return { ...defaultsOf(topicConfig), ...changes } as TopicConfig
}

/**
 * A test fixture that holds one partition log on an in-memory disk. A test can reopen the log after a clean shutdown or
 * after a simulated crash of the broker.
 */
export class LogWorld {
  readonly time = new ManualTime(NOW_MS)
  readonly disk: MemoryDisk
  readonly environment: LogEnvironment
  config: TopicConfig
  log: Log

  constructor(changes: Record<string, unknown> = {}, options: Partial<LogOptions> & { disk?: MemoryDisk } = {}) {
    this.disk = options.disk ?? new MemoryDisk({ wallMs: () => this.time.wallMs() })
    this.config = configWith(changes)
    const system = { clock: this.time, timers: this.time, random: new SeededRandom(1), disk: this.disk }
    this.environment = createLogEnvironment(system, silentLogger)
    this.log = this.open(options)
  }

  /** A scheduler that runs background work without pauses, so that the test does not have to advance the clock. */
  get slices(): Slices {
    return new Slices({ clock: this.time, timers: { after: this.time.after.bind(this.time), soon: queueMicrotask } })
  }

  open(options: Partial<LogOptions> = {}): Log {
    this.log = Log.open({
      environment: this.environment,
      dir: DIR,
      topic: 't',
      partition: 0,
      topicId: ZERO_UUID,
      config: this.config,
      ...options,
    })
    return this.log
  }

  /** Reopens the log as if the broker had been killed with `kill -9`. */
  reopenUnclean(options: Partial<LogOptions> = {}): Log {
    this.log.abandon()
    this.disk.crash('written')
    return this.open(options)
  }

  async reopenClean(options: Partial<LogOptions> = {}): Promise<Log> {
    await this.log.close()
    return this.open({ clean: true, ...options })
  }

  append(records: Buffer, options: Partial<LeaderAppend> = {}): AppendInfo {
    const info = this.log.appendAsLeader(records, {
      leaderEpoch: 0,
      origin: 'client',
      nowMs: this.time.wallMs(),
      ...options,
    })
    this.log.write()
    return info
  }

  /** Returns the files in the partition directory with their sizes. */
  files(): Record<string, number> {
    const files = this.disk.list(DIR).map(({ name }) => [name, this.disk.stat(`${DIR}/${name}`)!.size] as const)
    return Object.fromEntries(files.sort(([a], [b]) => (a < b ? -1 : 1)))
  }

  file(name: string): Buffer {
    return this.disk.readFile(`${DIR}/${name}`)
  }

  /** Evicts the cached batches from memory, so that later reads go to the disk. */
  forgetTail(): void {
    this.environment.tails.evictIdle(Number.POSITIVE_INFINITY)
  }
}

/** Truncates a log between two steps of whatever else runs. Returns whether records were removed. */
export function cutAtOnce(log: Log, to: number, keepAs?: SetAsideReason): boolean {
  const end = log.logEndOffset
  log.truncateAtOnce({ kind: 'cut', to }, { keepAs })
  return log.logEndOffset < end
}

export function flipBit(disk: MemoryDisk, path: string, at: number, bit = 0): void {
  const bytes = Buffer.from(disk.peek(path))
  bytes[at]! ^= 1 << bit
  disk.tamper(path, bytes)
}

export const holesOf = ({ damage }: Log) => damage.ranges.map(({ start, end }) => ({ from: start, to: end }))

export interface BatchSpec extends Omit<Partial<BatchInput>, 'records'> {
  count?: number
  /** Timestamp of the first record; each further one is 1 ms later. */
  timestamp?: number
  valueBytes?: number
  key?: string | null
}

export function batch({
  count = 1,
  timestamp = NOW_MS,
  valueBytes = 10,
  key = 'k',
  ...header
}: BatchSpec = {}): Buffer {
  const records: RecordInput[] = Array.from({ length: count }, (_, i) => ({
    timestamp: timestamp < 0 ? timestamp : timestamp + i,
    key: key === null ? null : Buffer.from(key),
    value: Buffer.alloc(valueBytes, 'v'),
  }))
  return buildBatch({ ...header, records })
}

/** Builds a batch that contains one record. The whole batch is exactly `bytes` long. */
export function batchOf(bytes: number, spec: BatchSpec = {}): Buffer {
  let valueBytes = Math.max(0, bytes - 75)
  for (let tries = 0; tries < 8; tries++) {
    const built = batch({ ...spec, valueBytes })
    if (built.length === bytes) return built
    valueBytes += bytes - built.length
  }
  throw new Error(`no batch has ${bytes} bytes`)
}

/** Returns a flushed and committed log of the offsets 0 to 8. Each segment has three batches of 200 bytes. */
export async function threeSegments(config: Record<string, unknown> = {}): Promise<LogWorld> {
  const w = new LogWorld(config)
  for (let offset = 0; offset < 9; offset++) {
    if (offset === 3 || offset === 6) w.log.roll()
    w.append(batchOf(200, { timestamp: NOW_MS + offset }))
  }
  w.log.highWatermark = 9
  await w.log.flush()
  w.forgetTail()
  return w
}

export const offsetsIn = (log: Log, from?: number): number[] =>
  [...log.batches(from)].map((bytes) => BatchView.at(bytes).baseOffset)

export function failOn(disk: MemoryDisk, kind: DiskOperation['kind'], path: RegExp, code: string): void {
  disk.hook = (call) =>
    call.kind === kind && path.test(call.path) ? new DiskError(code, `${kind}: ${code}`) : undefined
}

/** Makes the volume report that it is full, while writes to the disk still succeed. */
export function leaveOnlyReserve({ environment }: LogWorld): void {
  environment.volumes.of = () => ({ isFull: true, hasRoom: () => false }) as never
}

/** Makes opening or reading the matching files fail with EACCES, which says nothing about their content. */
export function denyReads(disk: MemoryDisk, path: RegExp): void {
  const check = (file: string): string => {
    if (path.test(file)) throw new DiskError('EACCES', 'permission denied')
    return file
  }
  disk.open = (file, options) => MemoryDisk.prototype.open.call(disk, check(file), options)
  disk.readFile = (file) => MemoryDisk.prototype.readFile.call(disk, check(file))
}
