import { writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { join } from 'node:path'
import type { SoakNode } from '../nodes.ts'

/** Serves a command `systemctl` in `dir`, which starts and stops the node of the shell's `$MACHINE`. */
export class Systemd {
  /** Such as `restart 2`. */
  readonly calls: string[] = []
  readonly #server: Server
  readonly #starts: Promise<void>[] = []

  constructor(dir: string, nodeOf: (id: number) => SoakNode) {
    const socket = join(dir, 'systemd.sock')
    const script = `[ "$2" = odradek ] && exec curl -fsS --unix-socket "${socket}" "http://systemd/$1/$MACHINE"`
    writeFileSync(join(dir, 'systemctl'), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
    this.#server = createServer(({ url = '' }, response) => {
      const [, verb = '', id] = url.split('/')
      this.calls.push(`${verb} ${id}`)
      void this.#perform(verb, nodeOf(Number(id))).then(() => response.end())
    }).listen(socket)
  }

  /** Like the real one, a start does not wait until the node is ready. */
  async #perform(verb: string, node: SoakNode): Promise<void> {
    const stopped = verb === 'start' ? Promise.resolve() : node.stop()
    const done = stopped.then(() => (verb === 'stop' ? undefined : node.start()))
    done.catch(() => {})
    this.#starts.push(done)
    await stopped.catch(() => {})
  }

  /** Waits until the started nodes are ready. Rejects if a stop or a start has failed. */
  async settled(): Promise<void> {
    await Promise.all(this.#starts.splice(0))
  }

  close(): void {
    this.#server.close()
  }
}
