import type { Logger } from '../base/logger.ts'
import type { System } from '../base/ports.ts'
import { TimeSlicer } from '../base/scheduling/time-slicer.ts'
import type { Guard, RouteTable } from '../http/routes.ts'
import type { RegistryConfig } from './config.ts'
import { RegistryError, schemaNotFound } from './errors.ts'
import type { GivenIds } from './given-ids.ts'
import { type ImportedRegistry, importRegistry } from './import.ts'
import { JobRunner } from './jobs/runner.ts'
import type { JobThread, SchemasTopic } from './ports.ts'
import type { SchemaLookup } from './records/lookup.ts'
import { register } from './registration.ts'
import { subjectOf } from './rest/requests.ts'
import { restTable } from './rest/table.ts'
import { type EarlierSchema, requestOf, type StartSchema } from './schema-files.ts'
import type { RegistryState, Version } from './state.ts'
import { Store } from './store.ts'

export interface RegistryOptions {
  readonly system: Pick<System, 'clock' | 'timers'>
  readonly config: RegistryConfig
  readonly logger: Logger
  readonly topic: SchemasTopic
  readonly ids: GivenIds
  readonly thread: JobThread
  /** Rejects HTTP requests that the node is not ready to serve. */
  readonly guard: Guard
  /** Takes the place of odradek.schema.registry.max.bytes. */
  readonly limitBytes?: () => number
}

/** The schema registry of one node. */
export class Registry {
  readonly table: RouteTable
  /**
   * Finds schemas for code that runs in this node. The methods of `lookup` reject with a RegistryError if the
   * `_schemas` topic cannot be read.
   */
  readonly lookup: SchemaLookup
  readonly #store: Store
  readonly #jobs: JobRunner

  constructor({ system, config, logger, topic, ids, thread, guard, limitBytes }: RegistryOptions) {
    const slicer = new TimeSlicer(system)
    const defaultLevel = config['odradek.schema.registry.compatibility']
    const maxBytes = limitBytes ?? (() => config['odradek.schema.registry.max.bytes'])
    const store = new Store(system, { topic, ids, slicer, logger, defaultLevel, maxBytes })
    this.#jobs = new JobRunner(slicer, thread)
    this.#store = store
    this.table = restTable({ store, slicer, jobs: this.#jobs, config, logger, guard })
    this.lookup = lookupIn(store)
  }

  get heldBytes(): number {
    return this.#store.heldBytes
  }

  /** Reads the new records of `_schemas`. Rejects if its leader does not answer. */
  update(): Promise<void> {
    return this.#store.update()
  }

  /** Reads `_schemas`, and writes the taken ids that it lacks. Rejects with a RegistryError if that fails. */
  publishIds(): Promise<void> {
    return this.#store.publishIds()
  }

  /**
   * Registers the startup schemas from the configuration, one after another. If a schema cannot be registered, the
   * RegistryError names that schema's file or subject.
   */
  async registerAll(schemas: readonly StartSchema[]): Promise<void> {
    const earlier: EarlierSchema[] = []
    for (const schema of schemas) {
      try {
        const decide = register(this.#jobs, subjectOf(schema.subject), requestOf(schema, earlier))
        const { schemaType, version } = await this.#store.write(decide)
        earlier.push({ ...schema, schemaType, version })
      } catch (error) {
        if (error instanceof RegistryError)
          error.message = `${schema.file ?? `The schema of subject ${schema.subject}`}: ${error.message}`
        throw error
      }
    }
  }

  /**
   * Imports schema versions and settings from another registry. Schema ids are kept. Throws a RegistryError
   * if the import fails, for example because an id is already used by another schema.
   */
  importAll(imported: ImportedRegistry): Promise<void> {
    return importRegistry(this.#store, imported)
  }

  /** Tells the registry that the `_schemas` topic is about to be deleted on purpose, which needs no warning. */
  expectDeletion(): void {
    this.#store.expectDeletion()
  }

  close(): void {
    this.#store.close()
  }
}

function lookupIn(store: Store): SchemaLookup {
  // Runs `find` on this node's copy of the `_schemas` topic. An outdated copy cannot prove that an item does not exist.
  // So if nothing is found and the copy may be outdated, the promise rejects instead of resolving to undefined.
  const read = <T>(find: (state: RegistryState) => T | undefined): Promise<T | undefined> =>
    store
      // Report a missing item as a 404. `store.read` turns the 404 into an "unavailable" error if this node's copy of
      // the `_schemas` topic may be outdated.
      .read((state) => find(state) ?? Promise.reject(schemaNotFound()))
      .catch((error: RegistryError) => (error.status === 404 ? undefined : Promise.reject(error)))
  // Looks in the local copy of `_schemas` first, and reads the topic only on a miss. Even an outdated copy is safe
  // here, because the schema of an id never changes.
  const knownOrRead = (find: (state: RegistryState) => Version | undefined) =>
    (store.known && find(store.known)) ?? read(find)
  return {
    byId: (id) => knownOrRead((state) => state.byId(id)),
    byGuid: (guid) => knownOrRead((state) => state.byGuid(guid)),
    byVersion: (subject, version) => read((state) => state.find(state.resolve(subject), version, version !== 'latest')),
    subjectsOf: (schema) => read((state) => usesOf(state, schema)?.map(({ subject }) => subject)),
    versionsOf: (schema) =>
      read((state) => usesOf(state, schema)?.map(({ subject, version }) => ({ subject, version }))),
  }
}

function usesOf(state: RegistryState, schema: Parameters<SchemaLookup['versionsOf']>[0]) {
  const found = 'id' in schema ? state.byId(schema.id) : state.byGuid(schema.guid)
  return found && state.usesOf(found)
}
