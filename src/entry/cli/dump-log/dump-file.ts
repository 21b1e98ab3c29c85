import { basename } from 'node:path'
import { decodeEarlierBatches } from '../../../../protocol/checkpoint/earlier-batches.ts'
import { decodeProducerSnapshot } from '../../../../protocol/checkpoint/producer-snapshot.ts'
import { DecodeError, ProtocolError } from '../../../../protocol/errors.ts'
import type { BatchView } from '../../../../protocol/records/batch.ts'
import type { Disk } from '../../../base/disk.ts'
import { eachBatch, runSync } from '../../../log/files/disk-reader.ts'
import { OffsetIndex } from '../../../log/segment/indexes/offset-index.ts'
import { TimeIndex } from '../../../log/segment/indexes/time-index.ts'
import { TxnIndex } from '../../../log/segment/indexes/txn-index.ts'
import { batchLine, fieldsLine, recordLines } from './dump-records.ts'

export interface DumpOptions {
  readonly disk: Disk
  /** If true, the records of each batch are printed too. */
  readonly records: boolean
  readonly showSecrets?: boolean
  write(text: string | Buffer): void
}

type Dump = (file: string, options: DumpOptions) => void

/**
 * Pairs each file name pattern with the function that prints such files. A segment file's name may have an extra suffix
 * that was added during deletion or compaction.
 */
const KINDS: readonly [name: RegExp, dump: Dump][] = [
  [/^\d{20}\.log(\.(deleted|cleaned|swap))?$/, dumpSegment],
  [/^(\d{20}-\d{10}|bootstrap)\.checkpoint(\.deleted)?$/, dumpBatches],
  [/^\d{20}\.index(\.(deleted|cleaned|swap))?$/, dumpOffsetIndex],
  [/^\d{20}\.timeindex(\.(deleted|cleaned|swap))?$/, dumpTimeIndex],
  [/^\d{20}\.txnindex(\.(deleted|cleaned|swap))?$/, dumpTxnIndex],
  [/^\d{20}\.snapshot(\.deleted)?$/, dumpProducers],
  [/^\d{20}\.batches$/, dumpEarlierBatches],
  [
    /^(leader-epoch-checkpoint|[a-z-]+-offset-checkpoint|partition\.metadata|meta\.properties|quorum-state|\.kafka_cleanshutdown)$/,
    dumpText,
  ],
]

export const isKnownFile = (file: string): boolean => KINDS.some(([name]) => name.test(basename(file)))

/**
 * Prints a file of a log directory. The output is modelled on that of kafka-dump-log, but the fields of some lines,
 * such as those for records, differ.
 */
export function dumpFile(file: string, options: DumpOptions): void {
  const [, dump] = KINDS.find(([name]) => name.test(basename(file)))!
  options.write(`Dumping ${file}\n`)
  dump(file, options)
}

const baseOffsetOf = (file: string): number => Number.parseInt(basename(file), 10)

function dumpSegment(file: string, options: DumpOptions): void {
  options.write(`Log starting offset: ${baseOffsetOf(file)}\n`)
  dumpBatches(file, options)
}

function dumpBatches(path: string, { disk, records, showSecrets, write }: DumpOptions): void {
  const file = disk.open(path, { readOnly: true })
  try {
    const size = file.size()
    const end = runSync(
      file,
      eachBatch(0, size, (batch, position) => {
        write(`${batchLine(batch, position)}\n`)
        if (records && batch.magic === 2) writeRecords(path, batch, write, showSecrets)
        return true
      }),
    )
    if (end < size) write(`Found ${size - end} bytes after the last whole batch\n`)
  } finally {
    file.close()
  }
}

/**
 * Prints the records of a batch. After a damaged record, the rest of this batch is skipped, but later batches are still
 * printed.
 */
function writeRecords(path: string, batch: BatchView, write: DumpOptions['write'], showSecrets = false): void {
  try {
    for (const line of recordLines(path, batch, showSecrets)) write(line)
  } catch (error) {
    if (!(error instanceof ProtocolError || error instanceof DecodeError)) throw error
    write(`| the other records of this batch cannot be read: ${error.message}\n`)
  }
}

function dumpOffsetIndex(file: string, { disk, write }: DumpOptions): void {
  const index = new OffsetIndex(disk, file, baseOffsetOf(file), false)
  if (index.count === 0) write(`${file} is empty.\n`)
  for (let i = 0; i < index.count; i++) write(`${fieldsLine(index.entry(i))}\n`)
}

function dumpTimeIndex(file: string, { disk, write }: DumpOptions): void {
  const index = new TimeIndex(disk, file, baseOffsetOf(file), false)
  if (index.count === 0) write(`${file} is empty.\n`)
  for (let i = 0; i < index.count; i++) write(`${fieldsLine(index.entry(i))}\n`)
}

function dumpTxnIndex(file: string, { disk, write }: DumpOptions): void {
  for (const entry of new TxnIndex(disk, file, false).entries()) write(`${fieldsLine({ version: 0, ...entry })}\n`)
}

function dumpProducers(file: string, { disk, write }: DumpOptions): void {
  for (const entry of decodeProducerSnapshot(disk.readFile(file))) {
    const { producerId, epoch, coordinatorEpoch, currentTxnFirstOffset, timestamp } = entry
    const { lastSequence, lastOffset, offsetDelta } = entry
    const producer = {
      producerId,
      producerEpoch: epoch,
      coordinatorEpoch,
      currentTxnFirstOffset: currentTxnFirstOffset < 0 ? 'None' : currentTxnFirstOffset,
      lastTimestamp: timestamp,
    }
    const batch = lastOffset < 0 ? {} : { lastSequence, lastOffset, offsetDelta, timestamp }
    write(`${fieldsLine({ ...producer, ...batch })}\n`)
  }
}

function dumpEarlierBatches(file: string, { disk, write }: DumpOptions): void {
  for (const [producerId, batches] of decodeEarlierBatches(disk.readFile(file)).byProducer)
    for (const batch of batches) write(`${fieldsLine({ producerId, ...batch })}\n`)
}

function dumpText(file: string, { disk, write }: DumpOptions): void {
  const text = disk.readFile(file).toString()
  write(text === '' || text.endsWith('\n') ? text : `${text}\n`)
}
