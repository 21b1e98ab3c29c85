// The options `--load` and `--restore` fill a cluster from a backup. This module holds the small part of them that every
// broker needs at startup. The other modules are imported only when they are needed.
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { type BrokerConfig, resolveConfig } from '../../node/config/config.ts'
import { ConfigError } from '../../node/config/config-sources.ts'
import type { RestoreChoices } from '../../tiered/restore/plan.ts'
import type { Dump } from '../dump/reader.ts'

/**
 * Returns the path of a marker file that reveals an interrupted import of a dump. The file is created before the import
 * changes any topic, and is deleted when the import is complete.
 */
export const unfinishedLoadFile = (dataDir: string): string => join(dataDir, 'unfinished-load.json')

/** Ends the name of the file that marks a dump which was loaded while no registry ran. */
export const WITHOUT_SCHEMAS = '.without-schemas'

/** What a cluster is brought back from. At least one of the two is given. */
export interface Backup {
  readonly dump?: Dump | undefined
  /** Brings the topics of tiered storage back, before the dump is loaded. */
  readonly restore?: RestoreChoices | undefined
}

type ConfigSources = Parameters<typeof resolveConfig>[0]

/**
 * Returns the backup that the options `load` and `restore` name, if any. Verifies the dump, and throws a ConfigError if
 * a file is damaged.
 */
export async function maybeOpenBackup(
  load: string | undefined,
  restore: Backup['restore'],
  sources: ConfigSources,
): Promise<Backup | undefined> {
  if (load === undefined) return restore && { restore }
  return { dump: await openDump(load, sources), restore }
}

async function openDump(dir: string, sources: ConfigSources): Promise<Dump> {
  if (typeof dir !== 'string' || dir === '')
    throw new ConfigError('load must be the path of a directory that odradek dump has written')
  const { Dump } = await import('../dump/reader.ts')
  const access = () => ({ settings: resolveConfig(sources).ofStore.settings, environment: sources.environment })
  return Dump.open(dir, access).catch((cause: Error) => Promise.reject(new ConfigError(cause.message, { cause })))
}

/**
 * An interrupted `--load` can leave topics with only part of their records. In that case this function throws a
 * ConfigError, unless the broker is being started with `--load` again to redo the import.
 */
export function refuseUnfinishedLoad(dataDir: string, backup: Backup | undefined, config: BrokerConfig): void {
  if (backup?.dump !== undefined) return
  if (config['odradek.schema.registry.listener'] !== null) refuseMissingSchemas(dataDir)
  const file = unfinishedLoadFile(dataDir)
  if (!existsSync(file)) return
  throw new ConfigError(
    `An earlier start was interrupted while it loaded a dump, so topics may lack records: ` +
      `start with the same --load again, or remove ${file} to keep the topics as they are.`,
  )
}

function refuseMissingSchemas(dataDir: string): void {
  const names = existsSync(dataDir) ? readdirSync(dataDir) : []
  const marker = names.find((name) => name.endsWith(WITHOUT_SCHEMAS))
  if (marker !== undefined)
    throw new ConfigError(
      'An earlier start loaded a dump without its schemas, so the registry could not decode its records: ' +
        `start with the same --load again, or remove ${join(dataDir, marker)} to go on without them.`,
    )
}
