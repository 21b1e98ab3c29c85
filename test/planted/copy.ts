import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'

/** A temporary copy of the repository and its build, into which bugs are inserted. */
export class Copy {
  readonly root = mkdtempSync(join(tmpdir(), 'odradek-planted-'))
  /** The files of the repository, without the build. */
  readonly files: readonly string[]

  constructor() {
    const listed = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'])
    this.files = String(listed).split('\0').filter(existsSync).sort()
    for (const path of [...this.files, 'dist'])
      cpSync(path, join(this.root, path), { recursive: true, preserveTimestamps: true })
    symlinkSync(resolve('node_modules'), join(this.root, 'node_modules'), 'junction')
  }

  read(file: string): string {
    return readFileSync(this.path(file), 'utf8')
  }

  write(file: string, source: string): void {
    writeFileSync(this.path(file), source)
  }

  path(file: string): string {
    return join(this.root, file)
  }

  remove(): void {
    rmSync(this.root, { recursive: true, force: true, maxRetries: 3 })
  }
}
