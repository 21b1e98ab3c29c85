import { startCluster } from '../../../src/entry/library/start-cluster.ts'
import { median } from '../../numbers.ts'
import { QuietCluster } from '../../quiet-cluster.ts'
import { cpuMs, type GrowthCase } from '../case.ts'

export const cases: Record<string, GrowthCase> = {
  writeBesideQuietPartitions: { n: 300, limit: { ratio: 1.5 }, measure: writeMs },
}

const WRITES = 1000
const WARM_UP_ROUNDS = 7
const ROUNDS = 5

/** Returns the CPU time of a write with three replicas, on a cluster that has `partitions` others without traffic. */
async function writeMs(partitions: number): Promise<number> {
  const cluster = await startCluster()
  const client = new QuietCluster([1, 2, 3].map((id) => `127.0.0.1:${cluster.node(id).port}`))
  const write = async (): Promise<void> => {
    for (let i = 0; i < WRITES; i++) await client.write('busy')
  }
  try {
    await client.growTo(partitions)
    const times: number[] = []
    while (times.length < WARM_UP_ROUNDS + ROUNDS) times.push(await cpuMs(write))
    return median(times.slice(WARM_UP_ROUNDS)) / WRITES
  } finally {
    client.disconnect()
    await cluster.stop()
  }
}
