import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Disk } from '../../base/disk.ts'
import { LogDirError } from '../../log/dirs/log-dirs.ts'
import { type ClusterLayout, FIRST_CONTROLLER_ID, flagsOf, isOwnController } from '../config/cluster-layout.ts'

/** Has the flags of a layout with controllers, which a lost directory of a node would otherwise seem to change. */
const LAYOUT_FILE = 'layout'

/** Returns the layout of the cluster in `dir`, which has the directories of the nodes `ids`. */
export function storedLayout(dir: string, ids: readonly number[]): ClusterLayout {
  const [, brokers, controllers] = /^--brokers (\d+) --controllers (\d+)$/m.exec(readLayoutFile(dir)) ?? []
  if (brokers !== undefined) return { brokers: Number(brokers), controllers: Number(controllers) }
  // The ids of --processes go up in steps of 1000, and may reach those of controllers.
  if (ids.some((id) => id >= 1000 && !isOwnController(id))) return { brokers: Math.max(...ids), controllers: 0 }
  return {
    brokers: Math.max(1, ...ids.filter((id) => !isOwnController(id))),
    controllers: Math.max(0, ...ids.filter(isOwnController).map((id) => id - FIRST_CONTROLLER_ID + 1)),
  }
}

/** The directories of the nodes stand in for a file that is missing or unreadable. */
function readLayoutFile(dir: string): string {
  try {
    return readFileSync(join(dir, LAYOUT_FILE), 'utf8')
  } catch {
    return ''
  }
}

export function storeLayout(disk: Disk, dir: string, layout: ClusterLayout): void {
  const text = layout.controllers === 0 ? '' : `${flagsOf(layout)}\n`
  if (readLayoutFile(dir) === text) return
  disk.makeDir(dir)
  if (text === '') disk.remove(join(dir, LAYOUT_FILE))
  else disk.replaceFile(join(dir, LAYOUT_FILE), text, { sync: true })
}

/**
 * Prevents a local cluster from starting on the nodes `ids` of another layout. Nodes that are both broker and controller
 * may be added, or left out as long as a majority remains: the others may have the only copies of records and metadata.
 */
export function refuseOtherLayout(dir: string, ids: readonly number[], wanted: ClusterLayout): void {
  if (ids.length === 0) return
  const stored = storedLayout(dir, ids)
  const remedy = `give ${flagsOf(stored)}, or use another directory.`
  if (stored.controllers + wanted.controllers > 0 && flagsOf(stored) !== flagsOf(wanted))
    throw new LogDirError(`${dir} holds a cluster with another layout than ${flagsOf(wanted)}: ${remedy}`)
  if (2 * wanted.brokers <= stored.brokers)
    throw new LogDirError(
      `${dir} holds a cluster of ${stored.brokers} nodes, which cannot run on ${wanted.brokers}: ${remedy}`,
    )
}
