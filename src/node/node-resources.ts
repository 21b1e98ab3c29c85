import type { NodeMemory } from '../base/budgets/node-memory.ts'
import type { Logger } from '../base/logger.ts'
import type { System } from '../base/ports.ts'
import type { LogManager } from '../log/dirs/log-manager.ts'
import type { OpenListener } from '../net/server.ts'
import type { MetadataQuorum } from '../quorum/metadata-quorum.ts'
import type { SaslServer } from '../security/sasl-server.ts'
import type { NodeListeners } from './config/listeners.ts'
import type { LiveConfig } from './config/live-config.ts'
import type { NodeSetup } from './config/options.ts'
import type { NodeConnectors } from './connectors.ts'
import type { Measurements } from './metrics/measurements.ts'
import type { NodeRegistry } from './registry/node-registry.ts'
import type { NodeTls } from './tls.ts'

/**
 * Holds the resources that a node opens before it creates its broker and controller: the log directories, the metadata
 * quorum and the controller listeners.
 */
export interface NodeResources {
  readonly system: System
  readonly setup: NodeSetup
  readonly live: LiveConfig
  readonly logger: Logger
  readonly listeners: NodeListeners
  /** Authenticates clients. It is undefined if no listener uses SASL. */
  readonly saslServer: SaslServer | undefined
  /** The node's TLS settings, or undefined if no listener uses TLS. */
  readonly tls: NodeTls | undefined
  /** The node's schema registry, or undefined if the registry is not enabled. */
  readonly registry: NodeRegistry | undefined
  readonly connectors: NodeConnectors
  readonly logs: LogManager
  readonly quorum: MetadataQuorum
  /** Whether so many voters are absent that the others have no majority. */
  lacksVoters(): boolean
  isStopping(): boolean
  readonly measurements: Measurements
  /**
   * The open controller listeners. A broker-only node has none. A single-node cluster may have none either, since its
   * broker can call the controller in-process.
   */
  readonly controllerListeners: readonly OpenListener[]
  readonly memory: NodeMemory
  onFatal(cause: unknown): void
}
