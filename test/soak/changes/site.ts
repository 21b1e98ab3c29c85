import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { HostPort } from '../../../src/base/network.ts'
import { formatHostPort } from '../../../src/net/listener.ts'
import { PROGRAM, run } from '../../node/broker-process.ts'
import { expect } from '../content.ts'
import type { Namespaces } from '../namespaces.ts'
import { describeNodes, type SoakNode } from '../nodes.ts'
import type { Access } from '../secured.ts'
import { within } from '../waiting.ts'
import { Machine } from './machine.ts'
import { Section } from './page.ts'

export const MACHINES = 6
const COMMAND_MS = 180_000
/** These findings are about the computer that runs the soak. */
const IGNORED = ['disk-slow', 'disk-behind', 'disk-nearly-full', 'dns-failing']
  .map((kind) => `--ignore ${kind}`)
  .join(' ')

/** The machines of a cluster, and what an operator does on them. */
export class Site {
  readonly dir = mkdtempSync(join(tmpdir(), 'odradek-changes-'))
  readonly #machines: readonly Machine[]
  /** Set once the clients have moved to the secured listener. */
  access: Access | undefined
  clusterId = ''

  constructor(namespaces: Namespaces) {
    this.#machines = Array.from({ length: MACHINES }, (_, i) => new Machine(i + 1, this.dir, namespaces))
    const script = `[ "$1" = doctor ] && set -- "$@" --timeout 30s ${IGNORED}
[ -n "$LOGIN" ] && [ "$1" != storage ] && set -- "$@" --command-config "$LOGIN"
exec "${process.execPath}" "${PROGRAM}" "$@"`
    writeFileSync(join(this.dir, 'odradek'), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  }

  machine(id: number): Machine {
    return this.#machines[id - 1]!
  }

  machines(...ids: number[]): Machine[] {
    return ids.map((id) => this.machine(id))
  }

  get running(): Machine[] {
    return this.#machines.filter(({ isRunning }) => isRunning)
  }

  get brokers(): Machine[] {
    return this.running.filter(({ isBroker }) => isBroker)
  }

  get all(): SoakNode[] {
    return this.#machines.map(({ node }) => node)
  }

  node(id: number): { readonly address: HostPort } {
    return { address: this.machine(id).addressOf(this.access ? 'SECURE' : 'PLAINTEXT') }
  }

  get bootstrap(): string[] {
    return this.brokers.filter(({ node }) => node.isReady).map(({ id }) => formatHostPort(this.node(id).address))
  }

  /** Runs a line in the shell of a machine, and returns its output. The line must succeed. */
  async shell(line: string, machine = this.brokers[0]!): Promise<string> {
    const env = {
      PATH: `${this.dir}:${process.env.PATH}`,
      ODRADEK_BOOTSTRAP_SERVER: this.bootstrap.join(),
      LOGIN: this.access?.commandConfig ?? '',
      CLUSTER_ID: this.clusterId,
      ID: String(machine.id),
    }
    const running = run([machine.local(line)], { command: ['sh', '-c'], prefix: machine.prefix, cwd: machine.dir, env })
    const { code, stdout, stderr } = await within(COMMAND_MS, `${line} did not end`, running)
    expect(code === 0, () => `on machine ${machine.id}, ${line} exited with ${code}:\n${stdout}${stderr}`)
    return stdout
  }

  /** Runs a block of the manual on each machine in turn. Like `systemctl`, a start does not hold up the next line. */
  async run(block: readonly string[], machines: readonly Machine[] = this.brokers.slice(0, 1)): Promise<void> {
    for (const machine of machines) {
      let started: Promise<void> | undefined
      for (const line of block) {
        const [, verb] = /^systemctl (start|stop|restart) odradek$/.exec(line) ?? []
        if (verb === undefined) await this.shell(line, machine)
        if (verb === 'stop' || verb === 'restart') await machine.node.stop()
        if (verb === 'start' || verb === 'restart') started = machine.node.start()
        started?.catch(() => {})
      }
      await started
    }
  }

  async roll(diff: readonly string[], machines: readonly Machine[] = this.running): Promise<void> {
    for (const machine of machines) {
      machine.edit(diff)
      await this.run(new Section('A rolling restart').next('sh'), [machine])
    }
  }

  describe(): string {
    return describeNodes(this.all)
  }

  end(): void {
    for (const node of this.all) node.end()
  }

  remove(): void {
    rmSync(this.dir, { recursive: true, force: true })
  }
}
