// Measures the tests by drawn bugs. One run without a bug shows which tests reach each bug, and only those are tried.
import { pathToFileURL } from 'node:url'
import type { Copy } from './copy.ts'
import { type DrawnBug, withSwitches } from './draw.ts'
import { type PassedTest, TestRunner } from './test-runner.ts'

interface DrawOptions {
  /** The test files of each round. A round gets the bugs that have survived the rounds before it. */
  readonly rounds: readonly (readonly string[])[]
  /** No further file is tried on a bug after this much CPU time in a round. */
  readonly seconds: number
  readonly jobs: number
}

interface TestFile {
  readonly file: string
  readonly tests: readonly PassedTest[]
}

type Runner = Pick<TestRunner, 'firstFailure' | 'stop'>

/** About what it costs to evaluate a test file again. */
const LOAD_MS = 30

export async function runDrawnBugs(copy: Copy, bugs: readonly DrawnBug[], options: DrawOptions): Promise<void> {
  const header = `import * as planted from "${pathToFileURL(copy.path('test/planted/switches.ts'))}";`
  for (const [file, ofFile] of Map.groupBy(bugs, (bug) => bug.file))
    copy.write(file, header + withSwitches(copy.read(file), ofFile))
  const runners = Array.from({ length: options.jobs }, () => new TestRunner(copy))
  const survivors = new Set(bugs)
  for (const files of options.rounds) {
    if (files.length === 0 || survivors.size === 0) continue
    console.log(`# finding the tests in ${files.length} files that reach ${survivors.size} bugs`)
    const surveyed: TestFile[] = []
    await shareOut(runners, files, async (runner, file) => {
      const tests = await runner.survey(file)
      if (tests.length === 0) console.log(`# no test of ${file} passes without a bug`)
      surveyed.push({ file, tests })
    })
    await shareOut(runners, [...survivors], async (runner, bug) => {
      if (await isCaught(runner, bug, likeliestFirst(bug, surveyed), options.seconds)) survivors.delete(bug)
    })
  }
  for (const runner of runners) runner.stop()
  for (const { name, code } of survivors) console.log(`SURVIVED ${name}  ${code}`)
  console.log(`${bugs.length - survivors.size} of ${bugs.length} bugs were caught`)
}

async function shareOut<T>(
  runners: readonly TestRunner[],
  items: readonly T[],
  work: (runner: TestRunner, item: T) => Promise<void>,
): Promise<void> {
  const waiting = items.values()
  await Promise.all(
    runners.map(async (runner) => {
      for (const item of waiting) await work(runner, item)
    }),
  )
}

const costMs = ({ tests }: TestFile): number => tests.reduce((sum, test) => sum + test.cpuMs, LOAD_MS)

/** Returns the tests that reach a bug. Cheap files come first, and those whose path shares words with the bug's. */
function likeliestFirst(bug: DrawnBug, surveyed: readonly TestFile[]): TestFile[] {
  const words = [...new Set(bug.file.split(/\W/))]
  const rank = (each: TestFile) => costMs(each) / 5 ** words.filter((word) => each.file.includes(word)).length
  return surveyed
    .map(({ file, tests }) => ({ file, tests: tests.filter(({ reached }) => reached.includes(bug.name)) }))
    .filter(({ tests }) => tests.length > 0)
    .sort((one, other) => rank(one) - rank(other))
}

async function isCaught(runner: Runner, bug: DrawnBug, files: readonly TestFile[], seconds: number): Promise<boolean> {
  let spentMs = 0
  let tried = 0
  for (const each of files) {
    if (spentMs > seconds * 1000) break
    const test = await catchingTest(runner, each, bug.name)
    if (test) {
      console.log(`${bug.name}: caught by ${each.file}, "${test.title}"`)
      return true
    }
    spentMs += costMs(each)
    tried++
  }
  console.log(
    `${bug.name}: ${tried === 0 ? 'not reached' : `passed ${tried} of the ${files.length} files that reach it`}`,
  )
  return false
}

/**
 * Returns a test that fails with the bug, then passes without it, and then fails with it again. A single failure may
 * come from a busy machine, or from what an earlier bug has left in the process.
 */
export async function catchingTest(
  runner: Runner,
  { file, tests }: TestFile,
  bug: string,
): Promise<PassedTest | undefined> {
  const failed = await runner.firstFailure(file, tests, bug)
  if (!failed) return undefined
  const passes = async (active?: string) => (await runner.firstFailure(file, [failed], active)) === undefined
  let isSound = await passes()
  if (!isSound) {
    runner.stop()
    // A test that passes only the first time in a process would seem to catch every bug.
    isSound = (await passes()) && (await passes())
  }
  if (isSound && !(await passes(bug))) return failed
  return catchingTest(runner, { file, tests: tests.slice(tests.indexOf(failed) + 1) }, bug)
}
