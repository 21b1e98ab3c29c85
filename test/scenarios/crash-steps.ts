// Steps of the scenarios in which all replicas of a partition crash.
import { ErrorCode } from '../../protocol/errors.ts'
import type { ScenarioCluster } from './cluster.ts'

export const VALUES = ['a', 'b', 'c']
export const BROKERS = [1, 2, 3]

export async function write(c: ScenarioCluster, values: readonly string[], acks = -1): Promise<void> {
  for (const value of values) {
    const { errorCode } = await c.outcome(c.produce(c.partition().leader, [value], { acks }))
    if (errorCode !== ErrorCode.NONE) throw new Error(`cannot write ${value}: error ${errorCode}`)
  }
}

/** Kills brokers in turn, so that the last one is the last leader. */
export async function kill(c: ScenarioCluster, ids = [3, 2, 1]): Promise<void> {
  for (const id of ids) {
    c.node(id).kill('written')
    await c.until(() => c.image.cluster.brokers.get(id)!.fenced, `broker ${id} is fenced`)
  }
}

export async function bootAndRead(c: ScenarioCluster, ids = BROKERS) {
  for (const id of ids) await c.boot(id)
  await c.until(() => c.partition().leader >= 0, 'a leader', 5000)
  await c.allInSync()
  return c.read(c.partition().leader)
}
