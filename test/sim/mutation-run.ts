import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { MUTATIONS, type Mutation } from './mutations.ts'
import { DISK_CRASH_MINUTES, GROUP_MINUTES } from './options.ts'
import { runPool, type SeedReport } from './pool.ts'

export interface MutationOptions {
  readonly seed: number
  /** The maximum number of simulation runs, each with its own seed, that may be used to find one inserted bug. */
  readonly seeds: number
  readonly minutes: number
  readonly jobs: number
  readonly brokers: number | undefined
  readonly transactions: boolean
  /**
   * The names of the bugs to insert into the program. If the list is empty, all bugs that mutations.ts defines are
   * tried.
   */
  readonly names: readonly string[]
  print(line: string): void
}

const REPOSITORY = resolve(import.meta.dirname, '../../..')

/**
 * Tests the simulator itself. Each bug from mutations.ts is inserted into a copy of the program, and that copy is
 * simulated with different seeds until a run fails. Returns true if every bug is found.
 */
export async function runMutations(options: MutationOptions): Promise<boolean> {
  const { names } = options
  const unknown = names.filter((name) => MUTATIONS.every((mutation) => mutation.name !== name))
  if (unknown.length > 0)
    throw new Error(`unknown mutation ${unknown.join(', ')}: see test/sim/mutations.ts for the names`)
  const chosen = MUTATIONS.filter(({ name }) => names.length === 0 || names.includes(name))
  let missed = 0
  for (const mutation of chosen) {
    const folder = await applyMutation(mutation)
    try {
      if (!(await findMutation(mutation, join(folder, 'dist/test/sim/worker.js'), options))) missed++
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  }
  options.print(`${chosen.length - missed} of ${chosen.length} mutations were found`)
  return missed === 0
}

async function findMutation({ name, needs }: Mutation, worker: string, options: MutationOptions): Promise<boolean> {
  const { seed, seeds, minutes, jobs, brokers, print } = options
  const transactions = needs === 'transactions' || options.transactions
  const cleanup = needs === 'cleanup'
  const crashPoints = needs === 'crash points'
  const tasks = Array.from({ length: seeds }, (_, index) => ({
    seed: seed + index,
    minutes: needs === 'groups' ? GROUP_MINUTES : needs === 'disk crashes' ? DISK_CRASH_MINUTES : minutes,
    brokers,
    transactions,
    cleanup,
    groups: needs === 'groups',
    diskCrashes: needs === 'disk crashes',
    crashPoints,
  }))
  let done = 0
  const failed: SeedReport[] = []
  const report = (result: SeedReport) => {
    done++
    if (result.violation) failed.push(result)
    return failed.length > 0
  }
  await runPool({ jobs, tasks, worker, report })
  const { isFound, text } = verdictOf(failed, done)
  print(`${name}: ${text}`)
  return isFound
}

/**
 * Decides whether the simulator has detected a deliberately inserted bug. A crashed or hung worker process proves
 * nothing: the inserted code may simply have failed to load.
 */
export function verdictOf(failed: readonly Pick<SeedReport, 'seed' | 'violation'>[], seeds: number) {
  const finding = failed.find(({ violation }) => violation?.kind !== 'crash')
  const { seed, violation } = finding ?? failed[0] ?? {}
  const why = violation && `seed ${seed}: ${violation.kind}: ${violation.message.split('\n')[0]!.slice(0, 200)}`
  if (finding) return { isFound: true, text: `found after ${seeds} seeds, by ${why}` }
  return { isFound: false, text: `NOT found in ${seeds} seeds${why ? `; stopped by ${why}` : ''}` }
}

/** Copies the compiled program to a temporary folder and inserts the bug. Returns the folder. */
async function applyMutation({ patches }: Mutation): Promise<string> {
  const { toJavaScript } = await import(pathToFileURL(join(REPOSITORY, 'scripts/compile.js')).href)
  const folder = mkdtempSync(join(tmpdir(), 'odradek-mutation-'))
  for (const part of ['dist/src', 'dist/protocol', 'dist/test/sim', 'package.json']) {
    cpSync(join(REPOSITORY, part), join(folder, part), { recursive: true })
  }
  symlinkSync(join(REPOSITORY, 'node_modules'), join(folder, 'node_modules'))
  for (const file of new Set(patches.map((patch) => patch.file))) {
    const target = join(folder, 'dist', file.replace(/\.ts$/, '.js'))
    if (!existsSync(target)) throw new Error(`${target} is missing: run npm run build`)
    writeFileSync(target, (await toJavaScript(mutated(file, patches), file)).code)
  }
  return folder
}

/** Applies the patches to a source file. @throws Error unless each replaced text occurs exactly once */
export function mutated(file: string, patches: Mutation['patches']): string {
  let source = readFileSync(join(REPOSITORY, file), 'utf8')
  for (const { find, replace } of patches.filter((patch) => patch.file === file)) {
    const parts = source.split(find)
    if (parts.length !== 2)
      throw new Error(`${file} must contain this text once, but has it ${parts.length - 1} times: ${find}`)
    source = parts.join(replace)
  }
  return source
}
