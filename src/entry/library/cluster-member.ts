import type { Logger } from '../../base/logger.ts'
import { loopbackHost } from '../../base/loopback.ts'
import type { System } from '../../base/ports.ts'
import { formatHostPort } from '../../net/listener.ts'
import type { TopicToCreate } from '../../node/config/config-sources.ts'
import type { NodeSetup } from '../../node/config/options.ts'
import type { NodeHooks, OpenAdmin } from '../../node/hooks.ts'
import { type AdminOptions, openAdmin } from '../../node/metrics/admin-server.ts'
import { Node } from '../../node/node.ts'
import type { NodeRole, RunningNode } from '../../tools/controls/controls.ts'
import { KillableSystem } from './killable-system.ts'
import type { NodeLinks } from './node-links.ts'

type Image = NonNullable<Node['components']>['loader']['image']

/** How long cluster startup waits for newly created topics to appear in a node's metadata image. */
const TOPICS_APPEAR_MS = 10_000

export interface Ports {
  readonly client: number
  readonly controller: number
  /** The URL that the schema registry had when the node last ran. */
  readonly registry?: string | undefined
}

interface ClusterMemberOptions {
  readonly system: System
  readonly links: NodeLinks
  readonly logger: Logger
  setup(ports: Ports): NodeSetup
  hooksOf(system: KillableSystem): NodeHooks | undefined
  onFatal(error: Error): void
  /** Calls `end`, with which a test kills or stops the running node. */
  takeDown(end: () => Promise<void>): Promise<void>
  /** Starts the node for a test. */
  bringBack(): Promise<void>
  /** Waits until the node has caught up after an isolation or a stall. */
  rejoined(): Promise<void>
}

/** One run of a node, from its start to its stop or kill. */
interface Run {
  readonly system: KillableSystem
  readonly broker: Node
  /**
   * Aborted when the node is stopped or killed. This ends a pending `start` call, which would otherwise never settle.
   */
  readonly ended: AbortController
}

/** One node of a cluster in this process. It can be stopped or killed, and started again. */
export class ClusterMember {
  readonly id: number
  readonly roles: readonly NodeRole[]
  readonly #options: ClusterMemberOptions
  #ports: Ports
  #voters: readonly string[] = []
  #run: Run | undefined
  #lastImage: Image | undefined
  #stopping: Promise<unknown> | undefined
  /**
   * The node's admin HTTP server. It keeps running while the node is stopped, so that a test can restart the node over
   * HTTP. If the test endpoints are disabled, the node runs its own server and this field is undefined.
   */
  #admin: OpenAdmin | undefined
  #status: AdminOptions['status'] = () => 'stopping'

  constructor(id: number, roles: readonly NodeRole[], port: number, options: ClusterMemberOptions) {
    this.id = id
    this.roles = roles
    this.#options = options
    this.#ports = { client: port, controller: 0 }
  }

  get isRunning(): boolean {
    return this.#run !== undefined
  }

  /** Resolves when a stop that is under way has ended. */
  get stopping(): Promise<unknown> | undefined {
    return this.#stopping
  }

  get controllerPort(): number {
    return this.#ports.controller
  }

  /** The port for clients, or that of a node which is only a controller. */
  get port(): number {
    return this.roles.includes('broker') ? this.#ports.client : this.#ports.controller
  }

