import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import t from 'tap'

/**
 * Creates a directory for all tests in one file, and removes the directory when the process has finished its tests. A
 * top-level `t.testdir()` would be unsafe, because test files in the same process would get the same directory and wipe
 * each other's files.
 * @param files the files to create. Maps each path within the directory to that file's content.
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
