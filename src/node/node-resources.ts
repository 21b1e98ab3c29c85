import type { Logger } from '../base/logger.ts'
import type { System } from '../base/ports.ts'
import type { LogManager } from '../log/log-manager.ts'
import type { OpenListener } from '../net/server.ts'
import type { MetadataQuorum } from '../quorum/metadata-quorum.ts'
import type { SaslServer } from '../security/sasl-server.ts'
import type { NodeListeners } from './config/listeners.ts'
import type { LiveConfig } from './config/live-config.ts'
import type { NodeSetup } from './config/options.ts'
import type { NodeConnectors } from './connectors.ts'
import type { NodeRegistry } from './registry/node-registry.ts'
import type { NodeTls } from './tls.ts'

/** Log directories, metadata quorum and bound controller listeners: opened before the broker and controller parts. */
export interface NodeResources {
  readonly system: System
  readonly setup: NodeSetup
  readonly live: LiveConfig
  readonly logger: Logger
  readonly listeners: NodeListeners
  /** Undefined if no listener uses SASL. */
  readonly saslServer: SaslServer | undefined
  /** Undefined if no listener uses TLS. */
  readonly tls: NodeTls | undefined
  /** Undefined without a schema registry. */
  readonly registry: NodeRegistry | undefined
  readonly connectors: NodeConnectors
  readonly logs: LogManager
  readonly quorum: MetadataQuorum
  /** Bound listeners; empty for a broker, and for a sole controller that only its own process uses. */
  readonly controllerListeners: readonly OpenListener[]
  onFatal(cause: unknown): void
}
