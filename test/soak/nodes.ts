import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { HostPort } from '../../src/base/network.ts'
import { readNodeConfig } from '../../src/node/config/config-files.ts'
import { factorsFor } from '../../src/node/config/internal-replicas.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { Program, ready, run } from '../node/broker-process.ts'
import { maybeFormat } from '../node/first-start.ts'
import { reservePort } from '../ports.ts'
import { expect, Violation } from './content.ts'
import { type Access, propertiesText } from './secured.ts'
import { within } from './waiting.ts'

const START_WITHIN_MS = 180_000
const STOP_WITHIN_MS = 60_000
/**
 * The range of ports on which nodes listen. The range is below the ephemeral ports, so that the operating system does
 * not give a node's port to another socket while the node restarts.
 */
const PORTS = { first: 18_000, count: 10_000 }

export type Role = 'broker' | 'controller'

/**
 * Describes how to run a broker implementation, either Odradek or Apache Kafka, as a node that is configured by a
 * server.properties file.
 */
export interface NodeProgram {
  /** Formats the log directories; called before the first start. By default only a sole voter is formatted. */
  format?(file: string): Promise<void>
  /** Exit code after a clean stop by SIGTERM. Default 0. */
  readonly stopCode?: number
  start(file: string, prefix: readonly string[]): Program
  ready(program: Program): Promise<unknown>
}

const formatSoleVoter = (file: string): void => maybeFormat(readNodeConfig(file))

export const ODRADEK: NodeProgram = {
  start: (file, prefix) => new Program({ args: ['start', '--config', file], prefix }),
  ready,
}

export interface NodesOptions {
  readonly random: SeededRandom
  /** The process roles of each node. The first entry is for node id 1, the second for node id 2, and so on. */
  readonly roles: readonly (readonly Role[])[]
  /** Configuration of all nodes, without ids, listeners, voters and log directories. */
  readonly config: Readonly<Record<string, string>>
  /**
   * An additional entry for the config `listeners`. Every node would get the same entry, so use this option only for a
   * cluster with a single node.
   */
  readonly listener?: string | undefined
  /** Returns extra configs for a node. The first argument is the node's `listeners` setting. */
  readonly configOf?: ((listeners: string, id: number) => Readonly<Record<string, string>>) | undefined
  /** Address on which a node listens. Default 127.0.0.1. */
  readonly host?: (id: number) => string
  /** If true, all nodes have the same ports, as pods do. They need different hosts then. */
  readonly hasSamePorts?: boolean
  /** Returns a wrapper command to put before a node's command line, such as `ip netns exec NAME`. */
  readonly prefix?: (id: number) => readonly string[]
  /** Returns the broker program that a node runs. The default is Odradek. */
  readonly program?: (id: number) => NodeProgram
  /** If true, the quorum keeps its voters in the metadata log (KIP-853), and the nodes are formatted for that. */
  readonly hasDynamicVoters?: boolean
  /** Config keys that get a free port on each node, such as `odradek.admin.listener`. */
  readonly portKeys?: readonly string[]
  readonly access?: Access | undefined
}

export const COMBINED: readonly (readonly Role[])[] = Array.from({ length: 3 }, () => ['broker', 'controller'])

/**
 * Returns the process roles for a cluster with three brokers, which have the node ids 1 to 3, and the given number of
 * dedicated controllers.
 */
export function separate(controllers: number): readonly (readonly Role[])[] {
  const brokers = Array.from({ length: 3 }, () => ['broker'] as const)
  return [...brokers, ...Array.from({ length: controllers }, () => ['controller'] as const)]
}

/** Maps each value of the option `--layout` to the roles of the cluster's nodes. */
export const LAYOUTS: Readonly<Record<string, readonly (readonly Role[])[]>> = {
  combined: COMBINED,
  separate: separate(3),
}

/** Timeouts that are shorter than the defaults, so that a soak test can have many failures per minute. */
export const SOAK_TIMES = { 'broker.session.timeout.ms': '3000', 'broker.heartbeat.interval.ms': '500' }

/** A node that runs as a child process. Restarts use the same server.properties file, data and ports. */
export class SoakNode {
  readonly id: number
  readonly roles: readonly Role[]
  readonly address: HostPort
  /** The path of the node's server.properties. */
  readonly file: string
  readonly #prefix: readonly string[]
  readonly #runner: NodeProgram
  #stopCode = 0
  #isFormatted = false
  #program: Program | undefined
  #readyProgram: Program | undefined
  #earlierLog = ''
  /** The last lines that each earlier process of this node logged before it exited. */
  readonly logs: string[] = []

