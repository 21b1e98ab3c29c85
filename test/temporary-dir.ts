import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import t from 'tap'

/**
 * Creates a directory for all tests of one file, and removes it when the process has run its tests. A top-level
 * `t.testdir()` is unsafe for this: test files in the same process would get the same directory and wipe each other's
 * files.
 * @param files the contents of files to create, by their paths within the directory
 */
export function temporaryDir(files: Record<string, string | Buffer> = {}): string {
  const dir = realpathSync(mkdtempSync(join(tmpdir(), 'odradek-tests-')))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, path)), { recursive: true })
    writeFileSync(join(dir, path), content)
  }
  return dir
}
