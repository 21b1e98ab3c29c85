// Runs the tests: `npm test`, or a part of them: `npm test -- test/api test/log/tail.test.ts`. Options are those of tap.
// Files named *.long.test.ts hold whole clusters and properties with many cases: `npm run test:long` runs only those.
// Most files take less time than the start of a process, so those of a folder share one.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { bundle } from './bundle.js'
import { compile } from './compile.js'

const FILES_PER_PROCESS = 20
const LONG = '.long.test.ts'
const GROUPS = 'dist/groups'
/** What a test or its helpers must name to get the bundles. */
const NAMES_BUNDLE = /odradek\.js|load-program|dist\/(?:program|index|library)/

const args = process.argv.slice(2)
const long = args[0] === '--long'
if (long) args.shift()
const options = args.filter((arg) => arg.startsWith('-'))
const parts = args
  .filter((arg) => !arg.startsWith('-'))
  .map((part) => part.replaceAll('\\', '/').replace(/^\.\/|\/$/g, ''))
  .map((part) => part.replace(/^dist\/(.*?)(\.js)?$/, (_, path, js) => (js ? `${path}.ts` : path)))
const missing = parts.find((part) => !existsSync(part))
if (missing !== undefined) fail(`${missing} does not exist. Name folders or files, such as test/api.`)

const files = readdirSync('test', { recursive: true })
  .map((file) => `test/${file.replaceAll('\\', '/')}`)
  .filter((file) => file.endsWith('.test.ts'))
  .filter((file) => parts.includes(file) || (file.endsWith(LONG) === long && isIn(parts, file)))
  .sort()
if (files.length === 0) fail(`There are no ${long ? 'long ' : ''}tests in ${parts.join(', ')}.`)

await compile()
if ([...withHelpers(files).values()].some((text) => NAMES_BUNDLE.test(text))) await bundle()

// One file for each group, which imports its test files.
rmSync(GROUPS, { recursive: true, force: true })
mkdirSync(GROUPS, { recursive: true })
const groups = long ? files.map((file) => [file]) : grouped(files)
const runs = groups.map((group) => {
  const modules = group.map((file) => file.replace(/^test\/(.*)ts$/, '$1js'))
  const run = `${GROUPS}/${modules[0].replaceAll('/', '-')}`
  writeFileSync(run, ['property-seed.js', ...modules].map((module) => `import '../test/${module}'\n`).join(''))
  return run
})
// The long run tries new cases each time. A failed property prints its seed.
if (long) process.env.PROPERTY_SEED ??= String(Math.floor(Math.random() * 2 ** 31))
const tap = ['node_modules/tap/dist/esm/run.mjs', ...options, ...runs]
process.exit(spawnSync(process.execPath, tap, { stdio: 'inherit' }).status ?? 1)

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

/** Splits the files by folder, and those of a large folder into groups of the same size. */
function grouped(files) {
  const byFolder = new Map()
  for (const file of files) {
    const folder = file.split('/').slice(0, -1).join('/')
    byFolder.set(folder, [...(byFolder.get(folder) ?? []), file])
  }
  return [...byFolder.values()].flatMap((inFolder) => {
    const count = Math.ceil(inFolder.length / FILES_PER_PROCESS)
    return Array.from({ length: count }, (_, index) => inFolder.filter((_, at) => at % count === index))
  })
}

function fail(message) {
  process.stderr.write(`${message}\n`)
  process.exit(1)
}