  constructor(
    id: number,
    roles: readonly Role[],
    address: HostPort,
    file: string,
    prefix: readonly string[],
    runner: NodeProgram,
  ) {
    this.id = id
    this.roles = roles
    this.address = address
    this.file = file
    this.#prefix = prefix
    this.#runner = runner
  }

  get isBroker(): boolean {
    return this.roles.includes('broker')
  }

  /** The id of the node's current process, or of its last process if the node is down. */
  get pid(): number {
    return this.#program!.child.pid!
  }

  get isRunning(): boolean {
    return this.#program !== undefined && this.#program.exit === undefined
  }

  get isReady(): boolean {
    return this.isRunning && this.#readyProgram === this.#program
  }

  /** Everything that the processes of this node have logged. */
  get log(): string {
    return this.#earlierLog + (this.#program?.stderr ?? '')
  }

  /** Returns a value of the node's server.properties. */
  property(key: string): string {
    const lines = readFileSync(this.file, 'utf8').split('\n')
    return lines.find((line) => line.startsWith(`${key}=`))!.slice(key.length + 1)
  }

  /** Resolves when the node is ready. */
  async start(runner: NodeProgram = this.#runner): Promise<void> {
    if (!this.#isFormatted) await (runner.format ?? formatSoleVoter)(this.file)
    this.#isFormatted = true
    this.#earlierLog = this.log
    this.#stopCode = runner.stopCode ?? 0
    this.#program = runner.start(this.file, this.#prefix)
    await within(START_WITHIN_MS, `node ${this.id} was not ready`, runner.ready(this.#program))
    this.#readyProgram = this.#program
  }

  async kill(): Promise<void> {
    const program = this.#program!
    expect(program.exit === undefined, () => `node ${this.id} exited unexpectedly:\n${program.stderr}`)
    await program.kill()
    this.#keepLog()
  }

  /** Suspends the node's process. Its connections stay open. */
  pause(): void {
    this.#program!.signal('SIGSTOP')
  }

  resume(): void {
    this.#program!.signal('SIGCONT')
  }

  /** Stops the node with SIGTERM, and throws if the node does not stop cleanly. */
  async stop(): Promise<void> {
    const program = this.#program!
    program.signal('SIGTERM')
    const { code, signal } = await within(STOP_WITHIN_MS, `node ${this.id} did not stop`, program.exited)
    this.#keepLog()
    expect(
      code === this.#stopCode,
      () => `node ${this.id} exited with ${code ?? signal} after SIGTERM:\n${program.stderr}`,
    )
  }

  end(): void {
    if (!this.isRunning) return
    this.#program!.signal('SIGKILL')
    this.#keepLog()
  }

  #keepLog(): void {
    this.logs.push(this.#program!.stderr.trim().split('\n').slice(-15).join('\n'))
  }
}

/** The nodes of a cluster, each a process with its own server.properties file. */
export class Nodes {
  readonly dir = mkdtempSync(join(tmpdir(), 'odradek-soak-'))
  readonly all: SoakNode[] = []
  readonly #options: NodesOptions
  #voters: { readonly id: number; readonly address: string; readonly directoryId: string }[] = []

  private constructor(options: NodesOptions) {
    this.#options = options
  }

  static async start(options: NodesOptions): Promise<Nodes> {
    const nodes = new Nodes(options)
    const each = nodes.#portsPerNode
    const free = await freePorts(options.random, each * options.roles.length)
    const ports = options.hasSamePorts ? free.map((_, i) => free[i % each]!) : free
    const controllers = options.roles.flatMap((roles, i) => (roles.includes('controller') ? [i] : []))
    nodes.#voters = controllers.map((i) => ({
      id: i + 1,
      address: `${nodes.#host(i + 1)}:${ports[each * i + 1]}`,
      directoryId: randomId(),
    }))
    for (const [i, roles] of options.roles.entries()) nodes.#make(i + 1, roles, ports.slice(each * i, each * (i + 1)))
    try {
      const clusterId = randomId()
      if (options.hasDynamicVoters) await Promise.all(nodes.all.map((node) => nodes.format(node, clusterId)))
      await Promise.all(nodes.all.map((node) => node.start()))
    } catch (error) {
      process.stdout.write(`${nodes.describe()}\n`)
      nodes.end()
      throw error
    }
    return nodes
  }

