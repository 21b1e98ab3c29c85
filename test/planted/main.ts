// `npm run planted-bugs [-- NAME...]` checks that the tests catch bugs. The command inserts each bug from bugs.ts into
// a copy of the repository, and expects the tests of the changed code to fail.
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { mutated } from '../sim/mutation-run.ts'
import { PLANTED_BUGS, type PlantedBug } from './bugs.ts'

function copyRepository(copy: string): void {
  const files = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'])
  for (const file of String(files).split('\0').filter(existsSync)) cpSync(file, join(copy, file))
  symlinkSync(resolve('node_modules'), join(copy, 'node_modules'), 'junction')
}

const runTests = (copy: string, tests: readonly string[]) =>
  spawnSync(process.execPath, ['scripts/test.js', ...tests], { cwd: copy, encoding: 'utf8', maxBuffer: 2 ** 28 })

/**
 * Inserts the bug into a copy of the code, and returns whether a test then fails. A crash does not count, because it
 * may only mean that the changed file could not be loaded.
 */
function isCaught(copy: string, bug: PlantedBug): boolean {
  writeFileSync(join(copy, bug.file), mutated(bug.file, [bug]))
  const title = /^not ok \d+ - (.*?)(?: # time=.*)?$/m.exec(runTests(copy, bug.tests).stdout)?.[1]
  writeFileSync(join(copy, bug.file), mutated(bug.file, []))
  console.log(`${bug.name}: ${title === undefined ? 'NOT caught' : `caught by "${title}"`}`)
  return title !== undefined
}

function bugNamed(name: string): PlantedBug {
  const bug = PLANTED_BUGS.find((each) => each.name === name)
  if (!bug) throw new Error(`unknown bug ${name}: see test/planted/bugs.ts for the names`)
  return bug
}

const names = process.argv.slice(2)
const bugs = names.length > 0 ? names.map(bugNamed) : PLANTED_BUGS
const copy = mkdtempSync(join(tmpdir(), 'odradek-planted-'))
try {
  copyRepository(copy)
  const { status, stdout, stderr } = runTests(
    copy,
    bugs.flatMap(({ tests }) => tests),
  )
  if (status !== 0)
    throw new Error(`the tests fail even without a planted bug:\n${stdout.replace(/^ok .*\n/gm, '')}${stderr}`)
  const caught = bugs.filter((bug) => isCaught(copy, bug)).length
  console.log(`${caught} of ${bugs.length} planted bugs were caught`)
  process.exitCode = caught === bugs.length ? 0 : 1
} finally {
  rmSync(copy, { recursive: true, force: true })
}
