// `npm run planted-bugs` checks that the tests catch bugs. See README.md in this folder.
import { randomInt } from 'node:crypto'
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { KNOWN_BUGS, type KnownBug } from './bugs.ts'
import { Copy } from './copy.ts'
import { bugsIn, type DrawnBug, draw } from './draw.ts'
import { runDrawnBugs } from './drawn-run.ts'
import { runKnownBugs } from './known-run.ts'

/** The folders that guard data. */
const FOLDERS = [
  'log',
  'replica',
  'raft',
  'quorum',
  'controller',
  'coordinator',
  'tiered',
  'clients',
  'journal',
  'node/storage',
  'node/recovery',
]
const QUICK_TESTS = [...FOLDERS, 'api', 'node', 'security'].map((folder) => `test/${folder}`)
/** The other long tests start the bundled program, which has no switches for bugs. */
const LONG_TESTS = [...FOLDERS, 'security', 'scenarios', 'sim/crash-points'].map((folder) => `test/${folder}`)

/** Returns whether `name` is the place itself, or a file, line or bug in it. */
const isIn = (place: string, name: string): boolean =>
  name === place || ['/', ':'].some((separator) => name.startsWith(place.replace(/\/$/, '') + separator))

function wholeNumber(flag: string, text: string | undefined, fallback: number): number {
  if (text === undefined) return fallback
  if (!/^[1-9]\d*$/.test(text)) throw new Error(`--${flag} ${text}: expected a whole number above 0`)
  return Number(text)
}

function knownBug(name: string): KnownBug {
  const bug = KNOWN_BUGS.find((each) => each.name === name)
  if (!bug) throw new Error(`unknown bug ${name}: see test/planted/bugs.ts for the names`)
  return bug
}

function bugsAt(copy: Copy, places: readonly string[]): DrawnBug[] {
  const bugs = copy.files
    .filter((file) => file.endsWith('.ts') && places.some((place) => isIn(place, file) || isIn(file, place)))
    .flatMap((file) => bugsIn(file, copy.read(file)))
  const empty = places.find((place) => !bugs.some(({ name }) => isIn(place, name)))
  if (empty !== undefined) throw new Error(`${empty} has no statement, condition or comparison to change`)
  return bugs.filter(({ name }) => places.some((place) => isIn(place, name)))
}

function roundsOf(copy: Copy, named: readonly string[] | undefined): string[][] {
  const testsIn = (places: readonly string[]) =>
    copy.files.filter((file) => file.endsWith('.test.ts') && places.some((place) => isIn(place, file)))
  const empty = named?.find((place) => testsIn([place]).length === 0)
  if (empty !== undefined) throw new Error(`--tests ${empty}: there are no tests`)
  const isLong = (file: string) => file.endsWith('.long.test.ts')
  return [testsIn(named ?? QUICK_TESTS).filter((file) => !isLong(file)), testsIn(named ?? LONG_TESTS).filter(isLong)]
}

async function main(): Promise<void> {
  const text = { type: 'string' } as const
  const { values, positionals } = parseArgs({
    options: { draw: text, seed: text, seeds: text, seconds: text, jobs: text, tests: { ...text, multiple: true } },
    allowPositionals: true,
  })
  const count = wholeNumber('draw', values.draw, Number.POSITIVE_INFINITY)
  const seed = wholeNumber('seed', values.seed, randomInt(1, 2 ** 31))
  const seeds = wholeNumber('seeds', values.seeds, 1000)
  const seconds = wholeNumber('seconds', values.seconds, 20)
  const jobs = wholeNumber('jobs', values.jobs, availableParallelism())
  const copy = new Copy()
  process.on('exit', () => copy.remove())
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))
  if (values.draw === undefined && !positionals.some((word) => word.includes('/'))) {
    const bugs = positionals.length > 0 ? positionals.map(knownBug) : KNOWN_BUGS
    if (!(await runKnownBugs(copy, bugs, { seed, seeds, jobs }))) process.exitCode = 1
    return
  }
  const possible = bugsAt(copy, positionals.length > 0 ? positionals : FOLDERS.map((folder) => `src/${folder}`))
  const bugs = draw(possible, count, seed)
  console.log(`# ${bugs.length} of ${possible.length} possible bugs, seed ${seed}`)
  await runDrawnBugs(copy, bugs, { rounds: roundsOf(copy, values.tests), seconds, jobs })
}

await main().catch((error: Error) => {
  console.error(error.message)
  process.exit(1)
})
