// The option `--load` fills a broker with the data exported by `odradek dump`. This module holds the small part of that
// feature that every broker needs at startup. The other modules of the feature are imported only when they are needed.
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Dump } from '../../dump/reader.ts'
import { ConfigError } from '../../node/config/config-sources.ts'

/**
 * Returns the path of the marker file which shows that an import of `odradek dump` files is unfinished. The marker is
 * created before the import changes any of the dump's topics, and exists until the import is complete.
 */
export const unfinishedLoadFile = (dataDir: string): string => join(dataDir, 'unfinished-load.json')

/**
 * If the option `load` is set, opens the directory that it names and verifies all files in that directory. The files
 * must have been written by `odradek dump`. Throws a ConfigError if they are damaged.
 */
export async function maybeOpenDump(dir: string | undefined): Promise<Dump | undefined> {
  if (dir === undefined) return undefined
  if (typeof dir !== 'string' || dir === '')
    throw new ConfigError('load must be the path of a directory that odradek dump has written')
  const { Dump } = await import('../../dump/reader.ts')
  return Dump.open(dir).catch((cause: Error) => Promise.reject(new ConfigError(cause.message, { cause })))
}

/**
 * Throws a ConfigError if an earlier import of `odradek dump` files was interrupted, and the broker is now being
 * started without `--load`. The broker would otherwise serve topics that lack some of their records.
 */
export function refuseUnfinishedLoad(dataDir: string, dump: Dump | undefined): void {
  const file = unfinishedLoadFile(dataDir)
  if (dump !== undefined || !existsSync(file)) return
  throw new ConfigError(
    `An earlier start was interrupted while it loaded a dump, so topics may lack records: ` +
      `start with the same --load again, or remove ${file} to keep the topics as they are.`,
  )
}