  get #fetchers() {
    return this.broker?.components?.broker?.replicas.fetchers
  }

  /** The running node, or undefined while it is stopped. */
  get broker(): Node | undefined {
    return this.#run?.broker
  }

  /**
   * The newest metadata image that the node has ever had. It stays available while the node is down or is catching up
   * after a restart.
   */
  get image(): Image | undefined {
    const current = this.broker?.components?.loader.image
    return current && current.offset >= (this.#lastImage?.offset ?? -1) ? current : this.#lastImage
  }

  async bind(): Promise<void> {
    const { links, logger, setup, hooksOf, onFatal } = this.#options
    const system = new KillableSystem(this.#options.system)
    const hooks = hooksOf(system)
    const hooked = hooks && { hooks: { ...hooks, openAdmin: this.#openAdmin } }
    const broker = new Node(system, { ...setup(this.#ports), ...hooked }, logger, (error) => {
      if (system.alive) onFatal(error)
    })
    this.#run = { system, broker, ended: new AbortController() }
    await this.#whileRunning(broker.bind())
    const controller = broker.controllerEndpoint?.port
    this.#ports = { ...this.#ports, controller: controller ?? 0, registry: broker.registry?.url }
    if (controller !== undefined) links.register(controller, this.id)
  }

  /**
   * Starts the node, and resolves when it serves clients. After a stop or a kill, the node uses the same data and ports
   * again.
   */
  async start(voters: readonly string[] = this.#voters): Promise<void> {
    this.#voters = voters
    if (this.#run === undefined) await this.bind()
    const { broker } = this.#run!
    await this.#whileRunning(broker.start(voters))
    this.#ports = { ...this.#ports, client: broker.listeners[0]?.advertised.port ?? 0 }
    for (const { advertised } of broker.listeners) this.#options.links.register(advertised.port, this.id)
  }

  /** Awaits one step of the node's startup. If the step fails, the node is marked as stopped. */
  async #whileRunning(step: Promise<void>): Promise<void> {
    const run = this.#run!
    const ended = new Promise<never>((_, reject) => {
      run.ended.signal.addEventListener('abort', () =>
        reject(new Error(`node ${this.id} was stopped during its start`)),
      )
    })
    try {
      await Promise.race([step, ended])
    } catch (error) {
      if (this.#run === run) await this.stop({ handOver: false })
      throw error
    }
  }

  readonly #openAdmin = async (options: AdminOptions): Promise<OpenAdmin | undefined> => {
    this.#status = options.status
    this.#admin ??= await openAdmin({
      ...options,
      components: () => this.broker?.components,
      status: () => (this.isRunning ? this.#status() : 'stopping'),
    })
    return this.#admin && Object.assign(Object.create(this.#admin), { close: async () => {} })
  }

  /**
   * Closes the admin HTTP server. This is a separate step because, with the test control API enabled, the server keeps
   * running while the node is stopped or killed.
   */
  async closeAdmin(): Promise<void> {
    const admin = this.#admin
    this.#admin = undefined
    await admin?.close()
  }

  /** Resolves when this node has the topics in its metadata and has set up its replicas of their partitions. */
  async hasTopics(topics: readonly TopicToCreate[]): Promise<void> {
    const { watch, broker } = this.#run!.broker.components!
    await watch.until((image) => topics.every(({ name }) => image.topics.byName.has(name)), TOPICS_APPEAR_MS)
    await broker!.settled()
  }

  /**
   * Stops the node cleanly, by handing over leadership and flushing the logs. If the node is already stopping, waits
   * for that to finish.
   */
  async stop(options: { handOver?: boolean } = {}): Promise<void> {
    const run = this.#endRun()
    if (run === undefined) return void (await this.#stopping)
    const stopped = run.broker.stop(options).finally(() => {
      run.system.kill()
      this.#stopping = undefined
    })
    this.#stopping = stopped.catch(() => {})
    await stopped
  }

  /** Stops the node as `kill -9` does, without flushing its logs or handing over leadership. */
  kill(): void {
    const run = this.#endRun()
    run?.system.kill()
    void run?.broker.closeAdmin()
  }

  #endRun(): Run | undefined {
    const run = this.#run
    this.#lastImage = this.image
    this.#run = undefined
    run?.ended.abort()
    return run
  }

  /** Returns the public interface of the node, which tests get from `cluster.node(id)`. Chaos waits for no ISR. */
  forTests({ isAbrupt = false } = {}): RunningNode {
    const member = this
    const { links, takeDown, bringBack, rejoined } = this.#options
    const down = (end: () => Promise<void>) => (this.isRunning && !isAbrupt ? takeDown(end) : end())
    return {
      id: this.id,
      roles: this.roles,
      get port() {
        return member.port
      },
      get bootstrapServers() {
        return formatHostPort({ host: loopbackHost(), port: member.port })
      },
      get schemaRegistryUrl() {
        return member.#ports.registry
      },
      get isRunning() {
        return member.isRunning
      },
      get isStalled() {
        return member.#fetchers?.isStalled ?? false
      },
      kill: () => down(async () => this.kill()),
      stop: () => down(() => this.stop()),
      start: async () => {
        if (this.#stopping !== undefined) await this.#stopping
        if (this.isRunning) throw new Error(`node ${this.id} runs already`)
        await (isAbrupt ? this.start() : bringBack())
      },
      isolate: () => links.isolate(this.id),
      heal: async () => {
        links.heal(this.id)
        if (!isAbrupt) await rejoined()
      },
      stall: async () => {
        if (!this.roles.includes('broker'))
          throw new RangeError(`node ${this.id} is only a controller, and follows no partition: stall a broker`)
        if (this.#fetchers === undefined) throw new Error(`node ${this.id} does not run: start it first`)
        this.#fetchers.stall()
      },
      release: async () => {
        this.#fetchers?.release()
        if (!isAbrupt) await rejoined()
      },
    }
  }
}
