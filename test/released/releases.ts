import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync } from 'node:zlib'

// This file runs from dist/test/released, also for suites that have another working directory.
const FIXTURES = fileURLToPath(new URL('../../../test/fixtures/released', import.meta.url))

/**
 * Maps the commit of each Odradek release to a folder of fixtures saved from that release: its command-line flags and
 * data directories.
 */
export const RELEASES: ReadonlyMap<string, string> = new Map(
  readdirSync(FIXTURES).map((commit) => [commit, join(FIXTURES, commit)]),
)

/** Reads a text file of a release. The file may be compressed with gzip. */
export function readReleaseFile(folder: string, name: string): string {
  const path = join(folder, name)
  return String(existsSync(path) ? readFileSync(path) : gunzipSync(readFileSync(`${path}.gz`)))
}

/**
 * Returns the distinct lines of the file `name` across all release folders. Older releases may lack the file, and are
 * then skipped.
 */
export function releasedLines(name: string, folders: Iterable<string> = RELEASES.values()): string[] {
  const having = [...folders].filter((folder) => existsSync(join(folder, name)))
  return [...new Set(having.flatMap((folder) => readReleaseFile(folder, name).trim().split(/\r?\n/)))]
}
