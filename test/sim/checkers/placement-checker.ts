import path from 'node:path'
import { parseDirName } from '../../../src/log/file-names.ts'
import { DIRECTORY } from '../../../src/metadata/directory-id.ts'
import type { TopicImage } from '../../../src/metadata/image.ts'
import { REUSED } from '../mixed/topics.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'

/**
 * Checks that a node never keeps a partition in two log directories. Also checks that a node never discards a valid
 * replica by renaming its folder with the suffix `-stray`. Valid means that the metadata assigns the replica to that
 * log directory.
 */
export class PlacementChecker implements Checker {
  /** For each node, how many times it had booted when its log directories were last checked. */
  readonly #listed = new Map<SimNode, number>()

  constructor(world: World) {
    // A node calls this callback whenever the node renames a file or directory. The callback must not throw, because
    // the node would catch the exception.
    world.onRename = (node, from, to) => {
      try {
        this.#checkRename(node, from, to)
      } catch (violation) {
        world.fail(violation)
      }
    }
  }

  check(touched: ReadonlySet<SimNode>): void {
    for (const node of touched) {
      if (node.state !== 'up' || node.dirs.length === 1 || this.#listed.get(node) === node.bootCount) continue
      this.#listed.set(node, node.bootCount)
      this.#checkDuplicates(node)
    }
  }

  #checkDuplicates({ host, disk, dirs }: SimNode): void {
    const homes = new Map<string, string>()
    for (const dir of dirs) {
      for (const { name } of disk.exists(dir) ? disk.list(dir) : []) {
        if (parseDirName(name)?.kind !== 'log') continue
        const home = homes.get(name)
        must(home === undefined, 'a partition is in two directories', () => `${host} has ${name} in ${home} and ${dir}`)
        homes.set(name, dir)
      }
    }
  }

  #checkRename(node: SimNode, from: string, to: string): void {
    const name = parseDirName(path.posix.basename(to))
    // It is not a bug if a node renames an empty log to `-stray`. A power loss can erase the topic id of a brand-new
    // log, and the restarted node then cannot tell which topic the log belongs to.
    if (name?.kind !== 'stray' || !holdsRecords(node, from)) return
    const topic = node.components?.loader.image.topics.byName.get(name.topic)
    if (topic === undefined || !mayBelongTo(topic, node, from)) return
    const partition = topic.partitions.get(name.partition)
    const home = partition?.directories[partition.replicas.indexOf(node.id)]
    if (home === undefined) return
    const isAssignedDirectory =
      home === DIRECTORY.UNASSIGNED || home === DIRECTORY.MIGRATING || home === node.idOf(path.posix.dirname(to))
    must(
      !isAssignedDirectory,
      'an assigned replica was renamed to -stray',
      () => `${node.host} renames ${name.topic}-${name.partition} to ${to}`,
    )
  }
}

/** Returns whether the log in the folder `dir` has records. */
function holdsRecords({ disk }: SimNode, dir: string): boolean {
  return disk.list(dir).some(({ name }) => name.endsWith('.log') && disk.stat(`${dir}/${name}`)!.size > 0)
}

/** A log under the name that is used again may be that of a deleted topic. */
function mayBelongTo({ name, id }: TopicImage, { disk }: SimNode, dir: string): boolean {
  const file = `${dir}/partition.metadata`
  return name !== REUSED || (disk.exists(file) && disk.peek(file).includes(id))
}
