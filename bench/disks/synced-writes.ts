import { join } from 'node:path'
import { ROOT, run } from '../../test/node/broker-process.ts'
import { apacheKafkaJars } from '../../test/soak/apache-kafka.ts'
import { expect } from '../../test/soak/content.ts'
import type { Stage } from './stage.ts'

const SHAPES = [
  { partitions: 1, inFlight: 1 },
  { partitions: 6, inFlight: 200 },
  { partitions: 100, inFlight: 200 },
]

/** Returns the records per second with flush.messages=1 and acks=all, and without that key. Two rounds warm up. */
export async function syncedWrites({ nodes, client, seconds }: Stage): Promise<object> {
  const loads: string[] = []
  for (const [kind, configs] of Object.entries({ synced: { 'flush.messages': '1' }, unsynced: {} })) {
    for (const { partitions, inFlight } of SHAPES) {
      await client.createTopic(`${kind}-${partitions}`, partitions, 3, configs)
      loads.push(`${kind}-${partitions}:${partitions}:${inFlight}`)
    }
  }
  // The unsynced records come last, because the disks are still writing them afterwards.
  const synced = loads.slice(0, SHAPES.length)
  const command = ['java', '-cp', join(apacheKafkaJars(), '*'), join(ROOT, 'bench/disks/InFlight.java')]
  const { code, stdout, stderr } = await run(
    [nodes.bootstrap.join(), `${seconds / 8}`, ...synced, ...synced, ...loads],
    { command },
  )
  expect(code === 0, () => stderr.slice(-2000))
  const rates = stdout.trim().split('\n').slice(-loads.length)
  return Object.fromEntries(loads.map((load, at) => [load.split(':')[0], Number(rates[at])]))
}
