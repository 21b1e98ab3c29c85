import type { Logger } from '../base/logger.ts'
import type { System } from '../base/ports.ts'
import type { NodeSetup } from '../node/config/options.ts'
import { prepareRegistry } from './cluster-admin.ts'
import { ClusterView } from './cluster-view.ts'
import { writeSeeds } from './seeds.ts'
import { Waits } from './waits.ts'

/**
 * The topics, schemas and dump that the user passed in the start options. A cluster is filled with them at startup and
 * after each reset.
 */
export interface InitialData extends Pick<NodeSetup, 'topics' | 'schemas' | 'dump'> {
  /**
   * The data directory in which the load of the dump is recorded, so that a restart does not load it again. It is
   * undefined during a reset, which always loads the dump.
   */
  readonly dataDir?: string | undefined
}

/**
 * Loads the dump, registers the schemas, and writes the topics' initial records (seeds). The dump comes first, since
 * its offsets and schema ids are fixed. The topics that the start options name must exist already.
 *
 * @throws ConfigError
 */
export async function writeInitialData(view: ClusterView, system: System, data: InitialData, logger: Logger) {
  const { topics, schemas, dump, dataDir } = data
  if (dump !== undefined) await (await import('./load/load.ts')).loadDump(view, { system, dump, dataDir, logger })
  if (schemas !== undefined) await prepareRegistry(view, schemas)
  await writeSeeds(view, topics, system.clock.wallMs(), logger)
}

/** Returns a view of the cluster that is used only to write its initial data. */
export const startView = ({ timers }: System, nodes: ClusterView['nodes']): ClusterView =>
  new ClusterView(nodes, new Waits(timers, () => {}))

/**
 * Returns a copy of `setup` that makes the node write the initial schemas and records before it serves clients. The
 * node must be the leader of every partition that receives records.
 */
export function withInitialData(setup: NodeSetup, system: System, logger: Logger): NodeSetup {
  // If there is a dump, register the schemas of the start options only after it is loaded. The node would register them
  // earlier, and could use up schema ids that the dump needs.
  const [ofNode, afterDump] = setup.dump === undefined ? [setup.schemas, undefined] : [undefined, setup.schemas]
  const data = { ...setup, schemas: afterDump, dataDir: setup.dataDirs[0] }
  return {
    ...setup,
    schemas: ofNode,
    beforeServing: (node) =>
      writeInitialData(
        startView(system, () => [node]),
        system,
        data,
        logger,
      ),
  }
}
