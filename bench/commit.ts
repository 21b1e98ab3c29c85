import { existsSync, mkdtempSync, readFileSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { spawnSync } from 'cross-spawn'

const ROOT = fileURLToPath(new URL('..', import.meta.url))

/** A build of another commit of this repository, in a separate directory. */
export interface BuiltCommit {
  readonly binary: string
  remove(): void
}

/**
 * Builds another commit of this repository in a separate directory. `commit` may also be the path of a clone that is
 * already built.
 */
export function buildCommit(commit: string): BuiltCommit {
  if (existsSync(join(commit, 'dist/program'))) return { binary: resolve(commit, 'bin/odradek.js'), remove() {} }
  const dir = join(mkdtempSync(join(tmpdir(), 'odradek-commit-')), 'odradek')
  run('git', ['worktree', 'add', '--detach', dir, commit], ROOT)
  const remove = () => run('git', ['worktree', 'remove', '--force', dir], ROOT)
  try {
    const lock = (root: string) => readFileSync(join(root, 'package-lock.json'), 'utf8')
    if (lock(dir) === lock(ROOT)) symlinkSync(join(ROOT, 'node_modules'), join(dir, 'node_modules'), 'junction')
    else run('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], dir)
    run('npm', ['run', 'build'], dir)
  } catch (error) {
    remove()
    throw error
  }
  return { binary: join(dir, 'bin/odradek.js'), remove }
}

export function run(command: string, args: readonly string[], cwd: string): void {
  const { status } = spawnSync(command, args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] })
  if (status !== 0) throw new Error(`${[command, ...args].join(' ')} failed`)
}
