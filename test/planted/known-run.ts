// Inserts the bugs of bugs.ts one at a time, and expects their tests or the simulator to fail.
import { spawnSync } from 'node:child_process'
import { parseOptions } from '../sim/options.ts'
import { runPool, type SeedReport } from '../sim/pool.ts'
import type { KnownBug } from './bugs.ts'
import type { Copy } from './copy.ts'

interface SimulatorLimits {
  readonly seed: number
  readonly seeds: number
  readonly jobs: number
}

interface Verdict {
  readonly isFound: boolean
  readonly isMissedBySimulator?: boolean
  readonly text: string
}

const MEASURED_SEEDS = 50

/** Returns whether all bugs were found. */
export async function runKnownBugs(copy: Copy, bugs: readonly KnownBug[], limits: SimulatorLimits): Promise<boolean> {
  ensurePassing(
    copy,
    bugs.flatMap(({ tests, ownTests }) => tests ?? ownTests ?? []),
  )
  let found = 0
  let missed = 0
  for (const bug of bugs) {
    const { isFound, isMissedBySimulator, text } = await find(copy, bug, limits)
    console.log(`${bug.name}: ${text}`)
    if (isFound) found++
    if (isFound && isMissedBySimulator) missed++
  }
  console.log(
    `${found} of ${bugs.length} known bugs were found, ${missed} of them only after the simulator had missed them`,
  )
  return found === bugs.length
}

async function withBug<T>(copy: Copy, bug: KnownBug, run: () => T | Promise<T>): Promise<T> {
  const sources = new Map(bug.patches.map(({ file }) => [file, copy.read(file)]))
  for (const [file, source] of sources) copy.write(file, patched(file, source, bug))
  const result = await run()
  for (const [file, source] of sources) copy.write(file, source)
  return result
}

async function find(copy: Copy, bug: KnownBug, limits: SimulatorLimits): Promise<Verdict> {
  const byTests = (tests: readonly string[]) => withBug(copy, bug, () => findByTests(copy, tests))
  if (bug.tests) return byTests(bug.tests)
  if (!bug.ownTests) return findBySimulator(copy, bug, limits)
  const simulated = await findBySimulator(copy, bug, { ...limits, seeds: Math.min(limits.seeds, MEASURED_SEEDS) })
  if (simulated.isFound) return simulated
  const { isFound, text } = await byTests(bug.ownTests)
  return { isFound, isMissedBySimulator: true, text: `${simulated.text}; in its own tests ${text}` }
}

/** Applies a bug's patches to one source file. @throws Error unless each replaced text occurs exactly once */
export function patched(file: string, source: string, { patches }: KnownBug): string {
  let text = source
  for (const { find, replace } of patches.filter((patch) => patch.file === file)) {
    const parts = text.split(find)
    if (parts.length !== 2)
      throw new Error(`${file} must contain this text once, but has it ${parts.length - 1} times: ${find}`)
    text = parts.join(replace)
  }
  return text
}

/** Runs the tests in files and folders, the long ones too. */
function runTests({ root, files }: Copy, places: readonly string[]) {
  const isNamed = (file: string) => places.some((place) => file === place || file.startsWith(`${place}/`))
  const tests = files.filter((file) => file.endsWith('.test.ts') && isNamed(file))
  return spawnSync(process.execPath, ['scripts/test.js', ...tests], { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 28 })
}

function ensurePassing(copy: Copy, tests: readonly string[]): void {
  if (tests.length === 0) return
  const { status, stdout, stderr } = runTests(copy, tests)
  if (status !== 0)
    throw new Error(`the tests fail even without a planted bug:\n${stdout.replace(/^ok .*\n/gm, '')}${stderr}`)
}

/** A crash does not count, because it may only mean that the changed file could not be loaded. */
function findByTests(copy: Copy, tests: readonly string[]): Verdict {
  const title = /^not ok \d+ - (.*?)(?: # time=.*)?$/m.exec(runTests(copy, tests).stdout)?.[1]
  return title === undefined ? { isFound: false, text: 'NOT found' } : { isFound: true, text: `found by "${title}"` }
}

type Result = Pick<SeedReport, 'seed' | 'violation'>
/** Runs seeds until one fails, and returns the results of those that have ended. */
type Simulate = (seeds: readonly number[]) => Promise<readonly Result[]>

/** The results without a bug, by flags and seeds. The first few seeds find most bugs. */
const soundResults = new Map<string, readonly Result[]>()

function findBySimulator(copy: Copy, bug: KnownBug, { seed, seeds, jobs }: SimulatorLimits): Promise<Verdict> {
  const simulate: Simulate = async (some) => {
    const tasks = some.map((one) => parseOptions(bug.simulatorFlags ?? [], one))
    const results: Result[] = []
    const report = (result: SeedReport) => {
      results.push(result)
      return results.some(({ violation }) => violation)
    }
    await runPool({ jobs, tasks, worker: copy.path('test/sim/worker.ts'), report })
    return results
  }
  const sound: Simulate = async (some) => {
    const key = JSON.stringify([bug.simulatorFlags, some])
    if (!soundResults.has(key)) soundResults.set(key, await simulate(some))
    return soundResults.get(key)!
  }
  const all = [...(bug.likelySeeds ?? []), ...Array.from({ length: seeds }, (_, index) => seed + index)]
  return searchSeeds(all, (some) => withBug(copy, bug, () => simulate(some)), sound)
}

/** Looks for a seed that fails with the bug, and passes without it. */
export async function searchSeeds(seeds: readonly number[], planted: Simulate, sound: Simulate): Promise<Verdict> {
  const left = new Set(seeds)
  const credited: Result[] = []
  let notes = ''
  while (left.size > 0 && credited.length === 0) {
    for (const result of await planted([...left])) {
      left.delete(result.seed)
      if (!result.violation) continue
      const [without] = await sound([result.seed])
      if (without!.violation) notes += `; seed ${result.seed} fails without the bug too`
      else credited.push(result)
    }
  }
  const { isFound, text } = verdictOf(credited, seeds.length - left.size)
  return { isFound, text: text + notes }
}

/**
 * Decides whether the simulator has detected a deliberately inserted bug. A crashed or hung worker process proves
 * nothing: the inserted code may simply have failed to load.
 */
export function verdictOf(failed: readonly Result[], seeds: number): Verdict {
  const finding = failed.find(({ violation }) => violation?.kind !== 'crash')
  const { seed, violation } = finding ?? failed[0] ?? {}
  const why = violation && `seed ${seed}: ${violation.kind}: ${violation.message.split('\n')[0]!.slice(0, 200)}`
  if (finding) return { isFound: true, text: `found after ${seeds} seeds, by ${why}` }
  return { isFound: false, text: `NOT found in ${seeds} seeds${why ? `; stopped by ${why}` : ''}` }
}
