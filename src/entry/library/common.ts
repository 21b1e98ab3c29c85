import type { LogLevel } from '../../base/logger.ts'
import type { Duration } from '../../base/temporal.ts'
import type { TestControls } from '../../tools/controls/controls.ts'
import type { Formats } from '../../tools/records/format-types.ts'
import type {
  ClientCertificates,
  Config,
  SaslOptions,
  SchemaRegistryOptions,
  TlsOptions,
  Topics,
} from './option-types.ts'

/** The options that `startBroker` and `startCluster` both have. */
export interface CommonOptions {
  /**
   * The port for clients. In a cluster, node 1 uses `port`, node 2 uses `port + 1`, and so on. Default 0: the operating
   * system chooses a free port for each node.
   */
  port?: number
  /** A directory for data that outlives `stop`. Default: a temporary directory, which `stop` removes. */
  dataDir?: string
  /**
   * The set of defaults. In development, the default, clients wait less: for a killed member of their group, or for an
   * empty Fetch. In production they wait as on Apache Kafka.
   */
  profile?: 'development' | 'production'
  /**
   * Lets a client in another process stand at a breakpoint: while it is connected, it keeps its partitions until a
   * rebalance needs them, and its transaction. It also hides a handler that is too slow. Default false.
   */
  breakpoints?: boolean
  /** Broker configs, with the same keys as in Apache Kafka. In a cluster they apply to all nodes. */
  config?: Config
  /**
   * The topics to create during startup. In a cluster their default replication factor is 3, or the number of brokers
   * if there are fewer.
   */
  topics?: Topics
  /**
   * What the keys and values of topics hold, or the path of a JSON file with that. Seeds, `produce`, `topic`, reads with
   * `decode` and the console follow it. Clients are not affected.
   */
  formats?: Formats | string
  /**
   * A directory or bucket written by `odradek dump`, which is loaded at startup and after each `reset`. Records keep
   * their offsets, groups keep their committed offsets, and schemas keep their ids. Schemas are loaded only if
   * `schemaRegistry` is set.
   */
  load?: string
  /**
   * A directory, or `s3://bucket/prefix`, to which topics with `remote.storage.enable=true` move their older segments.
   * A bucket takes its server and credentials from the `AWS_*` variables, or from `rsm.config.` keys in `config`.
   */
  tieredStorage?: string
  /**
   * Makes a new cluster take over the tiered topics of `tieredStorage`, with their ids, configs and offsets. `clusterId`
   * chooses among clusters that share the store, and `acceptLoss` gives up the segments that the store has lost. With
   * `rehearse`, the cluster only reads the store, whose owner may be running. `reset` and snapshots are refused.
   */
  restore?: boolean | { clusterId?: string; acceptLoss?: boolean; rehearse?: boolean }
  /**
   * Makes the broker offer the APIs, features and defaults of this Apache Kafka release, such as '3.9'. The default is
   * the newest release.
   */
  asVersion?: string
  /**
   * Serves the `TestControls` API (fault injection, reset and so on) over HTTP on this loopback port, so that other
   * processes can use it. The value 0 chooses a free port. In a cluster, node 1 uses this port, node 2 uses this port
   * plus 1, and so on. A node's port stays open while the node is down. By default the API is not served over HTTP.
   */
  controls?: number
  /**
   * Starts a schema registry along with the broker or cluster. The registry's address is in the `schemaRegistryUrl`
   * property of the started broker or cluster. By default there is no registry.
   */
  schemaRegistry?: boolean | SchemaRegistryOptions
  /**
   * Serves the web console on this loopback port, or on a free port if the value is true. The console's address is in
   * the `consoleUrl` property of the started broker or cluster.
   */
  console?: boolean | number
  /** Requires clients to authenticate with SASL. Default: no authentication. */
  sasl?: SaslOptions
  /**
   * Creates a CA and certificates, and requires clients to use TLS. The certificates for clients are in the `tls`
   * property of the started broker or cluster.
   */
  tls?: boolean | TlsOptions
  /**
   * The level of logging to standard error. By default you see errors, plus warnings about likely mistakes in your
   * configuration or test (for example, an injected fault that never fired).
   */
  logLevel?: LogLevel
  /** The time limit in milliseconds of each wait without `timeoutMs`, such as `waitForIdle`. Default 10,000. */
  waitTimeoutMs?: Duration
}

export const COMMON_OPTIONS: readonly (keyof CommonOptions)[] = [
  'port',
  'dataDir',
  'profile',
  'breakpoints',
  'config',
  'topics',
  'formats',
  'load',
  'tieredStorage',
  'restore',
  'asVersion',
  'controls',
  'schemaRegistry',
  'console',
  'sasl',
  'tls',
  'logLevel',
  'waitTimeoutMs',
]

/** The properties and methods that are common to the results of `startBroker` and `startCluster`. */
export interface Running extends TestControls, AsyncDisposable {
  /** The bootstrap setting for clients: `host:port` of the first listener of each node, separated by commas. */
  readonly bootstrapServers: string
  readonly clusterId: string
  /**
   * The URL at which the `TestControls` API is served, such as `http://127.0.0.1:9404`. It is undefined if the
   * `controls` option is not set.
   */
  readonly controlsUrl: string | undefined
  /**
   * The address of the schema registry, or undefined if the option `schemaRegistry` is not set. In a cluster, this is
   * the registry's address on node 1.
   */
  readonly schemaRegistryUrl: string | undefined
  /**
   * The address of the web console, such as `http://127.0.0.1:9080`, or undefined if the `console` option is not set.
   */
  readonly consoleUrl: string | undefined
  /** The certificates that a client needs, or undefined if the `tls` option is not set. */
  readonly tls: ClientCertificates | undefined
  /**
   * Closes every socket, timer and file, and removes the data directory if it is temporary. A second call does nothing.
   */
  stop(): Promise<void>
}

/** The members of `Running` that an option sets. */
interface MemberOfOption {
  controls: 'controlsUrl'
  schemaRegistry: 'schemaRegistryUrl'
  console: 'consoleUrl'
  tls: 'tls'
}

/** Options with these names, of which those that set a member are certainly turned on. */
export type Giving<Name extends string> = {
  [One in Name]: One extends keyof MemberOfOption ? NonNullable<Exclude<CommonOptions[One], false>> : unknown
}

/** Takes `undefined` from the members that these options set. */
export type Given<Name extends string> = {
  readonly [One in Name & keyof MemberOfOption as MemberOfOption[One]]: NonNullable<Running[MemberOfOption[One]]>
}
