// Runs the tests: `npm test`, or a part of them: `npm test -- test/api test/log/shared/tail.test.ts`.
// Files named *.long.test.ts start programs or whole clusters, or take seconds: `npm run test:long` runs only those.
// Loading the broker takes longer than most test files do, so many files share a process. The processes are plain Node:
// the runner of tap installs module hooks that make loading three times as slow.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { dirname, join } from 'node:path'
import { parseArgs } from 'node:util'
import { compile } from './compile.js'
import { beginCoverage, reportCoverage } from './coverage.js'
import { isLong, NEEDS_DEFAULT_FLAGS, runTestProcess } from './test-process.js'

/** A process is worth its start for this number of files. */
const MIN_FILES_PER_PROCESS = 12
/** What a test or its helpers must name to get the bundles. */
const NAMES_BUNDLE = /odradek\.js|load-program|dist\/(?:program|index)/
/** What a test or its helpers must name to depend on PROPERTY_SEED. */
const NAMES_SEED = /from '(?:fast-check|.*\/property-seed\.ts)'/
/** A long test gets a process of its own if it collects garbage, or changes its process or the root test of tap. */
const NEEDS_WHOLE_PROCESS = /\bgc\b|process\.(?:on\(|env\.\w+ =)|^t\.(?:jobs|setTimeout)\b/m
/** What a test or its helpers must name to wait in real time. */
const NAMES_REAL_TIME = new RegExp(`from 'kafkajs'|child_process|${NAMES_BUNDLE.source}`)
const STARTS_CLUSTER = /startCluster|library\/cluster\.ts/
/** What a test or its helpers must name to run on a simulated clock. */
const NAMES_SIMULATED_CLOCK = /testing\/(?:manual-time|memory-system)/
/** A hook of tap's root test runs for all tests of its process. */
const HAS_ROOT_HOOK = /^t\.(?:before|after)Each\(/m
/** A broker that another file has left running would lose the right to its directory. */
const CHANGES_USER = /process\.seteuid/

// A reader of the output, such as `head`, may end early.
process.stdout.on('error', () => process.exit(1))

const { values: options, positionals } = readArguments()
/** Quick tests wait much, so even two cores get four processes. Clusters in real time need a core for each. */
const usualProcesses =
  options.long || options.all ? Math.max(availableParallelism(), 2) : Math.min(Math.max(availableParallelism(), 4), 8)
const processes = Number(options.jobs ?? usualProcesses)
if (!Number.isInteger(processes) || processes < 1) fail(`--jobs=${options.jobs}: give a whole number of at least 1.`)
if (![undefined, 'real', 'simulated'].includes(options.clock)) fail(`--clock=${options.clock}: give real or simulated.`)
const parts = positionals
  .map((part) => part.replaceAll('\\', '/').replace(/^\.\/|\/$/g, ''))
  .map((part) => part.replace(/^dist\/(.*?)(\.js)?$/, (_, path, js) => (js ? `${path}.ts` : path)))
const missing = parts.find((part) => !existsSync(part))
if (missing !== undefined) fail(`${missing} does not exist. Name folders or files, such as test/api.`)

const allFiles = readdirSync('test', { recursive: true })
  .map((file) => `test/${file.replaceAll('\\', '/')}`)
  .filter((file) => file.endsWith('.test.ts'))
const files = allFiles
  .filter((file) => parts.includes(file) || ((options.all || isLong(file) === options.long) && isIn(parts, file)))
  .filter((file) => !options.properties || names([file], NAMES_SEED))
  .filter((file) => options.clock === undefined || clockOf(file) === options.clock)
  .sort()
const leftOut = leftOutNote()
if (files.length === 0)
  fail(
    `There are no ${options.long ? 'long ' : leftOut && 'quick '}tests in ${parts.join(', ')}.${leftOut && ` ${leftOut}`}`,
  )

await compile()
if (names(files, NAMES_BUNDLE)) await (await import('./bundle.js')).bundle()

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

function names(files, pattern) {
  return [...withHelpers(files).values()].some((text) => pattern.test(text))
}

/** Returns the texts of test files and of the files in test/ that they import, by path. */
function withHelpers(paths, texts = new Map()) {
  for (const path of paths) {
    if (texts.has(path) || !path.startsWith('test/') || !existsSync(path)) continue
    texts.set(path, readFileSync(path, 'utf8'))
    const imports = [...texts.get(path).matchAll(/from '(\.[^']+)'/g)]
    withHelpers(
      imports.map(([, name]) => join(dirname(path), name).replaceAll('\\', '/')),
      texts,
    )
  }
  return texts
}

function isIn(folders, file) {
  return folders.length === 0 || folders.some((folder) => file.startsWith(`${folder}/`))
}

/** Deals the files to the processes in turn, so that each process gets its share of every slow folder. */
function grouped(files) {
  const alone = files.filter(runsAlone)
  const withHooks = files.filter((file) => !alone.includes(file) && HAS_ROOT_HOOK.test(readFileSync(file, 'utf8')))
  const others = files.filter((file) => !withHooks.includes(file) && !alone.includes(file))
  const count = Math.min(processes, Math.ceil(others.length / MIN_FILES_PER_PROCESS))
  const groups = Array.from({ length: count }, (_, index) => others.filter((_, at) => at % count === index))
  return [...groups, withHooks, ...alone.map((file) => [file])].filter((group) => group.length > 0)
}

/** A file that uses both clocks, or needs a process of its own, counts as real. */
function clockOf(file) {
  const isReal = runsAlone(file) || STARTS_CLUSTER.test(readFileSync(file, 'utf8')) || names([file], NAMES_REAL_TIME)
  return isReal || !names([file], NAMES_SIMULATED_CLOCK) ? 'real' : 'simulated'
}

function runsAlone(file) {
  const text = readFileSync(file, 'utf8')
  return CHANGES_USER.test(text) || (isLong(file) && (NEEDS_WHOLE_PROCESS.test(text) || NEEDS_DEFAULT_FLAGS.test(text)))
}

function fail(message) {
  process.stderr.write(`${message}\n`)
  process.exit(1)
}
