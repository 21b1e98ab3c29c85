import { parseDirName } from '../../../src/log/file-names.ts'
import type { SimNode } from '../sim-node.ts'
import { logOfSegment, recordsIn } from './stored-records.ts'

/** Says, from the bytes alone, where two replicas have different records at an offset from `start` on. */
export function findDifferences(nodes: readonly SimNode[], name: string, start = 0): string[] {
  const first = new Map<number, { host: string; content: string }>()
  return nodes.flatMap(({ host, disk }) => {
    const files = disk.paths().filter((path) => logOfSegment(path) === name)
    for (const { offset, key, value } of files.flatMap((path) => recordsIn(disk.peek(path)))) {
      const content = `${key} ${value}`
      const other = first.get(offset) ?? { host, content }
      if (offset >= start && other.content !== content)
        return `${name} differs on ${other.host} and ${host} at offset ${offset}`
      first.set(offset, other)
    }
    return []
  })
}

/** Lists how the replicas of a partition differ, unless one of them reports a difference or damage. All must be up. */
export function findUnreported(nodes: readonly SimNode[], name: string): string[] {
  const { topic, partition } = parseDirName(name)!
  const logs = nodes.flatMap(({ components }) => components!.logs.get(topic, partition) ?? [])
  if (logs.some(({ damage }) => damage.reported.length > 0 || damage.comparison?.differences.length)) return []
  // The nodes say that they do not compare what compaction has changed.
  const differences = findDifferences(nodes, name, Math.max(0, ...logs.map(({ compactedTo }) => compactedTo ?? 0)))
  const ends = new Set(logs.map(({ logEndOffset }) => logEndOffset))
  return ends.size > 1 ? [...differences, `${name} ends at ${[...ends].join(' and ')}`] : differences
}