  get brokers(): SoakNode[] {
    return this.all.filter(({ isBroker }) => isBroker)
  }

  get access(): Access | undefined {
    return this.#options.access
  }

  get bootstrap(): string[] {
    return this.brokers.map(({ address: { host, port } }) => `${host}:${port}`)
  }

  /** The ids of the brokers that a controller has fenced, by the logs. */
  get fenced(): number[] {
    return this.all.flatMap(({ log }) => Array.from(log.matchAll(/fencing broker (\d+)/g), ([, id]) => Number(id)))
  }

  node(id: number): SoakNode {
    const node = this.all.find((one) => one.id === id)
    if (node === undefined) throw new Violation(`there is no node ${id}`)
    return node
  }

  /** Adds a broker to the cluster, without starting it. */
  async add(): Promise<SoakNode> {
    return this.#make(this.all.length + 1, ['broker'], await freePorts(this.#options.random, this.#portsPerNode))
  }

  get hasDynamicVoters(): boolean {
    return this.#options.hasDynamicVoters ?? false
  }

  /** Formats the directory of a node as for a new cluster. */
  async format({ file, roles }: SoakNode, clusterId: string): Promise<void> {
    const list = this.#voters.map(({ id, address, directoryId }) => `${id}@${address}:${directoryId}`).join(',')
    const voters = this.hasDynamicVoters && roles.includes('controller') ? ['--initial-controllers', list] : []
    const { code, stderr } = await run(['storage', 'format', `--cluster-id=${clusterId}`, '-c', file, ...voters])
    expect(code === 0, () => `storage format: ${stderr}`)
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

  get #portsPerNode(): number {
    return 2 + (this.#options.portKeys?.length ?? 0)
  }

  #host(id: number): string {
    return this.#options.host?.(id) ?? '127.0.0.1'
  }

  #make(id: number, roles: readonly Role[], [client, controller, ...others]: readonly number[]): SoakNode {
    const host = this.#host(id)
    const listeners = [
      ...(roles.includes('broker') ? [`PLAINTEXT://${host}:${client}`] : []),
      ...(roles.includes('controller') ? [`CONTROLLER://${host}:${controller}`] : []),
      ...(this.#options.listener === undefined ? [] : [this.#options.listener]),
    ]
    const brokers = this.#options.roles.filter((of) => of.includes('broker')).length
    const properties = {
      'process.roles': roles.join(','),
      'node.id': String(id),
      ...(this.hasDynamicVoters
        ? { 'controller.quorum.bootstrap.servers': this.#voters.map(({ address }) => address).join(',') }
        : { 'controller.quorum.voters': this.#voters.map((voter) => `${voter.id}@${voter.address}`).join(',') }),
      ...Object.fromEntries(this.#options.portKeys?.map((key, i) => [key, others[i]]) ?? []),
      listeners: listeners.join(','),
      'controller.listener.names': 'CONTROLLER',
      'log.dirs': join(this.dir, `node-${id}`),
      ...(brokers < 3 && factorsFor(brokers)),
      ...this.#options.config,
      ...this.#options.configOf?.(listeners.join(','), id),
    }
    mkdirSync(this.dir, { recursive: true })
    const file = join(this.dir, `server-${id}.properties`)
    writeFileSync(file, propertiesText(properties))
    const { prefix, program } = this.#options
    const address = { host, port: client! }
    const node = new SoakNode(id, roles, address, file, prefix?.(id) ?? [], program?.(id) ?? ODRADEK)
    this.all.push(node)
    return node
  }
}

export const describeNodes = (nodes: readonly SoakNode[]): string =>
  nodes
    .map(({ id, logs, isRunning }) => `node ${id}${isRunning ? '' : ' (down)'}:\n${logs.slice(-2).join('\n---\n')}`)
    .join('\n')

/** Returns a cluster id or directory id. It does not begin with a dash, which would look like a flag. */
const randomId = (): string => randomBytes(16).fill(1, 0, 1).toString('base64url')

export async function freePorts(random: SeededRandom, count: number): Promise<number[]> {
  const found: number[] = []
  while (found.length < count) {
    // One draw for each port, so that what else runs on the machine does not change the later draws of a seed.
    let port = PORTS.first + random.below(PORTS.count)
    while (!(await reservePort(port))) port++
    found.push(port)
  }
  return found
}
