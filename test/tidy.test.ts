import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, posix } from 'node:path'
import t from 'tap'

const read = (path: string) => readFileSync(path, 'utf8')

interface AllowedImports {
  imports: string[]
  /**
   * The folders from which only types may be imported. Code that needs an object from such a folder at run time
   * declares an interface, and src/node passes in an implementation.
   */
  types: string[]
}

/**
 * Reads the table in ARCHITECTURE.md that says what each folder may import. A cell of that table lists folders and
 * files of src, separated by commas.
 */
function importTable(text: string): Map<string, AllowedImports> {
  const paths = (cell: string) => [...cell.matchAll(/[\w./-]+/g)].map(([path]) => `src/${path}`)
  const rows = text.matchAll(/^\| `([^`]+)` \|[^|]+\|([^|]*)\|([^|]*)\|$/gm)
  return new Map(
    [...rows].map(([, folder = '', imports = '', types = '']) => [
      folder,
      { imports: paths(imports), types: paths(types) },
    ]),
  )
}

const ALLOWED_IMPORTS = importTable(read('ARCHITECTURE.md'))

/**
 * Patterns that find direct use of clocks, timers and random numbers. Code outside src/base must instead use the
 * interfaces that src/base provides for them (the "ports" of a ports-and-adapters design).
 */
const PORTS: readonly [what: string, pattern: RegExp][] = [
  ['the wall clock', /\bDate\s*\.\s*now\b|\bnew\s+Date\s*\(\s*\)|\bDate\s*\(\s*\)/],
  ['the monotonic clock', /\bperformance\s*\.\s*now\b|\bhrtime\b/],
  ['timers', /\b(?:set|clear)(?:Timeout|Interval|Immediate)\b/],
  ['random numbers', /\bMath\s*\.\s*random\b|\brandom(?:Bytes|UUID|Int|FillSync|Fill)\b|\bgetRandomValues\b/],
]
const PORT_MODULES = ['fs', 'fs/promises', 'net', 'tls', 'dgram', 'child_process', 'timers', 'timers/promises', 'dns']
const PROCESS = /\bprocess\s*\.|\bconsole\s*\./
const REAL_PORTS = /^src\/base\/system\//
const PROCESS_FOLDERS = /^src\/(?:node|tools\/(?:dump|local-cluster|initial-data|controls|console)|entry)\//

/**
 * Files that are exempt from the ban on direct disk access. These files have to read an npm package's code from disk,
 * because `import` cannot load that code.
 */
const PACKAGE_LOADERS = ['protocol/compression/packages.ts']

/**
 * Code in these folders must use src/tools/client instead of building Kafka requests itself. The client protects the
 * internal topics from harmful changes.
 */
const CLIENT_USERS = /^src\/(?:entry\/cli|tools\/(?:console|findings|local-cluster|initial-data|controls))\//
/** Matches code that builds a Kafka request. Such code names an API key, either as a constant or as a number. */
const BUILDS_REQUEST = /\bAPI_KEY\b|\.(?:send|sendOneWay|call)\(\s*\d/

const MAX_HANDLER_LINES = 160

interface Import {
  specifier: string
  typeOnly: boolean
}

/**
 * Returns source code without its comments. If `strings` is false, the contents of string literals are removed too. The
 * result may be wrong if a regular expression contains quotes.
 */
function codeOf(source: string, { strings }: { strings: boolean }): string {
  const pattern = /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|\/\/[^\n]*|\/\*[\s\S]*?\*\//g
  return source.replace(pattern, (token) => (token.startsWith('/') ? '' : strings ? token : "''"))
}

/**
 * Finds all imports in a source file: static imports, side-effect imports, re-exports, dynamic imports, type references
 * of the form `import('…').Type`, and `require` calls.
 */
function importsOf(source: string): Import[] {
  const code = codeOf(source, { strings: true })
  const found: Import[] = []
  for (const [, clause = '', specifier = ''] of code.matchAll(
    /\b(?:import|export)\b([^;'"()]*?)\bfrom\s*['"]([^'"]+)['"]/g,
  )) {
    const named = /^\s*\{([^}]*)\}\s*$/
      .exec(clause)?.[1]
      ?.split(',')
      .filter((name) => name.trim() !== '')
    const typeOnly = /^\s*type\b/.test(clause) || named?.every((name) => /^\s*type\s/.test(name)) === true
    found.push({ specifier, typeOnly })
  }
  for (const [, specifier = ''] of code.matchAll(/\bimport\s*['"]([^'"]+)['"]/g))
    found.push({ specifier, typeOnly: false })
  for (const [, specifier = ''] of code.matchAll(/\b(?:import|require|getBuiltinModule)\s*\(\s*['"`]([^'"`]+)['"`]/g)) {
    found.push({ specifier, typeOnly: false })
  }
  return found
}

