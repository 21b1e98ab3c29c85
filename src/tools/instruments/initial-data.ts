import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import type { NodeSetup } from '../../node/config/options.ts'
import type { Dump } from '../dump/reader.ts'
import { prepareRegistry } from './cluster-admin.ts'
import { ClusterView } from './cluster-view.ts'
import { writeSeeds } from './seeds.ts'
import { Waits } from './waits.ts'

/**
 * The data that the user has configured for a new cluster: topics, schemas, and the files written by `odradek dump`.
 * The cluster is filled with this data at startup, and whenever a test calls `reset()`.
 */
export interface InitialData extends Pick<NodeSetup, 'topics' | 'schemas' | 'clientHold'> {
  readonly dump?: Dump | undefined
  /** Brings the topics of tiered storage back, before the dump is loaded. */
  readonly restore?: { readonly owner: string | undefined; readonly acceptsLoss: boolean } | undefined
  /**
   * The broker's data directory. After the output of `odradek dump` has been imported, a marker file in this directory
   * keeps a restarted broker from repeating the import. If no directory is given, the import always runs.
   */
  readonly dataDir?: string | undefined
}

export type SetupWithDump = NodeSetup & Pick<InitialData, 'dump' | 'restore'>

/**
 * Fills a cluster with its initial data. It imports the files written by `odradek dump`, registers the configured
 * schemas, and writes each topic's initial records. The import comes first, since it must preserve the original offsets
 * and schema ids. The topics in `data.topics` must exist already.
 *
 * @throws ConfigError
 */
export async function writeInitialData(view: ClusterView, system: System, data: InitialData, logger: Logger) {
  const { topics, schemas, dump, restore, dataDir } = data
  const isRestored = restore !== undefined
  if (isRestored) await (await import('./load-dump/restore.ts')).restoreTopics(view, system, data, logger)
  else if (data.clientHold === undefined) suggestRestore(view, logger)
  if (dump !== undefined)
    await (await import('./load-dump/load.ts')).loadDump(view, { system, dump, dataDir, isRestored, logger })
  if (schemas !== undefined) await prepareRegistry(view, schemas)
  await writeSeeds(view, topics, system.clock.wallMs(), logger)
}

/** Does not wait for the store. A node that holds its clients back may be part of a cluster that another node restores. */
function suggestRestore({ brokers: [broker] }: ClusterView, logger: Logger): void {
  if (!broker?.awaitsLoad) void broker?.tiering?.restoreHint().then((hint) => hint && logger.warn(hint))
}

/** Returns a view of the cluster that is used only to write its initial data. */
export const startView = ({ timers }: System, nodes: ClusterView['nodes']): ClusterView =>
  new ClusterView(nodes, new Waits(timers, () => {}))

/**
 * Returns a copy of `setup` that makes the node write the initial schemas and records before it serves clients. The
 * node must be the leader of every partition that receives records.
 */
export function withInitialData(setup: SetupWithDump, system: System, logger: Logger): NodeSetup {
  // When a dump (the output of `odradek dump`) is imported, register the configured schemas only after the import.
  // Otherwise they could take ids that belong to the dump's schemas.
  const [ofNode, afterDump] = setup.dump === undefined ? [setup.schemas, undefined] : [undefined, setup.schemas]
  const data = { ...setup, schemas: afterDump, dataDir: setup.dataDirs[0] }
  return {
    ...setup,
    schemas: ofNode,
    loadsDump: (setup.dump ?? setup.restore) !== undefined,
    beforeServing: (node) =>
      writeInitialData(
        startView(system, () => [node]),
        system,
        data,
        logger,
      ),
  }
}
