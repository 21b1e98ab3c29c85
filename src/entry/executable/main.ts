// The script that Node runs inside the single executable. Worker threads, native codecs and the web console need files
// on disk. The script therefore unpacks the npm package from the executable's assets, and then runs the package as `npx
// odradek` does.
import { createRequire } from 'node:module'
import { isAbsolute, join } from 'node:path'
import { getAsset, getRawAsset } from 'node:sea'
import { unpackSomewhere } from './cache-directory.ts'
import { INDEX_ASSET, type ProgramIndex, unpack } from './unpack.ts'

const ENTRY = join('bin', 'odradek.js')

/**
 * Returns the path of the entry script. If necessary, the npm package that is embedded in this executable is first
 * unpacked to disk.
 */
function entryScript(): string {
  // The single executable normally unpacks its scripts to disk first. A child of `child_process.fork` skips that step,
  // because its first argument is the path of the parent's unpacked entry script.
  const first = process.argv[2]
  // Remove the script's path from `process.argv`, so that it is not parsed as a command-line argument.
  if (process.send !== undefined && first !== undefined && isAbsolute(first) && first.endsWith(ENTRY))
    return process.argv.splice(2, 1)[0]!
  const { name, files } = JSON.parse(getAsset(INDEX_ASSET, 'utf8')) as ProgramIndex
  const compressed = (path: string) => new Uint8Array(getRawAsset(path) as ArrayBuffer)
  return join(
    unpackSomewhere(name, (directory) => unpack(directory, files, compressed)),
    ENTRY,
  )
}

function run(): void {
  let entry: string
  try {
    entry = entryScript()
  } catch (error) {
    process.stderr.write(`odradek: ${(error as Error).message}\n`)
    process.exitCode = 1
    return
  }
  process.argv[1] = entry
  const load = createRequire(entry)
  load('../own-packages.cjs')
  load(entry)
}

run()
