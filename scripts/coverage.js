// Coverage by source line, for `npm test -- --coverage`. Programs that a test starts run the bundles, and do not count.
import { spawnSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { resolve } from 'node:path'

const FOLDER = '.tap/lines'

/** Returns the variables with which a test process records its coverage. */
export function beginCoverage() {
  rmSync(FOLDER, { recursive: true, force: true })
  return { NODE_V8_COVERAGE: resolve(FOLDER, 'tmp') }
}

/** Prints the files that have lines which no test has reached, with the c8 that tap installs. */
export function reportCoverage() {
  const reporters = ['text', 'html', 'json'].map((name) => `--reporter=${name}`)
  const files = ['--include=src/**', '--include=protocol/**', '--exclude=node_modules/**']
  const args = ['node_modules/c8/bin/c8.js', 'report', `--reports-dir=${FOLDER}`, '--merge-async', '--skip-full']
  const { status } = spawnSync(process.execPath, [...args, ...reporters, ...files], { stdio: 'inherit' })
  if (status !== 0) throw new Error('c8 could not report the coverage')
  console.log(`# each line and branch: ${FOLDER}/index.html`)
}
