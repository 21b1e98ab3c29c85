import type { BatchView } from '../../../protocol/records/batch.ts'
import { COMPACTED_TOPIC } from '../cleanup.ts'
import { intactBatches, logOfSegment, recordsOf } from '../disk-damage/stored-records.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'

const LOG = `${COMPACTED_TOPIC}-0`

const batchesOn = ({ disk }: SimNode): BatchView[] =>
  disk.paths().flatMap((path) => (logOfSegment(path) === LOG ? [...intactBatches(disk.peek(path))] : []))

/** When a tombstone gets its first delete horizon, no replica may have the value that it deletes, even if it is down. */
export class TombstoneChecker implements Checker {
  readonly #world: World
  readonly #expiring = new Set<string>()
  readonly #compacted = new Set<SimNode>()

  constructor(world: World) {
    this.#world = world
    world.eventReaders.push(({ node, event, fields }) => {
      if (event === 'compaction' && fields.topic === COMPACTED_TOPIC) this.#compacted.add(node)
    })
  }

  check(): void {
    for (const node of this.#compacted) this.#checkAfter(node)
    this.#compacted.clear()
  }

  #checkAfter(node: SimNode): void {
    const { nodes, newestImage } = this.#world
    const tombstones = batchesOn(node)
      .flatMap((batch) => (batch.hasDeleteHorizon ? recordsOf(batch) : []))
      .filter(({ id, value }) => value === undefined && !this.#expiring.has(id))
    if (tombstones.length === 0) return
    this.#world.count('compactions that let tombstones expire')
    for (const { id } of tombstones) this.#expiring.add(id)
    const { replicas } = newestImage!.topics.byName.get(COMPACTED_TOPIC)!.partitions.get(0)!
    for (const other of nodes.filter(({ id }) => replicas.includes(id))) {
      const values = batchesOn(other).flatMap(recordsOf)
      for (const { key, offset } of tombstones)
        must(
          !values.some((one) => one.key === key && one.offset < offset && one.value !== undefined),
          'a tombstone expires before its value is gone',
          () => `${LOG}: ${node.host} lets ${key} at ${offset} expire, whose value ${other.host} still has`,
        )
    }
  }
}
