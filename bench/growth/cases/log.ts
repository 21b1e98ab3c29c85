import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { BatchField, BatchView } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { writeInt64 } from '../../../protocol/records/integers.ts'
import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import { defaultsOf } from '../../../src/base/config.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { LogManager } from '../../../src/log/dirs/log-manager.ts'
import { segmentFile } from '../../../src/log/file-names.ts'
import type { Log } from '../../../src/log/log.ts'
import { logConfig } from '../../../src/log/log-config.ts'
import { topicConfig } from '../../../src/log/topic-config.ts'
import { median } from '../../numbers.ts'
import { type GrowthCase, longestStallMs } from '../case.ts'

export const cases: Record<string, GrowthCase> = {
  fetchBeforeSegments: { n: 2000, limit: { ratio: 2 }, measure: (n) => withLog(n, (log) => fetchMs(log, 0)) },
  fetchAfterAborts: { n: 2000, limit: { ratio: 2 }, measure: (n) => withLog(1, (log) => fetchAfterAborts(log, n)) },
  retentionOfSegments: {
    n: 2000,
    limit: { stallMs: 100 },
    measure: (n) => withLog(n, (_, logs) => longestStallMs(() => logs.cleaner.removeOldSegments())),
  },
  rollWithProducers: { n: 100_000, limit: { stallMs: 100 }, measure: (n) => withLog(1, (log) => rollWith(log, n)) },
}

const batchAt = (baseOffset: number, producerId = -1): Buffer =>
  buildBatch({ baseOffset, producerId, records: [{ timestamp: Date.now(), key: null, value: null }] })

/**
 * Runs `work` with an on-disk log that has one record in each segment. The log has retention.bytes=0, so retention may
 * delete all of its segments.
 */
async function withLog(segments: number, work: (log: Log, logs: LogManager) => Promise<number>): Promise<number> {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-bench-'))
  const system = createSystem()
  system.disk.makeDir(join(dir, 't-0'))
  for (let offset = 0; offset < segments; offset++) {
    writeFileSync(segmentFile(join(dir, 't-0'), offset, '.log'), batchAt(offset))
    writeFileSync(segmentFile(join(dir, 't-0'), offset, '.index'), '')
  }
  writeFileSync(join(dir, '.kafka_cleanshutdown'), '')
  const config = { ...defaultsOf(logConfig), 'log.retention.check.interval.ms': 0 }
  const logs = await LogManager.start({ system, dirs: [dir], config, logger: silentLogger })
  try {
    const kept = { 'retention.bytes': 0, 'file.delete.delay.ms': 1000 }
    const log = logs.getOrCreate('t', 0, ZERO_UUID, { ...defaultsOf(topicConfig), ...kept })
    log.highWatermark = log.logEndOffset
    return await work(log, logs)
  } finally {
    logs.abandon()
    rmSync(dir, { recursive: true, force: true })
  }
}

/** Returns the median time of a read_committed read. */
async function fetchMs(log: Log, offset: number): Promise<number> {
  const times: number[] = []
  for (let i = 0; i < 2000; i++) {
    const startMs = performance.now()
    await log.read({ offset, maxBytes: 1000, upTo: log.logEndOffset, minOneBatch: true, isolated: true })
    times.push(performance.now() - startMs)
  }
  return median(times)
}

function fetchAfterAborts(log: Log, aborts: number): Promise<number> {
  for (let offset = 1; offset <= aborts; offset++) {
    const aborted = { producerId: 1, firstOffset: offset, lastOffset: offset, lastStableOffset: offset + 1 }
    log.segments[0]!.txnIndex.append(aborted)
  }
  log.appendAsFollower(batchAt(aborts + 1), { leaderEpoch: 0 })
  log.write()
  return fetchMs(log, aborts + 1)
}

function rollWith(log: Log, producers: number): Promise<number> {
  const batch = BatchView.at(batchAt(0, 0))
  for (let id = 0; id < producers; id++) {
    writeInt64(batch.buffer, id, BatchField.PRODUCER_ID)
    log.producers.update(batch)
  }
  log.appendAsFollower(batchAt(1), { leaderEpoch: 0 })
  return longestStallMs(async () => {
    log.roll()
    while (log.producers.snapshots.latest() !== log.logEndOffset) await sleep(10)
  })
}
