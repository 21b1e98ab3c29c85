import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gunzipSync } from 'node:zlib'

const FIXTURES = fileURLToPath(new URL('../fixtures/released', import.meta.url))

/** Maps the commit of each Odradek release to a folder with the data that it has stored. */
export const RELEASES: ReadonlyMap<string, string> = new Map(
  readdirSync(FIXTURES).map((commit) => [commit, join(FIXTURES, commit)]),
)

/** Returns the sorted lines of `state.txt`, which the first releases lack. */
export const storedState = (folder: string): string[] =>
  existsSync(join(folder, 'state.txt')) ? readReleaseFile(folder, 'state.txt').trim().split(/\r?\n/).sort() : []

/** Reads a text file of a release. The file may be compressed with gzip. */
export function readReleaseFile(folder: string, name: string): string {
  const path = join(folder, name)
  return String(existsSync(path) ? readFileSync(path) : gunzipSync(readFileSync(`${path}.gz`)))
}
