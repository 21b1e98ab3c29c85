// What a test file needs from the runner. A test, or a helper that it imports, declares it in one line:
//   // Needs: bundles, own process
import { readFileSync } from 'node:fs'
import { posix } from 'node:path'

const NEEDS = [
  // It runs the program or the library as they are shipped, or serves the console's page.
  'bundles',
  // It changes its process or the root test of tap.
  'own process',
  // V8's flags change what a function allocates, and which compile cache fits. This includes a process of its own.
  'default flags',
]
const DECLARATION = /^\/\/ Needs: (.*)$/m
const IMPORT = /^(?:import|export|\}) (?!type )(?:.* )?from '(.*)'$/gm

const files = new Map()

function read(path) {
  const text = readFileSync(path, 'utf8')
  const needs = DECLARATION.exec(text)?.[1].split(', ') ?? []
  const unknown = needs.find((need) => !NEEDS.includes(need))
  if (unknown !== undefined) throw new Error(`${path} needs "${unknown}", which is none of: ${NEEDS.join(', ')}`)
  const resolve = (name) => (name.startsWith('.') ? posix.join(posix.dirname(path), name) : name)
  return { needs, imports: [...text.matchAll(IMPORT)].map(([, name]) => resolve(name)) }
}

/** Returns the declarations and the imports of a file, and of the files in test/ that it imports. */
function withHelpers(file) {
  const [needs, imports] = [new Set(), new Set([file])]
  for (const path of imports) {
    if (!path.startsWith('test/')) continue
    const own = files.getOrInsertComputed(path, read)
    for (const need of own.needs) needs.add(need)
    for (const name of own.imports) imports.add(name)
  }
  return { needs, imports }
}

export const needs = (file, need) => withHelpers(file).needs.has(need)

export const importsAny = (file, names) => !withHelpers(file).imports.isDisjointFrom(new Set(names))

export const runsAlone = (file) => needs(file, 'own process') || needs(file, 'default flags')
