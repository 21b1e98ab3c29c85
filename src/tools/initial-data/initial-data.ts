import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { ConfigError } from '../../node/config/config-sources.ts'
import type { NodeSetup } from '../../node/config/options.ts'
import { prepareRegistry } from '../local-cluster/cluster-admin.ts'
import { ClusterView } from '../local-cluster/cluster-view.ts'
import { Waits } from '../local-cluster/waits.ts'
import type { StatedFormats } from '../records/stated-formats.ts'
import { type Backup, refuseUnfinishedLoad } from './backup.ts'
import { writeSeeds } from './seeds.ts'

/**
 * The data that the user has configured for a new cluster: topics, schemas, and the files written by `odradek dump`.
 * The cluster is filled with this data at startup, and whenever a test calls `reset()`.
 */
export interface InitialData extends Pick<NodeSetup, 'topics' | 'schemas' | 'clientHold'> {
  readonly backup?: Backup | undefined
  /** What the topics hold, for seeds, the controls and the console. */
  readonly formats?: StatedFormats | undefined
  /**
   * The broker's data directory. After the output of `odradek dump` has been imported, a marker file in this directory
   * keeps a restarted broker from repeating the import. If no directory is given, the import always runs.
   */
  readonly dataDir?: string | undefined
}

export interface SetupWithBackup extends NodeSetup, Pick<InitialData, 'backup' | 'formats'> {
  /** True if the backup is loaded only once the node serves requests, because followers must fetch the records. */
  readonly loadsWhileServing?: boolean
}

/**
 * Fills a cluster with its initial data. It imports the files written by `odradek dump`, registers the configured
 * schemas, and writes each topic's initial records. The import comes first, since it must preserve the original offsets
 * and schema ids. The topics in `data.topics` must exist already.
 *
 * @throws ConfigError
 */
export async function writeInitialData(view: ClusterView, system: System, data: InitialData, logger: Logger) {
  const { topics, schemas, backup: { dump, restore } = {}, dataDir } = data
  const restoring = restore && (await import('./restore.ts')).restoreTopics.bind(null, view, system, restore, logger)
  if (restoring === undefined && data.clientHold === undefined) suggestRestore(view, logger)
  if (dump === undefined) await restoring?.()
  else await (await import('./load-dump/load.ts')).loadDump(view, { system, dump, dataDir, restoring, logger })
  if (schemas !== undefined) await prepareRegistry(view, schemas)
  await writeSeeds(view, topics, system.clock.wallMs(), logger)
}

/** The brokers of a cluster run before its rehearsal begins, and would claim the store for such a topic. */
export function refuseTieredTopics({ topics, backup }: InitialData): void {
  const tiered = topics.find(({ configs }) => configs['remote.storage.enable']?.trim().toLowerCase() === 'true')
  if (tiered !== undefined && backup?.restore?.rehearses)
    throw new ConfigError(`A rehearsal cannot start with the tiered topic ${tiered.name}: create it afterwards.`)
}

/** Does not wait for the store. A node that holds its clients back may be part of a cluster that another node restores. */
function suggestRestore({ brokers: [broker] }: ClusterView, logger: Logger): void {
  if (!broker?.awaitsLoad) void broker?.tiering?.restoreHint().then((hint) => hint && logger.warn(hint))
}

/** Returns a view of the cluster that is used only to write its initial data. */
export const startView = ({ timers }: System, nodes: ClusterView['nodes'], formats?: StatedFormats): ClusterView =>
  new ClusterView(nodes, new Waits(timers, () => {}), undefined, formats)

/**
 * Returns a copy of `setup` that makes the node write the initial schemas and records before it serves clients. The
 * node must be the leader of every partition that receives records.
 *
 * @throws ConfigError if an earlier load was interrupted
 */
export function withInitialData(setup: SetupWithBackup, system: System, logger: Logger): NodeSetup {
  refuseUnfinishedLoad(setup.dataDirs[0]!, setup.backup, setup.config.values)
  const backup = setup.loadsWhileServing ? undefined : setup.backup
  // When a dump (the output of `odradek dump`) is imported, register the configured schemas only after the import.
  // Otherwise they could take ids that belong to the dump's schemas.
  const [ofNode, afterDump] = backup?.dump === undefined ? [setup.schemas, undefined] : [undefined, setup.schemas]
  const data = { ...setup, backup, schemas: afterDump, dataDir: setup.dataDirs[0] }
  return {
    ...setup,
    schemas: ofNode,
    loadsBackup: backup !== undefined,
    beforeServing: (node) =>
      writeInitialData(
        startView(system, () => [node], setup.formats),
        system,
        data,
        logger,
      ),
  }
}
