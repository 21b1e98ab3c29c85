// Starts a node's schema registry. This file is loaded only if the registry is enabled.
import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { httpUrl, parseHttpAddress } from '../../http/address.ts'
import { HttpError, type RouteTable } from '../../http/routes.ts'
import { openHttpServer } from '../../http/server.ts'
import { RegistryError } from '../../registry/errors.ts'
import { GivenIds, type LogDir } from '../../registry/given-ids.ts'
import type { SchemaLookup } from '../../registry/records/lookup.ts'
import { ValueCheck } from '../../registry/records/value-check.ts'
import { Registry } from '../../registry/registry.ts'
import type { StartSchema } from '../../registry/schema-files.ts'
import { ConfigError } from '../config/config.ts'
import type { NodeTls } from '../tls.ts'
import { IdExchange } from './id-exchange.ts'
import { schemaThread } from './schema-thread.ts'
import { NodeSchemasTopic, type SchemasTopicOptions } from './schemas-topic.ts'

export interface NodeRegistryOptions extends SchemasTopicOptions {
  readonly system: System
  readonly logger: Logger
  readonly tls: NodeTls | undefined
  readonly dirs: readonly LogDir[]
  maxBytes(): number
  serves(): boolean
}

/** The schema registry of a node, with its HTTP server. */
export interface NodeRegistry {
  readonly url: string
  readonly lookup: SchemaLookup
  readonly ids: GivenIds
  /**
   * The routes of the REST API, without an authentication check. The web console, which runs in the same process, calls
   * them directly.
   */
  readonly table: RouteTable
  readonly valueCheck: ValueCheck | undefined
  /** Returns the estimated memory of all schemas and configs. */
  heldBytes(): number
  /**
   * Registers the schemas that were passed in the node's start options.
   * @param isComplete whether all brokers are running. If so, `_schemas` is created right away with all its replicas,
   *   instead of on the first write.
   * @throws ConfigError if the registry refuses a schema
   */
  prepare(schemas: readonly StartSchema[], isComplete: boolean): Promise<void>
  /**
   * Imports schemas that `odradek dump` has exported, and keeps their ids. Rejects with a RegistryError if an id or a
   * version is already used by a different schema.
   */
  readonly importAll: Registry['importAll']
  readonly publishIds: Registry['publishIds']
  /**
   * Starts reading the `_schemas` topic in the background, so that the first request does not have to wait for the
   * topic to be read. Publishes the ids that the topic has lost, then and after each deletion.
   */
  load(): void
  /** Tells the registry that a test is about to delete the `_schemas` topic on purpose, which needs no warning. */
  expectDeletion(): void
  close(): Promise<void>
}

/**
 * Opens the registry's HTTP port at once, but refuses requests until the node serves clients.
 *
 * @throws NetworkError if the port cannot be bound
 */
export async function openRegistry(options: NodeRegistryOptions): Promise<NodeRegistry> {
  const { system, live, logger, tls, serves } = options
  const topic = new NodeSchemasTopic(options)
  const guard = () => {
    if (!serves()) throw new HttpError(503, 'the node is starting or stopping')
  }
  const ids = new GivenIds(system.disk, options.dirs, logger)
  const registry = new Registry({
    system,
    config: live.values,
    logger,
    topic,
    ids,
    thread: schemaThread,
    guard,
    limitBytes: options.maxBytes,
  })
  const validated = live.values['odradek.schema.registry.validated.topics']
  const key = 'odradek.schema.registry.listener'
  const at = parseHttpAddress(live.values[key]!)!
  const server = await openHttpServer({ at, key, tls, tables: [registry.table] })
  const exchange = new IdExchange(registry, topic, system.timers)
  return {
    url: httpUrl(server.address),
    lookup: registry.lookup,
    ids,
    table: { ...registry.table, guard },
    valueCheck: validated.length > 0 ? new ValueCheck(system, registry.lookup, validated) : undefined,
    heldBytes: () => registry.heldBytes,
    async prepare(schemas, isComplete) {
      try {
        if (isComplete && topic.hasBrokers) await topic.prepare()
        if (!isComplete && schemas.length > 0) await topic.awaitBrokers()
        await registry.registerAll(schemas)
      } catch (cause) {
        throw cause instanceof RegistryError ? new ConfigError(cause.message, { cause }) : cause
      }
    },
    importAll: (imported) => registry.importAll(imported),
    publishIds: () => registry.publishIds(),
    load() {
      exchange.start()
      options.components()!.loader.subscribe(() => exchange.onMetadata())
    },
    expectDeletion() {
      exchange.expectDeletion()
      registry.expectDeletion()
    },
    close() {
      exchange.stop()
      registry.close()
      topic.close()
      return server.close()
    },
  }
}
