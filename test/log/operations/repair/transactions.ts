import { batches } from '../../../../protocol/records/batch.ts'
import { buildMarker, parseMarker } from '../../../../protocol/records/control.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import type { Log } from '../../../../src/log/log.ts'
import { batchOf, flipBit, LogWorld, NOW_MS } from '../../world.ts'

/**
 * Returns a log with a batch for each word. `a` is a transactional record of the producer a, `a+` its commit, `a-` its
 * abort, and `x` a plain record. A word that ends in `!` is damaged, and `|` begins a segment.
 */
export async function damagedLog(script: string): Promise<LogWorld> {
  const w = new LogWorld()
  const damaged: [path: string, position: number][] = []
  for (const word of script.split(' ')) {
    const { path, sizeBytes } = w.log.segments.at(-1)!
    if (word.endsWith('!')) damaged.push([path, sizeBytes + 65])
    if (word === '|') w.log.roll()
    else append(w, word)
  }
  w.log.roll()
  w.log.highWatermark = w.log.logEndOffset
  await w.log.flush()
  w.forgetTail()
  for (const [path, position] of damaged) flipBit(w.disk, path, position)
  await w.log.repair.examineBelow(w.log.logEndOffset)
  return w
}

export function append(w: LogWorld, [name, outcome]: string): void {
  const producer = { producerId: name!.charCodeAt(0), producerEpoch: 0 }
  const marker = { ...producer, isCommit: outcome === '+', coordinatorEpoch: 0, timestamp: NOW_MS }
  const isMarker = outcome === '+' || outcome === '-'
  const record = name === 'x' ? {} : { ...producer, baseSequence: -1, isTransactional: true }
  w.append(isMarker ? buildMarker(marker) : batchOf(100, record), { origin: 'coordinator' })
}

/** Returns the offsets that a read_committed consumer gets, and then `waits` if it does not reach the end. */
export async function committed(log: Log, from = 0): Promise<string> {
  log.highWatermark = log.logEndOffset
  const upTo = log.lastStableOffset()
  const got: (number | string)[] = []
  for (let offset = from; offset < upTo;) {
    const slice = await log.read({ offset, upTo, maxBytes: 10_000, minOneBatch: true, isolated: true })
    const aborts = new Set(slice.abortedTransactions)
    const aborting = new Set<number>()
    for (const batch of batches(Buffer.concat(slice.records))) {
      for (const abort of aborts)
        if (abort.firstOffset <= batch.lastOffset && aborts.delete(abort)) aborting.add(abort.producerId)
      const [record] = readRecords(batch)
      if (batch.isControl && !parseMarker(record!)!.isCommit) aborting.delete(batch.producerId)
      if (record && !batch.isControl && !aborting.has(batch.producerId)) got.push(record.offset)
      offset = batch.nextOffset
    }
  }
  return [...got, ...(upTo < log.logEndOffset ? ['waits'] : [])].join(' ')
}

/** Returns the log of a new replica that has copied this one. */
export function replicaOf(log: Log): Log {
  const copy = new LogWorld().log
  for (const bytes of log.batches()) copy.appendAsFollower(Buffer.from(bytes), { leaderEpoch: 0 })
  copy.write()
  return copy
}
