import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { API_KEY } from '../../protocol/api/index.ts'
import { Program, ROOT } from '../../test/node/broker-process.ts'
import { apacheKafkaJars } from '../../test/soak/apache-kafka.ts'
import { expect } from '../../test/soak/content.ts'
import { until } from '../../test/soak/waiting.ts'
import { round } from '../numbers.ts'
import type { Stage } from './stage.ts'

export const BACKFILL = 'backfill'
/** With smaller records, the clients on a machine with two cores do not outrun the disks. */
const RECORD_BYTES = 8000
const LINES_AT_ONCE = 8
const CATCH_UP_WITHIN_MS = 600_000

/** With its usual queue of 1 GB, kcat would go on for a minute after its input has ended. */
const kcat = (bootstrap: string, setting: string): string[] =>
  `kcat -P -E -b ${bootstrap} -t ${BACKFILL} -K : -X queue.buffering.max.kbytes=65536 -X ${setting}`.split(' ')

/** Each sends the lines `KEY:VALUE` of its input, and exits with 0 if all were acknowledged. */
const PRODUCERS = {
  librdkafka: (bootstrap: string) => kcat(bootstrap, 'acks=all'),
  'librdkafka with acks=1': (bootstrap: string) => kcat(bootstrap, 'acks=1'),
  Java: (bootstrap: string) => [
    'java',
    '-XX:+UseSerialGC',
    '-cp',
    join(apacheKafkaJars(), '*'),
    join(ROOT, 'bench/disks/Lines.java'),
    bootstrap,
    BACKFILL,
  ],
}
export type Producer = keyof typeof PRODUCERS

/** Produces numbered records as fast as the cluster takes them. */
export async function backfill(
  stage: Stage,
  producer: Producer,
): Promise<{ mbPerSecond: number | null; records: number }> {
  const program = new Program({ command: PRODUCERS[producer](stage.nodes.bootstrap.join()) })
  let records = 0
  let startMs = performance.now()
  const line = () => `${records}:${`${records++}`.padEnd(RECORD_BYTES)}\n`
  function* lines(): Generator<string> {
    while (performance.now() < startMs + 1000 * stage.seconds) {
      // The pipe takes this much before the program has started.
      if (records * RECORD_BYTES < 1e6) startMs = performance.now()
      yield Array.from({ length: LINES_AT_ONCE }, line).join('')
    }
  }
  await pipeline(lines, program.child.stdin!)
  const { code } = await program.exited
  expect(code === 0, () => `${producer} has failed: ${program.stderr.slice(-2000)}`)
  return { mbPerSecond: round((1000 * storedMb(stage)) / (performance.now() - startMs), 1), records }
}

/** Returns the size of the topic on the first node that runs. */
export function storedMb({ nodes }: Stage): number {
  const dir = nodes.all.find(({ isRunning }) => isRunning)!.property('log.dirs')
  const names = readdirSync(dir, { recursive: true, encoding: 'utf8' })
  const segments = names.filter((name) => name.startsWith(BACKFILL) && name.endsWith('.log'))
  return segments.reduce((sum, name) => sum + statSync(join(dir, name)).size, 0) / 1e6
}

/** Moves the topic to these replicas, and resolves when all are in sync. */
export async function reassign({ client }: Stage, count: number, replicas: number[]): Promise<void> {
  const partitions = Array.from({ length: count }, (_, partitionIndex) => ({ partitionIndex, replicas }))
  const request = { timeoutMs: CATCH_UP_WITHIN_MS, topics: [{ name: BACKFILL, partitions }] }
  await client.any((peer) => peer.send(API_KEY.ALTER_PARTITION_REASSIGNMENTS, request))
  await until(
    CATCH_UP_WITHIN_MS,
    'the reassignment did not end',
    () => client.partitions([BACKFILL]),
    (all) => all.every(({ isr }) => isr.length === replicas.length),
  )
}

/** Throws unless the topic has each of the records. */
export async function readBack({ client }: Stage, records: number): Promise<void> {
  const found = new Uint8Array(records)
  for (const { index } of await client.partitions([BACKFILL]))
    for (const { value } of await client.readAll(BACKFILL, index)) found[Number.parseInt(value, 10)] = 1
  expect(!found.includes(0), () => `the acknowledged record ${found.indexOf(0)} of ${records} is missing`)
}
