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
import { Systemd } from './systemd.ts'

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
  readonly systemd = new Systemd(this.dir, (id) => this.machine(id).node)
  /** Set once the clients have moved to the secured listener. */
  access: Access | undefined
  clusterId = ''

  constructor(namespaces: Namespaces) {
    this.#machines = Array.from({ length: MACHINES }, (_, i) => new Machine(i + 1, this.dir, namespaces))
    const script = `[ "$1" = doctor ] && set -- "$@" --timeout 30s ${IGNORED}
[ "$2" = ok-to-stop ] && set -- "$@" $WAIT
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

  /** Gives a text to a plain shell of a machine. `more` is added to its environment. */
  paste(text: string, machine: Machine, more: Readonly<Record<string, string>> = {}) {
    const env = {
      PATH: `${this.dir}:${process.env.PATH}`,
      ODRADEK_BOOTSTRAP_SERVER: this.bootstrap.join(),
      LOGIN: this.access?.commandConfig ?? '',
      CLUSTER_ID: this.clusterId,
      ID: String(machine.id),
      MACHINE: String(machine.id),
      no_proxy: '*',
      ...more,
    }
    const running = run([machine.local(text)], { command: ['sh', '-c'], prefix: machine.prefix, cwd: machine.dir, env })
    return within(COMMAND_MS, `${text} did not end`, running)
  }

  /** Runs a text that must succeed, and returns its output. */
  async shell(text: string, machine = this.brokers[0]!): Promise<string> {
    const { code, stdout, stderr } = await this.paste(text, machine)
    expect(code === 0, () => `on machine ${machine.id}, ${text} exited with ${code}:\n${stdout}${stderr}`)
    return stdout
  }

  /** Runs a block of the manual on each machine in turn. */
  async run(block: readonly string[], machines: readonly Machine[] = this.brokers.slice(0, 1)): Promise<void> {
    for (const machine of machines) {
      await this.shell(block.join('\n'), machine)
      await this.systemd.settled()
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
    this.systemd.close()
    for (const node of this.all) node.end()
  }

  remove(): void {
    rmSync(this.dir, { recursive: true, force: true })
  }
}
