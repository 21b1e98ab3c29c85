// Writes the type declarations of the package to dist/types.
import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join, posix } from 'node:path'
import { isFresh } from './freshness.js'

/**
 * tsc writes the declarations of all modules that src/index.ts imports to this folder. The package needs few of them.
 */
const EMITTED = 'dist/declarations'
const RELATIVE_IMPORT = /from '(\.[^']*)\.ts'/g

/** `src` is the root of the package's types, and `protocol` a folder in it. */
const targetOf = (file) => posix.join('dist/types', file.replace(/^src\//, ''))

/** Copies the type declarations of a module and its imports, as CommonJS. */
function copyTypes(file, done = new Set()) {
  if (done.has(file)) return
  done.add(file)
  const text = readFileSync(join(EMITTED, `${file}.d.ts`), 'utf8')
  const target = targetOf(file)
  const imported = (specifier) => posix.join(posix.dirname(file), specifier)
  const pathTo = (specifier) => posix.relative(posix.dirname(target), targetOf(imported(specifier)))
  mkdirSync(dirname(target), { recursive: true })
  const moved = (_, specifier) => `from '${pathTo(specifier).replace(/^(?!\.)/, './')}.cjs'`
  writeFileSync(`${target}.d.cts`, text.replace(RELATIVE_IMPORT, moved))
  for (const [, specifier] of text.matchAll(RELATIVE_IMPORT)) copyTypes(imported(specifier), done)
}

/**
 * Writes `ApiName` and `ErrorName` as unions of strings, so that the package needs no declarations of the protocol's
 * tables.
 */
function listNames() {
  const require = createRequire(import.meta.url)
  const { API_TABLE } = require('../protocol/api/index.ts')
  const { NONE: _, ...errors } = require('../protocol/errors.ts').ErrorCode
  const names = { ApiName: API_TABLE.map(({ name }) => name), ErrorName: Object.keys(errors) }
  const file = join(EMITTED, 'src/api/faults/names.d.ts')
  const listed = readFileSync(file, 'utf8')
    .replace(/^import .*\n/gm, '')
    .replace(/type (\w+) = .*/g, (_, type) => `type ${type} = '${names[type].join("' | '")}';`)
  writeFileSync(file, listed)
}

/** Does nothing if the declarations are up to date. */
export function declarations() {
  if (isFresh('dist/types/index.d.cts')) return
  const tsc = ['node_modules/typescript/bin/tsc', '--project', 'scripts/tsconfig.declarations.json']
  const { status } = spawnSync(process.execPath, tsc, { stdio: 'inherit' })
  if (status !== 0) process.exit(status ?? 1)
  rmSync('dist/types', { recursive: true, force: true })
  listNames()
  copyTypes('src/index')
  copyTypes('src/entry/testcontainers/index')
  // Running brokers and clusters are AsyncDisposable, a type that the `lib` setting of most projects does not include.
  for (const index of ['dist/types/entry/testcontainers/index.d.cts', 'dist/types/index.d.cts'])
    writeFileSync(index, `/// <reference lib="esnext.disposable" />\n${readFileSync(index, 'utf8')}`)
  // As with the code, the ES module only passes on what the CommonJS module exports.
  writeFileSync('dist/types/index.d.ts', "export * from './index.cjs'\n")
  writeFileSync('dist/types/testcontainers.d.ts', "export * from './entry/testcontainers/index.cjs'\n")
  rmSync(EMITTED, { recursive: true })
}
