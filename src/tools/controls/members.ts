import type { RunningNode } from './controls.ts'

/** Returns a node of a cluster. @throws RangeError that names the ids */
export function memberOf(nodes: readonly RunningNode[], id: number | string): RunningNode {
  const node = nodes.find((one) => one.id === Number(id))
  if (node !== undefined) return node
  const brokers = brokersOf(nodes).length
  const controllers = nodes.slice(brokers).map((one) => `, ${one.id}`)
  throw new RangeError(`there is no node ${id}; ids are 1 to ${brokers}${controllers.join('')}`)
}

export const brokersOf = (nodes: readonly RunningNode[]): RunningNode[] =>
  nodes.filter(({ roles }) => roles.includes('broker'))
