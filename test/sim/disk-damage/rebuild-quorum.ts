import { resolveConfig } from '../../../src/node/config/config.ts'
import { recoverStorage } from '../../../src/node/storage/recover-storage.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { World } from '../world.ts'
import type { ReferenceLog } from './reference-log.ts'
import { DATA_DIR } from './stored-records.ts'

/** What `odradek storage recover` has printed. */
interface Plan {
  readonly node: SimNode
  readonly epoch: number
  readonly lastOffset: number
  /** The first offset that is given up; Infinity if there is none. */
  readonly lostFrom: number
}

/** Acts on the error with which a node or a command has stopped. */
type Mend = (node: SimNode, error: Error) => void

/** Stops all nodes, and recovers the one with the newest metadata. Checks that no committed metadata is given up. */
export function rebuildQuorum(world: World, metadata: ReferenceLog, mend: Mend): SimNode {
  for (const node of world.nodes) node.kill('written')
  const [best, ...others] = world.nodes
    .flatMap((node) => planOf(world, node, mend))
    .sort((a, b) => b.epoch - a.epoch || b.lastOffset - a.lastOffset)
  must(best !== undefined, 'the quorum cannot be rebuilt', () => 'no node has a plan')
  const { node } = best
  // A plan that gives up offsets tells the operator to add other copies.
  const from = Number.isFinite(best.lostFrom) ? others.map((other) => copyLog(other.node, node)) : []
  const { lastOffset, lostFrom } = recover(world, node, from, true)
  for (const copy of from) node.disk.lose(copy)
  const end = Math.min(lastOffset + 1, lostFrom)
  must(
    end >= metadata.end,
    'a recovery gives up committed metadata',
    () => `${node.host} keeps ${end} of ${metadata.end} offsets`,
  )
  return node
}

function planOf(world: World, node: SimNode, mend: Mend, triesLeft = 2): Plan[] {
  try {
    return [recover(world, node, [], false)]
  } catch (error) {
    const { message } = error as Error
    if (message.includes('has no intact metadata')) return []
    if (triesLeft === 0) throw error
    mend(node, error as Error)
    return planOf(world, node, mend, triesLeft - 1)
  }
}

function copyLog(source: SimNode, target: SimNode): string {
  const path = `/copy-of-${source.host}`
  target.disk.mount(path, source.disk.copy().unmount(DATA_DIR))
  return path
}

function recover({ trace }: World, node: SimNode, from: readonly string[], execute: boolean): Plan {
  let text = ''
  const print = (line: string) => {
    text += `${line}\n`
    if (/^(Newest|Lost|Recovered)/.test(line)) trace.note(node.host, line)
  }
  recoverStorage(node.commandSystem(), { config: resolveConfig({ flags: node.flags }).values, from, execute, print })
  const [, epoch, lastOffset] = /Newest metadata: epoch (\d+), offset (\d+)/.exec(text)!
  const lostFrom = /Lost: the metadata at offsets (\d+)/.exec(text)?.[1] ?? Number.POSITIVE_INFINITY
  return { node, epoch: Number(epoch), lastOffset: Number(lastOffset), lostFrom: Number(lostFrom) }
}
