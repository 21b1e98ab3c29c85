import type { NodeMemory } from '../../base/budgets/node-memory.ts'
import { BUDGETS, type Budget, budgetsOf, REPLICA_BYTES } from '../../base/budgets/table.ts'
import { gauge, type Metric } from '../../base/metrics.ts'
import { anonymousBytes } from '../../base/system/memory.ts'

export function memoryMetrics(memory: NodeMemory): Metric[] {
  const { household } = memory
  const names = budgetsOf(household)
  const copiesOf = (name: Budget) => (BUDGETS[name].per === 'node' ? household.nodes : 1)
  const used = new Map(names.map((name) => [name, memory.useOf(name)]))
  const ownBytes = anonymousBytes() ?? process.memoryUsage.rss()
  used.set('program', Math.min(memory.limitOf('program'), ownBytes))
  used.set('replicas', household.replicas * REPLICA_BYTES)
  const counted = names.filter((name) => BUDGETS[name].place !== 'page cache')
  used.set('garbage', Math.max(0, ownBytes - counted.reduce((sum, name) => sum + copiesOf(name) * used.get(name)!, 0)))
  const samples = (bytesOf: (name: Budget) => number) =>
    names.map((budget) => ({ value: Math.round(bytesOf(budget)), labels: { budget } }))
  return [
    gauge('odradek_memory_bytes', 'The memory that the budgets of this process divide.', household.bytes),
    gauge(
      'odradek_memory_budget_used_bytes',
      'What a memory budget holds.',
      samples((name) => used.get(name)!),
    ),
    gauge(
      'odradek_memory_budget_limit_bytes',
      'The limit of a memory budget.',
      samples((name) => memory.limitOf(name)),
    ),
  ]
}
