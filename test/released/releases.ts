import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { gunzipSync } from 'node:zlib'

const FIXTURES = resolve('test/fixtures/released')

/** The folder with the saved flags and data directories of each release, keyed by the release's commit. */
export const RELEASES: ReadonlyMap<string, string> = new Map(
  readdirSync(FIXTURES).map((commit) => [commit, join(FIXTURES, commit)]),
)

/** Reads a text file of a release. The file may be compressed with gzip. */
export function readReleaseFile(folder: string, name: string): string {
  const path = join(folder, name)
  return String(existsSync(path) ? readFileSync(path) : gunzipSync(readFileSync(`${path}.gz`)))
}

/**
 * Reads the text file `name` from the folder of each release, and returns all lines without duplicates. A folder that
 * lacks the file, as that of an older release may, is skipped.
 */
export function releasedLines(name: string, folders: Iterable<string> = RELEASES.values()): string[] {
  const having = [...folders].filter((folder) => existsSync(join(folder, name)))
  return [...new Set(having.flatMap((folder) => readReleaseFile(folder, name).trim().split(/\r?\n/)))]
}
