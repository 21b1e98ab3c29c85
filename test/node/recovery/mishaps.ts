import { cpSync, existsSync, readFileSync, renameSync, rmSync, statSync, truncateSync } from 'node:fs'
import { basename, dirname, extname, join } from 'node:path'
import * as fc from 'fast-check'
import { BATCH_OVERHEAD } from '../../../protocol/records/batch.ts'
import { runCommand } from '../../entry/cli/command.ts'
import { livePaths } from '../../live-paths.ts'
import { until } from '../../until.ts'

/** What a developer, git, tar or a cleaner does to files. The numbers choose among the files and within a file. */
export const mishaps = fc.record({
  action: fc.constantFrom('remove', 'empty', 'cut', 'roll back'),
  reach: fc.constantFrom('file', 'file', 'namesakes', 'extension', 'directory', 'node'),
  area: fc.constantFrom('metadata', 'segments', 'any'),
  choice: fc.noBias(fc.nat(9999)),
  percent: fc.noBias(fc.nat(99)),
})
type Mishap = typeof mishaps extends fc.Arbitrary<infer T> ? T : never

/** A checkout of an earlier commit. */
export const EVERYTHING = 'roll back everything'

export const filesIn = (dir: string): string[] =>
  livePaths(dir)
    .filter((name) => statSync(join(dir, name)).isFile())
    .sort()

const AREAS = {
  metadata: (file: string) => /__cluster_metadata|meta\.properties|bootstrap/.test(file) && !file.endsWith('index'),
  segments: (file: string) => file.endsWith('.log'),
  any: () => true,
}

/** Applies a mishap to `dir`, of which `earlier` is an earlier copy. Returns what it has done. */
export function apply(mishap: Mishap | typeof EVERYTHING, dir: string, earlier: string): string {
  if (mishap === EVERYTHING) {
    rmSync(dir, { recursive: true })
    cpSync(earlier, dir, { recursive: true })
    return mishap
  }
  const { action, reach, area, choice, percent } = mishap
  const files = filesIn(dir)
  const candidates = files.filter(AREAS[area])
  const chosen = candidates[choice % candidates.length]
  if (chosen === undefined) return 'nothing'
  const tree = reach === 'node' ? dirname(dirname(chosen)) : dirname(chosen)
  if ((reach === 'directory' || reach === 'node') && (action === 'remove' || action === 'roll back') && tree !== '.') {
    rmSync(join(dir, tree), { recursive: true })
    if (action === 'roll back' && existsSync(join(earlier, tree)))
      cpSync(join(earlier, tree), join(dir, tree), { recursive: true })
    return `${action} ${tree}`
  }
  const keyOf = { file: String, namesakes: basename, extension: extname, directory: dirname, node: dirname }[reach]
  for (const name of files.filter((file) => keyOf(file) === keyOf(chosen))) {
    const file = join(dir, name)
    if (action === 'empty') truncateSync(file)
    else if (action === 'cut') truncateSync(file, Math.floor((statSync(file).size * percent) / 100))
    else if (action === 'roll back' && existsSync(join(earlier, name))) cpSync(join(earlier, name), file)
    else rmSync(file)
  }
  return `${action} ${percent}% ${reach} ${chosen}`
}

/** Returns the values like `<orders 7>` in the whole batches of the segments that `isWanted` accepts. */
export function intactValues(dir: string, isWanted: (file: string) => boolean = () => true): Set<string> {
  const values = new Set<string>()
  for (const file of filesIn(dir).filter((name) => name.endsWith('.log') && isWanted(name))) {
    const bytes = readFileSync(join(dir, file))
    let end = 0
    while (end + BATCH_OVERHEAD <= bytes.length) {
      const sizeInBytes = bytes.readInt32BE(end + 8) + 12
      if (sizeInBytes < BATCH_OVERHEAD || end + sizeInBytes > bytes.length) break
      end += sizeInBytes
    }
    for (const [value] of bytes.toString('latin1', 0, end).matchAll(/<\w+ \d+>/g)) values.add(value)
  }
  return values
}

/** Copies the directory of a running broker, which gives what a kill leaves. The thread pool may rename a file meanwhile. */
export function copyRunning(dir: string, to: string): void {
  const filter = (file: string) => !/\.(lock|tmp|part)$/.test(file)
  cpSync(dir, to, { recursive: true, preserveTimestamps: true, filter })
}

export type Ending = 'stop' | 'kill'

/** Ends a broker, and leaves its directory as that ending does. */
export async function end(broker: { stop(): Promise<void> }, dir: string, ending: Ending): Promise<void> {
  if (ending === 'stop') return broker.stop()
  copyRunning(dir, `${dir}.killed`)
  await broker.stop()
  rmSync(dir, { recursive: true })
  renameSync(`${dir}.killed`, dir)
}

/** Replaces the metadata log of every node in `dir` by that of the earlier copy. */
export function rollBackMetadata(dir: string, earlier: string): void {
  for (const log of new Set(
    filesIn(dir)
      .map(dirname)
      .filter((name) => basename(name) === '__cluster_metadata-0'),
  )) {
    rmSync(join(dir, log), { recursive: true })
    cpSync(join(earlier, log), join(dir, log), { recursive: true })
  }
}

/** Returns the files of `before` that `dir` lacks, or has with another content. */
export const changedFiles = (dir: string, before: string): string[] =>
  filesIn(before).filter(
    (name) => !existsSync(join(dir, name)) || !readFileSync(join(dir, name)).equals(readFileSync(join(before, name))),
  )

/** Returns all names below `dir`, each file with its bytes. */
export const contentOf = (dir: string): string[] =>
  livePaths(dir)
    .sort()
    .map((name) => (statSync(join(dir, name)).isFile() ? `${name} ${readFileSync(join(dir, name), 'hex')}` : name))

/** Accepts the loss of all records that the nodes which run on these directories cannot repair. */
export async function acceptLosses(broker: { bootstrapServers: string }, ...dirs: string[]): Promise<void> {
  await runCommand(['scrub', '-b', broker.bootstrapServers])
  process.exitCode = undefined
  for (const dir of dirs)
    await until(async () => (await runCommand(['storage', 'accept-loss', '-d', dir, '--execute'])).code === 0)
}
