// Runs the applications of `applications` as they are, in a project that has the package.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

const bin = (path) => resolve('node_modules', path)
const VITEST = [bin('vitest/vitest.mjs'), 'run', '--testTimeout=60000']
const importing = (entry, names, runner) =>
  `import { withBroker } from 'odradek/${entry}'\nimport ${names} from '${runner}'\nimport suite from './tests.cjs'`
const WITH_GLOBAL_HOOKS = `beforeAll(() => suite.hook('first', test.broker))
afterAll(() => suite.hook('last', test.broker))
it('leaves work', () => suite.leavesWork(test.broker))`
const jest = (program) => ({
  file: 'shop.test.js',
  head: "const { withBroker } = require('odradek/jest')\nconst suite = require('./tests.cjs')",
  hooks: WITH_GLOBAL_HOOKS,
  args: [program, '--testTimeout=60000'],
  summary: /1 failed, 3 passed, 4 total/,
})

/** `hooks` has a first hook, a last hook, and a plain test or a hook that leaves work behind. */
const RUNNERS = {
  Vitest: {
    head: importing('vitest', '{ afterAll, beforeAll, it }', 'vitest'),
    hooks: WITH_GLOBAL_HOOKS,
    args: VITEST,
    summary: /1 failed \| 3 passed/,
  },
  'Jest 29': jest(resolve('jest-29/node_modules/jest/bin/jest.js')),
  'Jest 30': jest(bin('jest/bin/jest.js')),
  'node:test': {
    head: importing('node-test', '{ after, before, it }', 'node:test'),
    hooks: `before(async () => suite.hook('first', (await test.started()).broker))
after(() => suite.hook('last', test.broker))
test('has a subtest', (t) => t.test('with the broker', ({ broker }) => suite.leavesWork(broker)))
it('leaves work', () => suite.leavesWork(test.broker))`,
    args: ['--test', '--test-reporter=tap'],
    summary: /# pass 5\n# fail 1/,
  },
  Playwright: {
    head: importing('playwright', '{}', '@playwright/test'),
    hooks: `const app = [({ broker }, use) => suite.hook('first', broker).then(use).then(() => suite.hook('last', broker)), { scope: 'worker' }]
test = test.extend({ app })
test.beforeAll(({ broker, app }) => suite.leavesWork(broker))`,
    args: [bin('@playwright/test/cli.js'), 'test', '--timeout=60000'],
    summary: /1 failed\n.*\n +2 passed/,
  },
  tap: {
    head: importing('tap', 't', 'tap'),
    hooks: `t.setTimeout(0)
t.before(() => suite.hook('first', test.broker))
t.teardown(() => suite.hook('last', test.broker))
t.test('leaves work', () => suite.leavesWork(test.broker))
test('crashes without a wait', ({ broker }) => broker.produce('orders', ['{}']))`,
    args: [],
    summary: /^ok 1 .*^not ok 2 - crashes without.*^ok \d - gets only.*^not ok \d - crashes the.*^ok \d - kills/ms,
  },
}

function run(args, cwd, expected) {
  const env = { ...process.env, NO_COLOR: '1', KAFKAJS_NO_PARTITIONER_WARNING: '1' }
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8', timeout: 240_000 })
  assert.equal(status, expected, stdout + stderr)
  return stdout + stderr
}

function checkRunner({ file = 'shop.test.mjs', head, hooks, args, summary }, cwd) {
  const loop =
    'for (const [title, body] of Object.entries(suite.TESTS)) test(title, ({ broker, services }) => body(broker, services))'
  writeFileSync(join(cwd, file), [head, 'let test = withBroker(suite.OPTIONS)', hooks, loop].join('\n'))
  const output = run([...args, file], cwd, 1)
  assert.match(output, summary, output)
  assert.match(output, /topic mails has 0 of 1 records: service mailer has exited with code 1/, output)
  assert.match(output, /Output of mailer:.*KeyError: '+cents'.*Topics:/s, output)
  for (const hook of ['first', 'last']) assert.ok(existsSync(join(cwd, `${hook}.hook`)), `${hook} hook: ${output}`)
}

function checkSharedTest(cwd) {
  writeFileSync(
    join(cwd, 'shared.mjs'),
    `import { appendFileSync } from 'node:fs'
import { withBroker } from 'odradek/vitest'
const note = (text) => () => appendFileSync('log', text)
export const test = withBroker({ services: { app: { start: note('('), stop: note(')') } } })
export const body = note('t')`,
  )
  for (const name of ['a', 'b', 'c'])
    writeFileSync(
      join(cwd, `shared-${name}.test.mjs`),
      "import { body, test } from './shared.mjs'\ntest('one', body)\ntest('two', body)",
    )
  run([...VITEST, '--no-isolate', '--no-file-parallelism', 'shared-'], cwd, 0)
  assert.equal(readFileSync(join(cwd, 'log'), 'utf8'), '(tt)(tt)(tt)')
}

function checkOverride(cwd) {
  writeFileSync(
    join(cwd, 'override.test.mjs'),
    `import { withBroker } from 'odradek/vitest'
import { expect } from 'vitest'
const base = withBroker({ topics: ['orders'] }).extend({ order: 'tea' })
base.beforeAll(({ broker }) => void expect(broker).toHaveProperty('produce'))
const test = base.extend({ broker: ({ broker, order }, use) => broker.produce('orders', [order]).then(() => use(broker)) })
for (const title of ['one', 'two']) test(title, async ({ broker }) => expect(await broker.messages('orders')).toHaveLength(1))`,
  )
  run([...VITEST, 'override'], cwd, 0)
}

/** Each check gets a new copy of `applications`, and throws if it fails. */
export const APPLICATION_CHECKS = [
  ...Object.entries(RUNNERS).map(([name, runner]) => [
    `${name}: a server that only produces, and a Python process, with hooks and a plain test`,
    (cwd) => checkRunner(runner, cwd),
  ]),
  ['Vitest: NestJS with request and reply, in the test and as processes', (cwd) => run([...VITEST, 'nest'], cwd, 0)],
  ['Vitest: without isolation, each file that shares a test gets one broker', checkSharedTest],
  ['Vitest: test.beforeAll gets the broker, and an override of it runs for each test', checkOverride],
].map(([name, check], index) => [
  `applications, ${name}`,
  () => {
    const cwd = resolve(`applications-${index}`)
    cpSync(new URL('applications', import.meta.url), cwd, { recursive: true })
    writeFileSync(join(cwd, 'package.json'), '{}')
    check(cwd)
  },
])
