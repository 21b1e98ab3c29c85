// Runs before the scripts that a fresh clone offers: installs the packages, if they changed since the last time.
// Without the argument `test` a fresh clone gets only the packages that a build needs, and none of the test tools.
// Install scripts are not run: the broker needs none, and they would fail on a machine without a compiler.
import { copyFileSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { refusal } from '../bin/node-version.js'
import { modifiedMs } from './freshness.js'
import { runScript } from './run-script.js'

const QUIET = ['--ignore-scripts', '--no-audit', '--no-fund']
/** The devDependencies that only tests and checks need. The others are build tools, or are bundled. */
const TEST_TOOLS = ['@biomejs/biome', 'fast-check', 'kafkajs', 'knip', 'lz4', 'oxc-parser', 'tap', 'wabt']

function run(command, args, what, cwd) {
  process.stderr.write(`${what} ...\n`)
  try {
    runScript(command, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] })
  } catch {
    fail(`${what}: failed (${[command, ...args].join(' ')})`)
  }
}

function fail(message) {
  process.stderr.write(`${message}\n`)
  process.exit(1)
}

/** npm cannot install a part of the devDependencies, so it gets a shorter package.json with the same lock file. */
function installForBuild() {
  const folder = 'dist/install'
  const manifest = JSON.parse(readFileSync('package.json', 'utf8'))
  const tools = Object.entries(manifest.devDependencies).filter(([name]) => !TEST_TOOLS.includes(name))
  mkdirSync(folder, { recursive: true })
  writeFileSync(`${folder}/package.json`, JSON.stringify({ ...manifest, devDependencies: Object.fromEntries(tools) }))
  copyFileSync('package-lock.json', `${folder}/package-lock.json`)
  run('npm', ['install', '--include=dev', '--prefix=.', ...QUIET], 'installing', folder)
  rmSync('node_modules', { recursive: true, force: true })
  renameSync(`${folder}/node_modules`, 'node_modules')
  rmSync(folder, { recursive: true })
}

if (refusal !== undefined) fail(refusal)

const isForTests = process.argv[2] === 'test'
const hasTestTools = existsSync('node_modules/tap')
const isOutdated = modifiedMs('node_modules/.package-lock.json') < modifiedMs('package-lock.json')

if (isOutdated ? isForTests || hasTestTools : isForTests && !hasTestTools) run('npm', ['ci', ...QUIET], 'installing')
else if (isOutdated) installForBuild()
