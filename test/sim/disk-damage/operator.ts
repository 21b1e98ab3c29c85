import { DiskError } from '../../../src/base/disk.ts'
import type { SimNode } from '../sim-node.ts'
import type { World } from '../world.ts'

/** Does what docs/recovery.md says, from what the nodes report. It knows nothing of the injected damage. */
export class Operator {
  readonly #world: World
  readonly #exits = new Map<SimNode, Error>()

  constructor(world: World) {
    this.#world = world
    world.explainsExit = (node, error) => {
      this.#exits.set(node, error)
      return !/^(AssertionFailure|TypeError|RangeError)$/.test(error.name)
    }
  }

  /** The last words of the nodes that are down. */
  complaints(): string[] {
    return [...this.#exits].map(([{ host }, { message }]) => `${host} said: ${message}`)
  }

  attend(): void {
    for (const node of this.#world.nodes) {
      if (node.state === 'up') this.#exits.delete(node)
      if (node.state !== 'down') continue
      const error = this.#exits.get(node)
      if (error instanceof DiskError || error?.message.includes('EIO'))
        for (const path of node.disk.paths()) node.disk.failReads(path, undefined)
      node.boot()
    }
  }
}
