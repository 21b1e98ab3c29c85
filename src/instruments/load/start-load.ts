// This module holds the small part of the `--load` feature that is imported whenever a broker starts. The code that
// reads and loads a dump is imported only when it is needed.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Dump } from '../../dump/reader.ts'
import { ConfigError } from '../../node/config/config-sources.ts'

/**
 * Returns the path of the marker file for an unfinished load of a dump. The file is created before the load changes
 * anything, and exists until the load is complete.
 */
export const unfinishedLoadFile = (dataDir: string): string => join(dataDir, 'unfinished-load.json')

/** Opens the dump that the option `load` names, and verifies all its files. Throws a ConfigError if it is damaged. */
export async function maybeOpenDump(dir: string | undefined): Promise<Dump | undefined> {
  if (dir === undefined) return undefined
  if (typeof dir !== 'string' || dir === '')
    throw new ConfigError('load must be the path of a directory that odradek dump has written')
  const { Dump } = await import('../../dump/reader.ts')
  return Dump.open(dir).catch((cause: Error) => Promise.reject(new ConfigError(cause.message, { cause })))
}

/** Throws a ConfigError if a start without a dump would serve the half-filled topics of an interrupted load. */
export function refuseUnfinishedLoad(dataDir: string, dump: Dump | undefined): void {
  const file = unfinishedLoadFile(dataDir)
  if (dump !== undefined || !existsSync(file)) return
  throw new ConfigError(
    `An earlier start was interrupted while it loaded a dump, so topics may lack records: ` +
      `start with the same --load again, or remove ${file} to keep the topics as they are.`,
  )
}