/**
 * Returns the folder under which a file is listed in the import table of ARCHITECTURE.md. For a file directly in src/,
 * the result is `src`.
 */
function folderOf(path: string): string {
  return /^src\/(?:tools\/|entry\/)?[^/]+(?=\/)|^[^/]*/.exec(path)![0]
}

/**
 * Returns a message for each rule violation in one file. `path` must be relative to the repository's root, and must use
 * forward slashes.
 */
function violationsIn(path: string, source: string): string[] {
  const folder = folderOf(path)
  const allowed = ALLOWED_IMPORTS.get(folder)
  if (allowed === undefined) return [`${path}: ${folder} is missing in the table of ARCHITECTURE.md`]
  const found = importsOf(source).flatMap((each) => importViolation(path, each, allowed) ?? [])
  const code = codeOf(source, { strings: false })
  for (const [what, pattern] of PORTS) {
    if (pattern.test(code) && !mayTouchProcess(path))
      found.push(`${path}: ${what} must be reached through a port of src/base`)
  }
  if (PROCESS.test(code) && !mayTouchProcess(path))
    found.push(`${path}: only src/node and the folders that import it may use the process`)
  if (CLIENT_USERS.test(path) && BUILDS_REQUEST.test(code))
    found.push(`${path}: only src/tools/client may build requests`)
  for (const [what, pattern] of NOT_ERASABLE) if (pattern.test(code)) found.push(`${path}: ${what} cannot be erased`)
  if (/\beval\s*\(/.test(code)) found.push(`${path}: eval`)
  const lines = source.split('\n').length - 1
  if (/^src\/api\/\d\d-/.test(path) && lines > MAX_HANDLER_LINES) found.push(`${path}: a handler of ${lines} lines`)
  return found
}

function importViolation(path: string, { specifier, typeOnly }: Import, allowed: AllowedImports): string | undefined {
  if (!specifier.startsWith('.')) {
    const isPort = PORT_MODULES.includes(specifier.replace(/^node:/, ''))
    if (!isPort || mayTouchProcess(path)) return undefined
    return `${path}: ${specifier} must be reached through a port of src/base`
  }
  const folder = folderOf(path)
  const target = posix.normalize(posix.join(posix.dirname(path), specifier))
  const other = folderOf(target)
  const within = (entry: string) => entry === other || entry === target || target.startsWith(`${entry}/`)
  if (other === folder || other === 'protocol' || allowed.imports.some(within)) return undefined
  if (!allowed.types.some(within)) return `${path}: ${folder} may not import ${target}`
  return typeOnly ? undefined : `${path}: ${specifier} may be imported as a type only`
}

function mayTouchProcess(path: string): boolean {
  return REAL_PORTS.test(path) || PROCESS_FOLDERS.test(path) || PACKAGE_LOADERS.includes(path)
}

const NOT_ERASABLE: readonly [what: string, pattern: RegExp][] = [
  ['an enum', /^\s*(?:export\s+)?(?:declare\s+)?(?:const\s+)?enum\s+\w/m],
  ['a namespace', /^\s*(?:export\s+)?(?:declare\s+)?(?:namespace|module)\s+\w/m],
  [
    'a parameter property',
    /\bconstructor\s*\((?:[^)]*,)?\s*(?:(?:public|private|protected|readonly|override)\s+)+\w+\s*[:?=,)]/,
  ],
  ['import =', /^\s*(?:export\s+)?import\s+\w+\s*=/m],
]

