// Runs the checks in the current folder, a project that has the package and the runners. Prints TAP.
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { basename, join, resolve } from 'node:path'
import { APPLICATION_CHECKS } from './application-checks.mjs'
import { FIXTURE_CHECKS } from './fixture-checks.mjs'

const page = readFileSync(new URL('../../../docs/testing.md', import.meta.url), 'utf8').split(
  '\n## From other languages',
)[0]
/** The code blocks of the page that begin with a file name, by that name. A second block of a name is `NAME#2`. */
const recipes = new Map()
for (const [, code, name] of page.matchAll(/```[jt]s\n(\/\/ ([\w.-]+\.[mc]?[jt]s)\b[\s\S]*?)```/g))
  recipes.set(recipes.has(name) ? `${name}#2` : name, code)
const unused = new Set(recipes.keys())
// The suites in JavaScript run the same service.
const { transpile, ModuleKind, ScriptTarget } = createRequire(resolve('package.json'))('typescript')
recipes.set(
  'billing.cjs',
  transpile(recipes.get('billing.ts'), { module: ModuleKind.CommonJS, target: ScriptTarget.ES2022 }),
)

/** The commands of the page's `sh` blocks, as arguments of node. */
const commands = [...page.matchAll(/```sh\nnpx odradek (.*)\n```/g)].map(([, line]) => [
  resolve('node_modules/odradek/bin/odradek.js'),
  ...line.split(' '),
])
const [RUN_ON_9092, RUN_PLAYWRIGHT, RUN_SHARED] = commands
const OWN_NETWORK = ['unshare', '--map-root-user', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', '-']

const VITEST = [resolve('node_modules/vitest/vitest.mjs'), 'run']
const TSC = [
  resolve('node_modules/typescript/bin/tsc'),
  ...'--noEmit --strict --skipLibCheck --module preserve --target es2022 --types node'.split(' '),
]
const TYPED = [...recipes.keys()].filter((name) => name.endsWith('.ts'))
const MOCHA = [resolve('node_modules/mocha/bin/mocha.js')]
const JESTS = { 29: resolve('jest-29/node_modules/jest/bin/jest.js'), 30: resolve('node_modules/jest/bin/jest.js') }

/**
 * Each check has a name, the recipes that it needs, the arguments of node, and perhaps a command to run node with.
 * A name with a folder is a file beside this one. Without names it runs all files of `suite`.
 */
const CHECKS = [
  ['Vitest: a running application', ['billing.test.ts', 'billing.ts'], [...VITEST, 'billing']],
  ['TypeScript: the recipes pass tsc --strict', [...TYPED, 'applications/shop.ts'], [...TSC, ...TYPED]],
  ['Confluent: a running application', ['billing.test.ts', 'billing.ts#2'], [...VITEST, 'billing']],
  ['Confluent: the recipe passes tsc --strict', ['billing.test.ts', 'billing.ts#2'], [...TSC, 'billing.test.ts']],
  [
    'Vitest: an existing application',
    ['shop.test.ts', 'applications/shop.ts', 'applications/shop.cjs', 'applications/mailer.py'],
    [...VITEST, '--testTimeout=30000', 'shop'],
  ],
  [
    'Vitest: a shared broker',
    ['global-setup.mjs', 'suite/shared.config.mjs', 'suite/connect.test.mjs'],
    [...VITEST, '--config=shared.config.mjs'],
  ],
  ['Vitest: a retry under fake timers', ['retry.test.ts'], [...VITEST, 'retry']],
  ['Vitest: a retry by kafkajs under fake timers', [], [...VITEST, '--testTimeout=30000', 'kafkajs-retry']],
  ['Vitest: fake timers', [], [...VITEST, 'vitest.test']],
  ['Vitest: fake timers, in a thread', [], [...VITEST, '--pool=threads', 'vitest.test']],
  ...Object.entries(JESTS).flatMap(([release, jest]) => [
    [`Jest ${release}: a running application`, ['suite/billing.test.js', 'billing.cjs'], [jest, 'billing']],
    [`Jest ${release}: fake timers`, [], [jest, 'jest.test']],
    [`Jest ${release}: a broker that outlives its test file`, [], [jest, 'late-stop']],
  ]),
  ['Mocha: a broker in hooks', ['orders.spec.js'], [...MOCHA, 'orders.spec.js']],
  ['Mocha: fake timers', [], [...MOCHA, 'mocha.spec.js']],
  ['node:test: a broker for a file', ['orders.test.mjs'], ['--test', 'orders.test.mjs']],
  ['node:test: a shared broker', ['suite/shared.test.mjs'], RUN_SHARED],
  [
    'node:test: the stand-in for Testcontainers',
    ['suite/testcontainers.test.mjs'],
    ['--test', 'testcontainers.test.mjs'],
  ],
  ['node:test: a cluster', ['suite/cluster.test.mjs'], ['--test', 'cluster.test.mjs']],
  ...['kafkajs', 'confluent-kafka'].map((library) => [
    `node:test: killed nodes, and a service on ${library}`,
    ['suite/node-loss.test.mjs', 'billing.cjs', 'applications/mailer.py'],
    ['node-loss.test.mjs', library],
  ]),
  ['Playwright: a web server', ['playwright.config.js', 'shop.spec.js', 'suite/shop.js'], RUN_PLAYWRIGHT, OWN_NETWORK],
  ['node:test: fake timers', [], ['--test', 'node.test.mjs']],
  ['odradek run: a suite that expects localhost:9092', [], RUN_ON_9092, OWN_NETWORK],
]

/** These checks run in the copy of examples/orders. */
const EXAMPLE_CHECKS = [
  ['examples/orders: its tests', ['node_modules/vitest/vitest.mjs', 'run']],
  ['examples/orders: the service loses no order when nodes are killed, and stops on SIGTERM', ['example-process.mjs']],
  ['examples/orders: odradek chaos finds nothing', ['example-chaos.mjs']],
  ...['rows deleted', 'a commit before', 'no deduplication', 'JSON null', 'a missing key', 'acks=1', 'the correct'].map(
    (name) => [`examples/orders, planted: ${name}`, ['example-bugs.mjs', name]],
  ),
]

const ROUNDS = Number(process.env.ROUNDS ?? 1)
const wanted = process.argv.slice(2)
const isLeftOut = (name) =>
  (name.includes('planted') && !wanted.includes('planted')) ||
  (name.startsWith('Confluent') && !wanted.includes('Confluent')) ||
  (process.env.EXCEPT && new RegExp(process.env.EXCEPT).test(name))
const isWanted = (name) => !isLeftOut(name) && (wanted.length === 0 || wanted.some((part) => name.includes(part)))
const results = []

function report(name, isOk, output) {
  results.push(isOk)
  console.log(isOk ? `ok - ${name}` : `not ok - ${name}\n${output}`)
}

function run(name, args, cwd, wrapper = []) {
  const env = { ...process.env, KAFKAJS_NO_PARTITIONER_WARNING: '1' }
  // A runner that does not end by itself shows that the broker has left something open.
  const [program, ...rest] = [...wrapper, process.execPath, ...args]
  const timeout = name.includes('planted') ? 900_000 : 120_000
  const { status, stdout, stderr } = spawnSync(program, rest, { cwd, env, encoding: 'utf8', timeout })
  report(name, status === 0, stdout + stderr)
}

for (const [index, [name, files, args, wrapper]] of CHECKS.entries()) {
  for (const file of files) unused.delete(file)
  if (!isWanted(name)) continue
  if (wrapper !== undefined && spawnSync(wrapper[0], [...wrapper.slice(1), 'true']).status !== 0) {
    console.log(`ok - ${name} # SKIP needs the right to create a network namespace, and ip`)
    continue
  }
  const cwd = resolve(`check-${index}`)
  mkdirSync(cwd)
  writeFileSync(join(cwd, 'package.json'), '{ "scripts": { "test": "node --test existing.test.mjs" } }')
  if (files.length === 0) cpSync(new URL('suite', import.meta.url), cwd, { recursive: true })
  for (const file of files) {
    if (file.includes('/')) cpSync(new URL(file, import.meta.url), join(cwd, basename(file)))
    else writeFileSync(join(cwd, file.split('#')[0]), recipes.get(file) ?? `throw new Error('no recipe ${file}')`)
  }
  for (let round = 0; round < ROUNDS; round++) run(name, args, cwd, wrapper)
}
for (const [name, args] of EXAMPLE_CHECKS) if (isWanted(name)) run(name, args, resolve('example'))
for (const [name, check] of [...FIXTURE_CHECKS, ...APPLICATION_CHECKS].filter(([one]) => isWanted(one))) {
  try {
    check()
    report(name, true)
  } catch (error) {
    report(name, false, error.message)
  }
}
report('every recipe with a file name is run', unused.size === 0, [...unused].join(', '))

const failed = results.filter((isOk) => !isOk).length
console.log(`${results.length - failed} passed, ${failed} failed`)
process.exitCode = failed === 0 ? 0 : 1
