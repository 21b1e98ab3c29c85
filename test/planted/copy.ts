import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'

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
    return readFileSync(join(this.root, file), 'utf8')
  }

  /** Replaces a source file, and compiles it. */
  async write(file: string, source: string): Promise<void> {
    const { toJavaScript } = await import(pathToFileURL('scripts/compile.js').href)
    writeFileSync(join(this.root, file), source)
    writeFileSync(this.compiled(file), (await toJavaScript(source, file)).code)
  }

  /** Returns the absolute path of a source file's JavaScript. */
  compiled(file: string): string {
    return join(this.root, 'dist', file.replace(/\.ts$/, '.js'))
  }

  remove(): void {
    rmSync(this.root, { recursive: true, force: true, maxRetries: 3 })
  }
}
