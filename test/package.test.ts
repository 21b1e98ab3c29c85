// Needs: bundles
import { readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { posix, resolve } from 'node:path'
import type Forge from 'node-forge'
import t from 'tap'

const read = (path: string): string => readFileSync(path, 'utf8').replaceAll('\r\n', '\n')

const filesIn = (folder: string, ending: string): string[] =>
  (readdirSync(folder, { recursive: true }) as string[])
    .filter((file) => file.endsWith(ending) && !file.includes('node_modules'))
    .map((file) => `${folder}/${file.replaceAll('\\', '/')}`)

const manifest: { files: string[]; devDependencies: Record<string, string> } = JSON.parse(read('package.json'))

/** Maps the name of each lazily loaded npm package to a function that loads its bundled copy. */
const lazyPackages: Record<string, () => object> = Object.assign(
  {},
  ...filesIn('dist/program/packages', '.cjs').map((file) => createRequire(import.meta.url)(resolve(file))),
)

t.test('scripts/lazy-packages.js lists each devDependency that the source loads at run time', async (t) => {
  // The search below would find these names in the source, but they need no entry in scripts/lazy-packages.js:
  // - "lz4" and "kafkajs" occur only as a codec name and a client name. The packages are not loaded.
  // - cross-spawn and @prometheus-io/client are bundled with the code that imports them.
  // - fs-native-extensions has no JavaScript that the program uses. The build ships its native binaries separately.
  const notLazy = ['lz4', 'kafkajs', 'cross-spawn', '@prometheus-io/client', 'fs-native-extensions']
  const names = Object.keys(manifest.devDependencies).filter((name) => !notLazy.includes(name))
  const named = new RegExp(`(?<!from |typeof import\\()['\`]((?:${names.join('|')})(?:/[\\w./-]+)?)(?:'|\\$\\{)`, 'g')
  const sources = [...filesIn('protocol', '.ts'), ...filesIn('src', '.ts')]
  const loaded = new Set(sources.flatMap((file) => [...read(file).matchAll(named)].map(([, name]) => name!)))
  t.ok(loaded.has('re2js'), 'the search finds a known package')
  for (const name of loaded) t.ok(name in lazyPackages, name)
})

t.test(
  'the bundled copy of each lazily loaded npm package exports the same names as the original in node_modules',
  async (t) => {
    const { 'node-forge': _part, ...whole } = lazyPackages
    for (const [name, load] of Object.entries(whole))
      t.same(Object.keys(load()).sort(), Object.keys(createRequire(import.meta.url)(name)).sort(), name)
  },
)

t.test('the bundled part of node-forge decrypts RC2', async (t) => {
  const { rc2, util } = lazyPackages['node-forge']!() as typeof Forge
  // A test vector of RFC 2268.
  const stream = rc2.createDecryptionCipher(util.hexToBytes('88bca90e90875a7f0f79c384627bafb2'), 128)
  stream.start('\0'.repeat(8))
  stream.update(util.createBuffer(util.hexToBytes('2269552ab0f85ca6')))
  t.equal(stream.output.toHex(), '0000000000000000')
})

t.test('THIRD-PARTY-LICENSES.txt has the licences of the bundled npm packages and of their dependencies', async (t) => {
  const licenses = read('dist/program/THIRD-PARTY-LICENSES.txt')
  const listed = [...licenses.matchAll(/^={80}\n(\S+) \d.*\n={80}$/gm)].map(([, name]) => name)
  const lazy = Object.keys(lazyPackages).map((name) => /^(@[^/]+\/)?[^/]+/.exec(name)![0])
  for (const name of new Set([
    ...lazy,
    'crc-32',
    'fast-uri',
    'jose',
    'preact',
    '@prometheus-io/client',
    'yargs',
    'yargs-parser',
  ]))
    t.ok(listed.includes(name), name)
  t.notOk(listed.includes('tap'), 'a package that is not bundled is not listed')
  t.ok(licenses.includes(read('node_modules/ajv/LICENSE').trim()), 'a licence file is copied whole')
  t.match(licenses, /Copyright 2008 Google Inc/, 'Protobuf-ES has no licence file, so its notices are copied')
})

t.test(
  'every relative link in a document of the published npm package leads to a file that is also published',
  async (t) => {
    const isIn = (path: string, entry: string) => path === entry || path.startsWith(`${entry}/`)
    const isPackaged = (path: string) =>
      manifest.files.some((entry) => isIn(path, entry)) && !manifest.files.some((entry) => isIn(`!${path}`, entry))
    const folders = manifest.files.filter((entry) => /^(docs|examples)$/.test(entry))
    const pages = [...manifest.files, ...folders.flatMap((folder) => filesIn(folder, '.md'))]
    t.ok(pages.includes('README.md') && pages.includes('docs/python.md'), 'the documents were found')
    for (const page of pages.filter((file) => file.endsWith('.md') && isPackaged(file))) {
      const targets = [...read(page).matchAll(/\]\((?!\w+:)([^)#]+)/g)].map(([, path]) => posix.join(page, '..', path!))
      t.same(
        targets.filter((target) => !isPackaged(target)),
        [],
        page,
      )
    }
  },
)
