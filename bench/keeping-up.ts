import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { buildBatch } from '../protocol/records/build.ts'
import type { Nodes } from '../test/soak/nodes.ts'
import { withBoth } from './both-brokers.ts'
import { Connection } from './connection.ts'
import { round } from './numbers.ts'
import { createTopic, produceRequest } from './workload.ts'

const MB = 1_000_000
const BYTES_PER_SECOND = 60 * MB
const SECONDS = 40
const KEYS = 1000
const RECORD_BYTES = 100
const IN_FLIGHT = 8
const TOPIC = 'keyed'
const CONFIG = {
  'log.cleanup.policy': 'compact',
  'log.segment.bytes': String(8 * 1024 * 1024),
  'log.cleaner.backoff.ms': '1000',
  'log.segment.delete.delay.ms': '1000',
}

/**
 * Measures how large a compacted log grows while a producer writes to it at a high rate. Odradek is measured first, and
 * then Apache Kafka.
 */
export function keepingUp(): Promise<object> {
  return withBoth({ count: 1, config: CONFIG }, async ([ours, theirs]) => {
    const odradek = await measure(ours!)
    const apacheKafka = await measure(theirs!)
    return { odradek, apacheKafka, ratio: round(odradek.secondHalfMB / apacheKafka.secondHalfMB, 2) }
  })
}

/** Returns the mean size of the log in the first and in the second half of the run. */
async function measure(nodes: Nodes) {
  const address = nodes.bootstrap[0]!
  await createTopic(address, TOPIC, 1)
  const value = Buffer.alloc(RECORD_BYTES - 16, 'v')
  const batch = buildBatch({
    records: Array.from({ length: KEYS }, (_, i) => ({ timestamp: Date.now(), key: Buffer.from(`key-${i}`), value })),
  })
  const request = produceRequest(TOPIC, 1, batch)
  const connection = await Connection.open(address)
  let [sent, answered] = [0, 0]
  const startMs = performance.now()
  const send = () => {
    const due = (Math.min((performance.now() - startMs) / 1000, SECONDS) * BYTES_PER_SECOND) / batch.length
    for (; sent < due && sent - answered < IN_FLIGHT; sent++) connection.write(request)
  }
  connection.listen(
    () => {
      answered++
      send()
    },
    () => {},
  )
  const sending = setInterval(send, 5)
  const sizes: number[] = []
  while (sizes.length < SECONDS) {
    await sleep(startMs + 1000 * (sizes.length + 1) - performance.now())
    sizes.push(logBytes(nodes.dir) / MB)
  }
  clearInterval(sending)
  connection.close()
  const mean = (part: number[]) => Math.round(part.reduce((sum, size) => sum + size, 0) / part.length)
  return {
    writtenMB: round((answered * batch.length) / MB, 0),
    firstHalfMB: mean(sizes.slice(0, SECONDS / 2)),
    secondHalfMB: mean(sizes.slice(SECONDS / 2)),
    largestMB: round(Math.max(...sizes), 0),
  }
}

function logBytes(dir: string): number {
  return readdirSync(dir, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.includes(`${TOPIC}-0`) && file.endsWith('.log'))
    .reduce((sum, file) => sum + (statSync(join(dir, file), { throwIfNoEntry: false })?.size ?? 0), 0)
}
