import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import type { NodeSetup } from '../../node/config/options.ts'
import type { OpenAdmin } from '../../node/hooks.ts'
import { type AdminOptions, openAdmin } from '../../node/metrics/admin-server.ts'
import { Node } from '../../node/node.ts'
import { type SetupWithBackup, withInitialData } from '../initial-data/initial-data.ts'
import { withCallSites } from './call-site.ts'
import { ClientPorts } from './client-ports.ts'
import type { BrokerControls, TestControls } from './controls.ts'
import { Instruments } from './instruments.ts'

export interface InstrumentedNodeOptions {
  readonly logger: Logger
  /**
   * The logger that warns a test's author of likely mistakes, such as an injected fault that matched no request, or a
   * `waitForMessages` call that was left pending. Defaults to `logger`.
   */
  readonly warnings?: Logger
  readonly waitTimeoutMs?: number | undefined
  onFatal(error: Error): void
  /** Called with the new node of a restart, as it begins to start. */
  onRestart?(node: Node, starting: Promise<void>): void
}

export interface InstrumentedNode {
  /** A restart replaces the node. */
  readonly node: Node
  readonly controls: TestControls
  readonly brokerControls: BrokerControls
  /** Stops the node, once a restart that is under way has ended. */
  stopNode(): Promise<void>
  /** Removes the injected faults, rejects the test's pending waits, and stops the node. */
  stop(): Promise<void>
}

/** Creates a single node, together with the API through which a test controls that node. */
export function instrumentedNode(
  system: System,
  setup: SetupWithBackup,
  { logger, warnings = logger, waitTimeoutMs, onFatal, onRestart }: InstrumentedNodeOptions,
): InstrumentedNode {
  const ports = new ClientPorts(system.network, (port) => port !== node.controllerEndpoint?.port)
  /** Stays open during a restart, which a test may have asked for through it. */
  let admin: OpenAdmin | undefined
  let status: AdminOptions['status']
  let restarting: Promise<void> | undefined
  let catchingUp: Promise<void> | undefined
  let isStopped = false

  const closeAdmin = async (): Promise<void> => {
    const open = admin
    admin = undefined
    await open?.close()
  }
  const keepAdmin = async (options: AdminOptions): Promise<OpenAdmin | undefined> => {
    status = options.status
    admin ??= await openAdmin({ ...options, components: () => node.components, status: () => status() })
    return admin && { address: admin.address, close: async () => (restarting ? undefined : closeAdmin()) }
  }
  const create = (ofNode: NodeSetup): Node => {
    const hooks = { ...instruments.hooksOf(system), openAdmin: keepAdmin }
    return new Node({ ...system, network: ports.forStart() }, { ...ofNode, hooks }, logger, onFatal)
  }
  const ensureAlone = (control: string): void => {
    if (isStopped) throw new Error(`${control} needs a running broker, and this one has been stopped`)
    if (node.hasOtherNodes)
      throw new RangeError(`${control} is for a single broker, and this node has others: send a signal to its process`)
  }
  const stopAndStart = async (): Promise<void> => {
    const again = setupForRestart(setup, node)
    ports.unpause()
    await node.stop()
    node = create(again)
    const starting = node.start()
    onRestart?.(node, starting)
    await starting
  }
  const brokerControls: BrokerControls = withCallSites({
    restart: async () => {
      ensureAlone('restart')
      if (setup.backup?.restore) throw new RangeError('a restored broker has no restart: stop it, and start it again')
      await instruments.duringOutage(() => {
        ensureAlone('restart')
        restarting = stopAndStart().finally(() => {
          restarting = undefined
        })
        return restarting
      })
    },
    pause: async () => {
      await restarting
      ensureAlone('pause')
      ports.pause()
    },
    unpause: async () => {
      if (!ports.isPaused) return catchingUp
      ports.unpause()
      catchingUp = instruments.catchUp(() => ports.takeHasRead())
      await catchingUp
    },
  })
  const instruments: Instruments = new Instruments(system, {
    logger: warnings,
    waitTimeoutMs,
    formats: setup.formats,
    dataDirs: setup.dataDirs,
    initialData: () => setup,
    nodes: () => (node.components && !restarting ? [node.components] : []),
    broker: brokerControls,
    isPaused: () => ports.isPaused,
  })
  let node = create(withInitialData(setup, system, warnings))
  const stopNode = async (): Promise<void> => {
    isStopped = true
    if (restarting) await restarting.catch(() => {})
    ports.unpause()
    await node.stop()
    // After a failed restart, no node has the server.
    await closeAdmin()
  }
  return {
    get node() {
      return node
    },
    controls: instruments.controls,
    brokerControls,
    stopNode,
    stop: () => {
      instruments.close()
      return stopNode()
    },
  }
}

/** Keeps the port of the registry. The initial data is left out, so that what a test has deleted stays deleted. */
function setupForRestart({ config, ...setup }: NodeSetup, { registry }: Node): NodeSetup {
  const key = 'odradek.schema.registry.listener'
  const listener = registry && config.values[key]?.replace(/\d+$/, new URL(registry.url).port)
  const values = listener ? { ...config.values, [key]: listener } : config.values
  return { ...setup, config: { ...config, values }, topics: [], schemas: undefined }
}
