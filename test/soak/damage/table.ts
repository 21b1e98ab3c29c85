// Measures what a failure has cost, in the same way for Odradek and for Apache Kafka.

import { existsSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { readRecords } from '../../../protocol/records/record.ts'
import { offsetOfFile } from '../../../src/log/file-names.ts'
import { scanSegment } from '../../../src/log/segment/scan-segment.ts'
import type { DamagedCluster } from './damaged-cluster.ts'
import { filesOf, partitionDir } from './files.ts'
import { readWithKcat } from './readers.ts'

export const TABLE_HEAD = [
  '| Case | Acknowledged | On no replica | Not read | Seconds without writes | Remarks |',
  '|---|---|---|---|---|---|',
]
const READ_WITHIN_MS = 20_000

export async function tableRow(name: string, cluster: DamagedCluster): Promise<string> {
  const { nodes, acknowledged, overwritten, remarks } = cluster
  const outage = await cluster.probe?.stop()
  let [all, lost, unread] = [overwritten, overwritten, overwritten]
  for (const [topic, values] of acknowledged) {
    const files = nodes.brokers.flatMap((node) => (existsSync(partitionDir(node, topic)) ? filesOf(node, topic) : []))
    const stored = new Set(files.flatMap(intactValues))
    const read = (await readWithKcat(cluster, topic, 0, READ_WITHIN_MS)).values
    all += values.size
    lost += [...values.values()].filter((value) => !stored.has(value)).length
    unread += [...values].filter(([offset, value]) => read.get(offset) !== value).length
  }
  const seconds = outage ? `${outage.hasEnded ? '' : 'over '}${(outage.ms / 1000).toFixed(1)}` : 'not measured'
  const ended = nodes.all.flatMap(({ id, isRunning }) => (isRunning ? [] : `node ${id} is down`))
  return `| ${[name, all, lost, unread, seconds, [...remarks, ...ended].join('; ')].join(' | ')} |`
}

export interface Cost {
  readonly acknowledged: number
  readonly lost: number
  readonly unread: number
  readonly seconds: string
  readonly remarks: readonly string[]
}

/** Reads a case's row back, if this line of the soak's output has it. */
export function costIn(line: string, name: string): Cost | undefined {
  const [, first, all, lost, unread, seconds, remarks] = line.split('|').map((cell) => cell.trim())
  if (first !== name) return undefined
  const counts = { acknowledged: Number(all), lost: Number(lost), unread: Number(unread) }
  return { ...counts, seconds: seconds!, remarks: remarks ? remarks.split('; ') : [] }
}

function intactValues(file: string): string[] {
  const bytes = readFileSync(file)
  const values: string[] = []
  const scan = scanSegment({ sizeBytes: bytes.length, baseOffset: offsetOfFile(basename(file))! }, (batch) => {
    for (const { value } of readRecords(batch)) values.push(String(value))
  })
  for (let step = scan.next(); !step.done;)
    step = scan.next(bytes.subarray(step.value.position, step.value.position + step.value.length))
  return values
}