/** Returns whether the source calls the `Function` constructor, with or without `new`. */
function generatesCode(source: string): boolean {
  return /\bnew\s+Function\b|[^.\w]Function\s*\(/.test(codeOf(source, { strings: false }))
}

/** Matches absolute paths of a developer's machine. */
const MACHINE_PATHS = new RegExp(
  `(?:^|[\\s'"\`(=:])/(?:${['work', 'root', 'Users', 'home/[a-z]+'].join('|')})/\\w`,
  'm',
)

function namesMachine(source: string): boolean {
  return MACHINE_PATHS.test(source)
}

/** Ids of the scenarios in test/scenarios/README.md, and of the decisions in docs/adr. */
const SCENARIOS = [...read('test/scenarios/README.md').matchAll(/^\| (F\d+) \|/gm)].map(([, id]) => id)
const DECISIONS = readdirSync('docs/adr').map((name) => `ADR ${Number.parseInt(name, 10)}`)

/**
 * Technical terms that look like the id of a test scenario (a letter and a number). The check for broken references
 * skips these terms.
 */
const NO_REFERENCES = ['O0', 'V8', 'S3']

/**
 * Searches a file for references to nonexistent decision records or test scenarios. References look like `ADR 14` or
 * `scenario F1`. Inside test/scenarios, a scenario's id alone is accepted too.
 */
function unknownReferences(path: string, source: string): string[] {
  const citesScenario = (id: string, before: string) =>
    SCENARIOS.includes(id) && (before !== '' || path.startsWith('test/scenarios/'))
  const decisions = [...source.matchAll(/\bADR \d+/g)].map(([id]) => id).filter((id) => !DECISIONS.includes(id))
  // The pattern skips ranges of characters such as A-Z0-9, and times such as T00:00.
  const numbers = [...source.matchAll(/(\b[Ss]cenario )?\b((?:[A-Z]-)?[A-Z]\d{1,3})\b(?!-9|:\d)/g)]
    .filter(([, before = '', id = '']) => !NO_REFERENCES.includes(id) && !citesScenario(id, before))
    .map(([, , id = '']) => id)
  return [...decisions, ...numbers]
}

function filesUnder(folder: string, ends: RegExp): string[] {
  if (!existsSync(folder)) return []
  return readdirSync(folder, { withFileTypes: true })
    .flatMap((entry) => {
      const path = posix.join(folder, entry.name)
      if (entry.isDirectory())
        return /^(?:node_modules|dist|target|golden)$/.test(entry.name) ? [] : filesUnder(path, ends)
      return entry.isFile() && ends.test(entry.name) ? path : []
    })
    .sort()
}

const sources = [...filesUnder('protocol', /\.ts$/), ...filesUnder('src', /\.tsx?$/)]
t.test(
  'source files import only what ARCHITECTURE.md allows, and reach the operating system only through the interfaces in src/base',
  async (t) => {
    t.ok(sources.length > 50, 'the sources were found')
    for (const path of sources) t.same(violationsIn(path, read(path)), [], path)
  },
)

/** Every other part asks `EffectiveConfig`, so that it acts on the value that DescribeConfigs reports. */
const READERS_OF_STORED_CONFIGS = {
  'keep the image': ['delta', 'image', 'image-records', 'snapshot-changes'].map((name) => `metadata/${name}`),
  'give the effective values': ['metadata/effective-config', 'node/config/live-config'],
  'parse keys that have only one level': ['metadata/tiered-topics', 'api/telemetry/subscriptions'],
  'change them': [
    'api/alter-configs',
    'controller/alter-configs',
    'controller/balance/rebalancer',
    'controller/balance/throttle',
    'controller/create-topics',
    'controller/delete-topics',
    'controller/update-features',
    'node/controller-client',
    'tools/chaos/disrupted-cluster',
    'tools/initial-data/load-dump/load',
    'tools/initial-data/load-dump/load-client',
  ],
  'copy them': ['tiered/owner/ownership', 'tools/local-cluster/cluster-admin'],
  'describe them': [
    'api/74-list-config-resources',
    'api/audit',
    'node/mismatches/mismatches',
    'node/mismatches/stored-configs',
  ],
  'keep notes among them': ['node/recovery/cleaning-holds', 'node/recovery/lost-configs', 'tiered/owner/notes'],
}

t.test('only a few files read the stored text of dynamic configs', async (t) => {
  const reads = /\bconfigs\s*\.\s*(?:of|resources)\b|\bConfigsImage\b/
  const listed = Object.values(READERS_OF_STORED_CONFIGS).flatMap((names) => names.map((name) => `src/${name}.ts`))
  t.same(sources.filter((path) => reads.test(codeOf(read(path), { strings: false }))).sort(), listed.sort())
})

t.test('each folder imports only folders that are listed above it in the table of ARCHITECTURE.md', async (t) => {
  const folders = [...ALLOWED_IMPORTS.keys()]
  t.ok(folders.length > 10, 'the table was found')
  for (const [folder, { imports, types }] of ALLOWED_IMPORTS) {
    const above = folders.slice(0, folders.indexOf(folder))
    for (const path of [...imports, ...types]) {
      t.ok(existsSync(path), `${folder}: ${path} exists`)
      t.ok(above.includes(folderOf(`${path}/`)), `${folder}: ${path} is above`)
    }
  }
})

/** The files and folders of each layer of src/log, the lowest layer first. */
const LOG_LAYERS = [...read('ARCHITECTURE.md').matchAll(/^\| \d+ \| (`src\/log\/[^|]+)\|/gm)].map(
  ([, cell = '']): string[] => cell.match(/src[^`]+/g) ?? [],
)

function layerViolations(path: string, source: string): string[] {
  const layerOf = (file: string) => LOG_LAYERS.findIndex((all) => all.some((one) => `${file}/`.startsWith(`${one}/`)))
  if (layerOf(path) < 0) return [`${path} is in no layer of ARCHITECTURE.md`]
  return importsOf(source)
    .map(({ specifier }) => posix.join(posix.dirname(path), specifier))
    .filter((target) => layerOf(target) > layerOf(path))
    .map((target) => `${path} imports ${target} from a higher layer`)
}

t.test('no import in src/log runs to a higher layer, types included', async (t) => {
  const files = sources.filter((path) => path.startsWith('src/log/'))
  t.same(
    files.flatMap((path) => layerViolations(path, read(path))),
    [],
  )
  t.ok(files.filter((path) => posix.dirname(path) === 'src/log').length <= 10, 'at most ten files are in no folder')
  t.match(layerViolations('src/log/state/a.ts', "import type { Log } from '../log.ts'"), [/a higher layer/])
  t.match(layerViolations('src/log/states/a.ts', ''), [/in no layer/])
})

function largestCircleIn(folder: string, importsIn = importsOf): string[] {
  const files = sources.filter((path) => path.startsWith(folder))
  const targetsOf = (path: string) =>
    importsIn(read(path)).map(({ specifier }) => posix.join(posix.dirname(path), specifier))
  const reached = new Map(files.map((path) => [path, new Set(targetsOf(path))]))
  for (const targets of reached.values())
    for (const target of targets) for (const next of reached.get(target) ?? []) targets.add(next)
  const circles = files.map((path) =>
    files.filter((other) => reached.get(path)!.has(other) && reached.get(other)!.has(path)),
  )
  return circles.sort((one, other) => other.length - one.length)[0] ?? []
}

for (const [folder, most] of Object.entries({ 'src/log/': 9, 'src/api/': 12 }))
  t.test(`no circle of imports in ${folder} has more than ${most} files, types included`, async (t) => {
    const largest = largestCircleIn(folder)
    t.ok(sources.filter((path) => path.startsWith(folder)).length > 50 && largest.length <= most, largest.join(', '))
  })

t.test('no source files import values from each other in a circle', async (t) => {
  // A module that is loaded with import() has no part in the order of loading.
  const valuesIn = (source: string) => importsOf(source.replaceAll('import(', '')).filter(({ typeOnly }) => !typeOnly)
  t.same(largestCircleIn('src/', valuesIn), [])
  t.not(largestCircleIn('src/tools/records/').length, 0, 'a circle through types is found')
})

t.test('each property is awaited, since it would otherwise pass whatever it finds', async (t) => {
  const tests = readdirSync('test', { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'))
  const isFloating = (name: string) => /(?<!await |await t\.resolves\(\s*)fc\.assert\(/.test(read(`test/${name}`))
  t.same(tests.filter(isFloating), [])
})

t.test('only one source file generates code at run time with the Function constructor', async (t) => {
  const generating = sources.filter((path) => generatesCode(read(path)))
  t.same(generating, ['protocol/schema/compile.ts'])
})

t.test(
  'tsconfig.json sets erasableSyntaxOnly, so the compiler refuses syntax that type stripping cannot remove',
  async (t) => {
    const { compilerOptions } = JSON.parse(read('tsconfig.json')) as { compilerOptions: Record<string, unknown> }
    t.equal(compilerOptions.erasableSyntaxOnly, true)
  },
)

t.test(
  'in every folder, a file that belongs to a Kafka API has a name that begins with the key of that API',
  async (t) => {
    const numbered = (folder: string) =>
      filesUnder(folder, /^\d+-.*\.ts$/)
        .filter((path) => dirname(path) === folder)
        .map((path) => basename(path).replace(/(\.long)?(\.test)?\.ts$/, ''))
    const definitions = numbered('protocol/api')
    t.ok(definitions.length > 80, 'the definitions were found')
    for (const name of definitions) {
      const key = Number(name.slice(0, 2))
      t.match(name, /^\d\d-[a-z0-9-]+$/)
      t.match(read(`protocol/api/${name}.ts`), new RegExp(`key: ${key}\\b`), `${name} defines key ${key}`)
    }
    for (const folder of ['src/api', 'test/api', 'test/protocol/api']) {
      for (const name of numbered(folder))
        t.ok(definitions.includes(name), `${folder}/${name} has the name of its definition`)
    }
    for (const path of filesUnder('src/api', /\.ts$/)) {
      const claims = /\bkey:\s*(\d+)/.exec(codeOf(read(path), { strings: false }))?.[1]
      if (/\/\d\d-/.test(path) && claims !== undefined)
        t.equal(Number(claims), Number(basename(path).slice(0, 2)), path)
    }
  },
)

t.test('every test file for an API handler is named after an existing handler', async (t) => {
  for (const path of filesUnder('test/api', /^\d\d-.*\.test\.ts$/)) {
    t.ok(
      existsSync(path.replace(/^test/, 'src').replace(/(\.long)?\.test\.ts$/, '.ts')),
      `${path} tests a handler that exists`,
    )
  }
})

const TEXT = /\.(?:tsx?|js|mjs|cjs|json|md|txt|sh|java|yml|yaml)$|^Dockerfile$|^run$|^install$/
const texts = ['protocol', 'src', 'test', 'bench', 'scripts', 'compat', 'docs', 'bin', '.ci']
  .flatMap((folder) => filesUnder(folder, TEXT))
  .concat(readdirSync('.').filter((name) => name.endsWith('.md') || name === 'package.json'))
  .filter((path) => path !== 'test/tidy.test.ts' && basename(path) !== 'package-lock.json')

t.test("no file contains a path from a developer's machine", async (t) => {
  for (const path of texts) t.notOk(namesMachine(read(path)), path)
})

t.test(
  'no test file calls t.testdir() outside of a test, where other test files would share the directory',
  async (t) => {
    const sharing = filesUnder('test', /\.ts$/).filter((path) => /^const \w+ = .*\bt\.testdir\(/m.test(read(path)))
    t.same(sharing, [])
  },
)

t.test('no property has a seed of its own, which PROPERTY_SEED would not vary', async (t) => {
  const hasOwnSeed = (text: string) => text.includes("from 'fast-check'") && /\bseed: \d/.test(text)
  t.same(
    texts.filter((path) => hasOwnSeed(read(path))),
    [],
  )
})

t.test('no file cites an architecture decision record (ADR) or a test scenario that does not exist', async (t) => {
  t.ok(SCENARIOS.length >= 40, 'the scenarios were found')
  for (const path of texts) t.same(unknownReferences(path, read(path)), [], path)
})

t.test(
  'the checks in tidy.test.ts report the violations in sample code that breaks the rules on purpose',
  async (t) => {
    const check = (path: string, source: string, expected: RegExp | undefined) => {
      const found = violationsIn(path, source)
      if (expected === undefined) t.same(found, [], `${path}: ${source}`)
      else t.match(found.slice(0, 1), [expected], `${path}: ${source}`)
    }
    check('src/log/a.ts', "import { x } from '../replica/b.ts'", /src\/log may not import src\/replica\/b.ts/)
    check('src/log/a.ts', "import type { X } from '../metadata/b.ts'", /may not import src\/metadata/)
    check('src/log/a.ts', "import {\n  type X,\n  y,\n} from '../net/b.ts'", /may not import src\/net/)
    check('src/log/a.ts', "export * from '../net/b.ts'", /may not import src\/net/)
    check('src/log/a.ts', "import '../net/b.ts'", /may not import src\/net/)
    check('src/log/a.ts', "const b = await import('../net/b.ts')", /may not import src\/net/)
    check('src/log/a.ts', "let b: import('../net/b.ts').B", /may not import src\/net/)
    check('src/log/deep/a.ts', "import { x } from '../../net/b.ts'", /may not import src\/net/)
    check(
      'protocol/wire/a.ts',
      "import { assert } from '../../src/base/assert.ts'",
      /protocol may not import src\/base/,
    )
    check('src/base/a.ts', "import { x } from '../../test/b.ts'", /may not import test\/b.ts/)
    check('src/entry/cli/a.ts', "import { x } from '../../net/server.ts'", /may not import src\/net\/server.ts/)
    check('src/entry/cli/a.ts', "import { x } from '../../controller/controller.ts'", /may not import src\/controller/)
    check('src/attic/a.ts', '', /src\/attic is missing/)
    check('src/api/a.ts', "import { x } from '../replica/b.ts'", /as a type only/)
    check('src/api/a.ts', "import { type X, y } from '../replica/b.ts'", /as a type only/)
    check('src/api/a.ts', "import type { X } from '../replica/b.ts'", undefined)
    check('src/api/a.ts', "import { type X, type Y } from '../replica/b.ts'", undefined)
    check('src/entry/cli/a.ts', "import { x } from '../../net/peer.ts'", undefined)
    check('src/entry/cli/a.ts', "import { x } from '../../controller/balance/plan.ts'", undefined)
    check(
      'src/log/a.ts',
      "import { x } from './b.ts'\nimport { y } from '../base/c.ts'\nimport '../../protocol/d.ts'",
      undefined,
    )
    check('src/log/a.ts', "// import { x } from '../net/b.ts'\n/* import '../net/b.ts' */", undefined)

    check('src/log/a.ts', "import fs from 'node:fs'", /node:fs must be reached through a port/)
    check('src/log/a.ts', "import { open } from 'fs/promises'", /fs\/promises must be reached through a port/)
    check('src/net/a.ts', "import type { Socket } from 'node:net'", /node:net must be reached through a port/)
    check('src/log/a.ts', "const fs = require('node:fs')", /node:fs must be reached through a port/)
    check('src/log/a.ts', "process.getBuiltinModule('fs')", /fs must be reached through a port/)
    check('src/log/a.ts', 'const now = Date.now()', /the wall clock/)
    check('src/log/a.ts', 'const now = new Date()', /the wall clock/)
    check('src/log/a.ts', 'const day = new Date(ms)', undefined)
    check('src/log/a.ts', 'const now = performance.now()', /the monotonic clock/)
    check('src/log/a.ts', 'setTimeout(go, 1)', /timers/)
    check('src/log/a.ts', 'setImmediate(go)', /timers/)
    check('src/log/a.ts', 'const x = Math.random()', /random numbers/)
    check('src/log/a.ts', "import { randomBytes } from 'node:crypto'", /random numbers/)
    check('src/log/a.ts', 'const id = crypto.randomUUID()', /random numbers/)
    check('src/log/a.ts', "throw new Error('no Date.now here') // setTimeout", undefined)
    check('src/log/a.ts', "process.on('exit', go)", /may use the process/)
    check('src/log/a.ts', 'console.log(1)', /may use the process/)
    check('src/base/system/disk.ts', "import fs from 'node:fs'\nsetTimeout(go, 1)", undefined)
    check('src/testing/memory-disk.ts', "import fs from 'node:fs'", /node:fs/)
    check('src/node/a.ts', "process.on('SIGTERM', stop)", undefined)

    check(
      'src/entry/cli/a.ts',
      'client.send(API_KEY.DELETE_TOPICS, request)',
      /only src\/tools\/client may build requests/,
    )
    check('src/tools/controls/a.ts', 'broker.call(20, request)', /only src\/tools\/client may build requests/)
    check('src/tools/client/a.ts', 'client.send(API_KEY.DELETE_TOPICS, request)', undefined)

    check('src/log/a.ts', 'export enum Color { Red }', /an enum/)
    check('src/log/a.ts', 'const enum Color { Red }', /an enum/)
    check('src/log/a.ts', 'namespace N { }', /a namespace/)
    check('src/log/a.ts', 'class A { constructor(private readonly x: number) {} }', /a parameter property/)
    check('src/log/a.ts', 'class A { constructor(x: readonly number[], y: readonly X[]) {} }', undefined)
    check('src/log/a.ts', "eval('1')", /eval/)
    check('src/api/00-produce.ts', '\n'.repeat(MAX_HANDLER_LINES + 1), /a handler of 161 lines/)
    check('src/api/00-produce.ts', '\n'.repeat(MAX_HANDLER_LINES), undefined)

    t.ok(generatesCode("return new Function('a', body)"))
    t.ok(generatesCode("const f = Function('a', body)"))
    t.notOk(generatesCode('// new Function\nconst f: Function'))
    t.ok(namesMachine(`const path = '${['', 'work', 'main'].join('/')}'`))
    t.ok(namesMachine(`see ${['', 'home', 'me', 'x'].join('/')}`))
    t.notOk(namesMachine("'../data/kafka' and src/work/a and http://host/root"))

    const cites = (source: string, expected: string[], path = 'src/log/a.ts') =>
      t.same(unknownReferences(path, source), expected, `${path}: ${source}`)
    cites('/** Keeps the order (fact B92). */', ['B92'])
    cites('// see C25, N-A39 and R-C2', ['C25', 'N-A39', 'R-C2'])
    cites("t.test('H33, H34: append and subtract', async () => {})", ['H33', 'H34'], 'test/log/a.test.ts')
    cites('a vote survives a restart (scenario F14)', [])
    cites('a vote survives a restart (scenario F99)', ['F99'])
    cites('a vote survives a restart (F14)', ['F14'])
    cites('a vote survives a restart (F14)', [], 'test/scenarios/quorum.test.ts')
    cites('starts an election soon (ADR 10); see ADR 99', ['ADR 99'])
    cites('KIP-966, V8, LZ4, /[a-zA-Z0-9]/, 2026-01-01T00:00Z, 0xF12', [])
  },
)
