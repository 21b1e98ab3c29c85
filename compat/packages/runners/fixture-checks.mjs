// Runs the suites of `fixtures` under each runner, in a project that has the package. Each runner gets two files in
// parallel: one that passes, and one in which some tests must fail. The JUnit file of that run shows how.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

const bin = (path) => resolve('node_modules', path)
const JEST = [bin('jest/bin/jest.js'), '--maxWorkers=2', '--reporters=default', '--reporters=jest-junit']
const fromJest = (head) => ({ head, define: 'test(title, ({ broker, services }) => body(broker, services), limitMs)' })

/** `define` defines a test with `title`, `body` and `limitMs`. */
const RUNNERS = {
  Vitest: {
    extension: 'test.mjs',
    ...fromJest("import { withBroker } from 'odradek/vitest'\nimport suite from './tests.cjs'"),
    args: [bin('vitest/vitest.mjs'), 'run', '--maxWorkers=2', '--reporter=junit', '--outputFile=junit.xml'],
  },
  Jest: {
    extension: 'test.js',
    ...fromJest("const { withBroker } = require('odradek/jest')\nconst suite = require('./tests.cjs')"),
    args: JEST,
  },
  'Jest with ts-jest': {
    extension: 'test.ts',
    ...fromJest("import { withBroker } from 'odradek/jest'\nconst suite: Record<string, any> = require('./tests.cjs')"),
    types: '<any>',
    args: [...JEST, '--preset=ts-jest'],
  },
  'node:test': {
    extension: 'test.mjs',
    head: "import { withBroker } from 'odradek/node-test'\nimport suite from './tests.cjs'",
    define: 'test(title, { timeout: limitMs }, ({ broker, services }) => body(broker, services))',
    args: ['--test', '--test-concurrency=2', '--test-reporter=junit', '--test-reporter-destination=junit.xml'],
  },
  Playwright: {
    extension: 'spec.mjs',
    head: "import { withBroker } from 'odradek/playwright'\nimport suite from './tests.cjs'",
    define: 'test(title, ({ broker, services }) => (test.setTimeout(limitMs), body(broker, services)))',
    args: [bin('@playwright/test/cli.js'), 'test', '--workers=2', '--reporter=junit'],
  },
}

/** What the failure of each test must say. All others must pass. */
const FAILURES = {
  'crashes without a wait': [/service billing has crashed[\s\S]*it left with offset 0 of orders-0/, /\\u001b\[2J/],
  'writes to a misspelt topic': [/Likely cause:\s+client billing has written to invoice, and invoices is empty/],
  'waits in vain': [/topic invoices has 0 of 1 records after \d+ ms, near the time limit/, /What the broker saw/],
  hangs: [/time(d ?)?out/i, /orders-0 offset \d+ +key 17 +value \{.{1,12}cents.{1,12}:7\}/],
}

function sourceOf({ head, define, types = '' }, sets) {
  const loops = Object.entries(sets).map(
    ([set, limit]) =>
      `for (const [title, body] of Object.entries${types}(suite.${set})) {\n  const limitMs = suite.${limit}\n  ${define}\n}\n`,
  )
  return `${head}\nconst test = withBroker(suite.OPTIONS)\n${loops.join('')}`
}

function checkRunner(runner, cwd) {
  const write = (name, sets) => writeFileSync(join(cwd, `${name}.${runner.extension}`), sourceOf(runner, sets))
  write('passing', { PASSING: 'LONG_MS' })
  write('failing', { FAILING: 'LONG_MS', SLOW: 'SHORT_MS' })
  const env = { ...process.env, PLAYWRIGHT_JUNIT_OUTPUT_FILE: 'junit.xml' }
  // A runner that does not end by itself shows that a fixture has left something open.
  const { status, stdout, stderr } = spawnSync(process.execPath, runner.args, {
    cwd,
    env,
    encoding: 'utf8',
    timeout: 240_000,
  })
  assert.equal(status, 1, stdout + stderr)
  assert.doesNotMatch(stderr, /failed to exit gracefully|did not exit/)
  const xml = readFileSync(join(cwd, 'junit.xml'), 'utf8')
  const parsed = spawnSync('python3', ['-c', 'import xml.dom.minidom as x; x.parse("junit.xml")'], {
    cwd,
    encoding: 'utf8',
  })
  assert.equal(parsed.status, 0, parsed.stderr)
  const cases = xml.split('<testcase ').slice(1)
  assert.equal(cases.length, 9, xml + stdout + stderr)
  for (const text of cases) {
    const expected = FAILURES[/(?:^| )name=" ?(.*?)"/.exec(text)[1]]
    assert.equal(/<(failure|error)\b/.test(text), expected !== undefined, text)
    for (const pattern of expected ?? []) assert.match(text, pattern)
  }
}

function checkTypes(cwd) {
  const options =
    '--ignoreConfig --noEmit --strict --skipLibCheck --module nodenext --target es2022 --types node'.split(' ')
  cpSync(join(cwd, 'types.ts'), join(cwd, 'types.mts'))
  const { status, stdout } = spawnSync(process.execPath, [bin('typescript/bin/tsc'), ...options, 'types.mts'], {
    cwd,
    encoding: 'utf8',
  })
  assert.equal(status, 0, stdout)
}

/** Returns a check that runs in a new copy of `fixtures`. */
const inCopy = (name, check) => () => {
  const cwd = resolve(`fixtures-${name.replace(/\W+/g, '-')}`)
  cpSync(new URL('fixtures', import.meta.url), cwd, { recursive: true })
  writeFileSync(join(cwd, 'package.json'), '{}')
  writeFileSync(
    join(cwd, 'tsconfig.json'),
    '{ "compilerOptions": { "strict": true, "target": "es2022", "skipLibCheck": true, "types": ["node"] }, "files": [] }',
  )
  check(cwd)
}

/** Each check throws if it fails. */
export const FIXTURE_CHECKS = [
  ...Object.entries(RUNNERS).map(([name, runner]) => [
    `fixtures, ${name}: parallel files pass and exit; a crash, a misspelt topic and a timeout fail one test each`,
    inCopy(name, (cwd) => checkRunner(runner, cwd)),
  ]),
  ['fixtures: a wrong field or option does not compile', inCopy('types', checkTypes)],
]
