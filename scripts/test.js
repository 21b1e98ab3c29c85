// Runs the tests: `npm test`, or a part of them: `npm test -- test/api test/log/shared/tail.test.ts`.
// Files named *.long.test.ts start programs or whole clusters, or take seconds: `npm run test:long` runs only those.
// Loading the broker takes longer than most test files do, so many files share a process. The processes are plain Node:
// the runner of tap installs module hooks that make loading three times as slow.
import './cache-sources.js'
import './freshness.js'
import { existsSync, readdirSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { parseArgs } from 'node:util'
import { beginCoverage, reportCoverage } from './coverage.js'
import { importsAny, needs, runsAlone } from './test-needs.js'
import { isLong, runTestProcess } from './test-process.js'

/** A process is worth its start for this number of files. */
const MIN_FILES_PER_PROCESS = 12
const PROPERTIES = ['fast-check', 'test/property-seed.ts']
const REAL_TIME = [
  'kafkajs',
  'node:child_process',
  'src/entry/library/start-cluster.ts',
  'src/entry/library/cluster.ts',
]
const SIMULATED_TIME = ['src/testing/manual-time.ts', 'src/testing/memory-system.ts']

// A reader of the output, such as `head`, may end early.
process.stdout.on('error', () => process.exit(1))

const { values: options, positionals } = readArguments()
/** Quick tests wait much, so even two cores get four processes. Clusters in real time need a core for each. */
const usualProcesses =
  options.long || options.all ? Math.max(availableParallelism(), 2) : Math.min(Math.max(availableParallelism(), 4), 8)
const processes = Number(options.jobs ?? usualProcesses)
if (!Number.isInteger(processes) || processes < 1) fail(`--jobs=${options.jobs}: give a whole number of at least 1.`)
if (![undefined, 'real', 'simulated'].includes(options.clock)) fail(`--clock=${options.clock}: give real or simulated.`)
const parts = positionals.map((part) => part.replaceAll('\\', '/').replace(/^\.\/|\/$/g, ''))
const missing = parts.find((part) => !existsSync(part))
if (missing !== undefined) fail(`${missing} does not exist. Name folders or files, such as test/api.`)

const allFiles = readdirSync('test', { recursive: true })
  .map((file) => `test/${file.replaceAll('\\', '/')}`)
  .filter((file) => file.endsWith('.test.ts'))
const files = allFiles
  .filter((file) => parts.includes(file) || ((options.all || isLong(file) === options.long) && isIn(parts, file)))
  .filter((file) => !options.properties || importsAny(file, PROPERTIES))
  .filter((file) => options.clock === undefined || clockOf(file) === options.clock)
  .sort()
const leftOut = leftOutNote()
if (files.length === 0)
  fail(
    `There are no ${options.long ? 'long ' : leftOut && 'quick '}tests in ${parts.join(', ')}.${leftOut && ` ${leftOut}`}`,
  )

if (files.some((file) => needs(file, 'bundles'))) await (await import('./bundle.js')).bundle()

const variables = options.coverage ? beginCoverage() : {}
const started = performance.now()
const totals = await runAll(grouped(files))
console.log(
  `# ${files.length} ${files.length === 1 ? 'file' : 'files'} in ${((performance.now() - started) / 1000).toFixed(1)} s`,
)
if (leftOut) console.log(`# ${leftOut}`)
if (options.coverage) reportCoverage()
console.log(`${totals.passed} passed, ${totals.failed} failed, ${totals.skipped} skipped`)
process.exitCode = totals.failed > 0 ? 1 : 0

function readArguments() {
  const flag = { type: 'boolean', default: false }
  try {
    const options = {
      long: flag,
      all: flag,
      coverage: flag,
      bail: flag,
      verbose: flag,
      times: flag,
      properties: flag,
      grep: { type: 'string' },
      clock: { type: 'string' },
      jobs: { type: 'string' },
    }
    return parseArgs({ options, allowPositionals: true })
  } catch (error) {
    return fail(
      `${error.message.split('. ')[0]}. The options are --grep=TITLE, --clock=real|simulated, --jobs=N, --all, --coverage, --properties, --bail, --verbose and --times.`,
    )
  }
}

/** Says how many long tests of the named folders do not run. */
function leftOutNote() {
  if (parts.length === 0 || options.long || options.all) return ''
  const { length } = allFiles.filter((file) => isLong(file) && isIn(parts, file) && !parts.includes(file))
  if (length === 0) return ''
  return `Left out: ${length} ${length === 1 ? 'file' : 'files'} of long tests. Add --all to run them too.`
}

/** Runs each group of files in a process, and returns the numbers of assertions. */
async function runAll(groups) {
  const totals = { passed: 0, failed: 0, skipped: 0 }
  const sideBySide = files.some(isLong) ? processes : groups.length
  const waiting = [...groups]
  const work = async () => {
    while (waiting.length > 0 && !(options.bail && totals.failed > 0)) {
      const { counts, rest } = await runTestProcess(waiting.shift(), {
        ...options,
        variables,
        printsTitles: parts.length > 0,
      })
      if (rest.length > 0) waiting.unshift(rest)
      for (const key of Object.keys(totals)) totals[key] += counts[key]
    }
  }
  await Promise.all(Array.from({ length: sideBySide }, work))
  return totals
}

function isIn(folders, file) {
  return folders.length === 0 || folders.some((folder) => file.startsWith(`${folder}/`))
}

/** Deals the files to the processes in turn, so that each process gets its share of every slow folder. */
function grouped(files) {
  const alone = files.filter(runsAlone)
  const others = files.filter((file) => !alone.includes(file))
  const count = Math.min(processes, Math.ceil(others.length / MIN_FILES_PER_PROCESS))
  const groups = Array.from({ length: count }, (_, index) => others.filter((_, at) => at % count === index))
  return [...groups, ...alone.map((file) => [file])]
}

/** A file that uses both clocks, or needs a process of its own, counts as real. */
function clockOf(file) {
  const isReal = runsAlone(file) || needs(file, 'bundles') || importsAny(file, REAL_TIME)
  return isReal || !importsAny(file, SIMULATED_TIME) ? 'real' : 'simulated'
}

function fail(message) {
  process.stderr.write(`${message}\n`)
  process.exit(1)
}
