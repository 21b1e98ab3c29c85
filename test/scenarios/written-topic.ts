// Writes to the topic `t` of three nodes, and looks at what they have set aside.
import type { ScenarioCluster } from './cluster.ts'

export const ALL = [1, 2, 3]
export const topicOn = (replicas: number[]) => ({
  t: { replicas: [replicas], configs: { 'internal.segment.bytes': '400' } },
})

export async function write(c: ScenarioCluster, prefix: string, count: number): Promise<void> {
  for (let index = 0; index < count; index++) {
    const { errorCode } = await c.outcome(c.produce(c.partition().leader, [`${prefix}${index}`]))
    if (errorCode !== 0) throw new Error(`error ${errorCode}`)
  }
}

export function killAll(c: ScenarioCluster): void {
  for (const id of ALL) c.node(id).kill('written')
}

export const setAside = (c: ScenarioCluster, id: number) =>
  c
    .components(id)
    .logs.environment.setAside.list()
    .map(({ start, end, reason }) => `${start}-${end} ${reason}`)
