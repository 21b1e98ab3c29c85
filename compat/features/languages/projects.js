// A user's project for each language, and the results of its test runner.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'

export const REPOSITORY = join(import.meta.dirname, '../../..')
export const PYTHON = join(import.meta.dirname, 'python/target/bin/python')
const LIMIT_MS = 900_000
const { PROJECTS } = process.env
const installed = new Set()

export function execute(cwd, [program, ...args], env = {}) {
  const options = { cwd, env: { ...process.env, ...env }, encoding: 'utf8', timeout: LIMIT_MS, maxBuffer: 2 ** 26 }
  const { status, stdout, stderr, error } = spawnSync(program, args, options)
  assert(!error, `${program}: ${error}\n${stdout}${stderr}`)
  return { status, stdout, output: stdout + stderr }
}

export function succeed(cwd, command, env) {
  const { status, stdout, output } = execute(cwd, command, env)
  assert.equal(status, 0, output)
  return stdout
}

/** Returns the folder of a project, which it installs at the first call. */
export function projectOf(language) {
  const folder = join(PROJECTS, language)
  if (!installed.has(language)) {
    rmSync(folder, { recursive: true, force: true })
    mkdirSync(folder)
    succeed(folder, [join(import.meta.dirname, 'install.sh'), language])
    installed.add(language)
  }
  return folder
}

/** Adds `tests` to the result of a runner that writes JUnit's XML. Each has a `name`, and its `failure` if it has one. */
function withXml(cwd, file, command, env) {
  rmSync(join(cwd, file), { force: true })
  const result = execute(cwd, command, { XDG_CACHE_HOME: join(PROJECTS, 'cache'), ...env })
  assert(existsSync(join(cwd, file)), result.output)
  const tests = readFileSync(join(cwd, file), 'utf8')
    .split('<testcase')
    .slice(1)
    .map((text) => ({ name: / name="([^"]*)"/.exec(text)[1], failure: /<(failure|error)\b.*<\/\1>/s.exec(text)?.[0] }))
  return { ...result, tests }
}

export function nodeTest(file, env) {
  const reporter = ['--test-reporter=junit', '--test-reporter-destination=results.xml']
  return withXml(projectOf('node'), 'results.xml', [process.execPath, ...reporter, file], env)
}

export function pytest(args, env, cwd = projectOf('python')) {
  const command = [PYTHON, '-m', 'pytest', '-q', '--tb=short', '--junitxml=results.xml', ...args]
  const project = projectOf('python')
  return withXml(cwd, 'results.xml', command, { PYTHONPATH: `${project}/packages:${project}`, ...env })
}

export function junit(classes, env, cwd = projectOf('java')) {
  const command = [
    ...['java', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-cp', `classes:${projectOf('java')}/jars/*`],
    ...['-Dspring.main.banner-mode=off', '-Dlogging.level.root=error'],
    ...['org.junit.platform.console.ConsoleLauncher', 'execute', '--reports-dir=.', '--disable-ansi-colors'],
    ...classes.map((name) => `--select-class=${name}`),
  ]
  const result = withXml(cwd, 'TEST-junit-jupiter.xml', command, { ODRADEK_BIN: undefined, ...env })
  // The file has no order, but the name of a parameterized test has its number.
  return { ...result, tests: result.tests.toSorted((a, b) => a.name.localeCompare(b.name)) }
}

export function goTest(pattern, env, cwd = projectOf('go')) {
  const result = execute(cwd, ['./shop.test', '-test.v', `-test.run=${pattern}`], {
    ODRADEK_BIN: join(projectOf('go'), 'odradek'),
    XDG_CACHE_HOME: join(PROJECTS, 'cache'),
    ...env,
  })
  const logs = result.stdout.split(/^=== (?:RUN|CONT|NAME) +/m)
  const tests = Array.from(result.stdout.matchAll(/--- (PASS|FAIL): (\S+)/g), ([, state, name]) => ({
    name,
    failure: state === 'FAIL' ? logs.filter((log) => log.startsWith(`${name}\n`)).join('') : undefined,
  }))
  return { ...result, tests: tests.filter(({ name }) => !tests.some((other) => other.name.startsWith(`${name}/`))) }
}

/** `failures` has an entry for each test in its order: undefined if it must pass, or else a pattern of its failure. */
export function assertResults({ tests, status, output }, failures) {
  const outcome = (failure, at) => `${tests[at]?.name} ${failure === undefined ? 'passes' : 'fails'}`
  const [found, wanted] = [tests.map(({ failure }) => failure), failures].map((list) => list.map(outcome))
  const details = [output, ...tests.map(({ failure }) => failure ?? '')].join('\n')
  assert.deepEqual(found, wanted, `found: ${found}\nwanted: ${wanted}\n${details}`)
  for (const [at, pattern] of failures.entries()) if (pattern) assert.match(tests[at].failure, pattern)
  assert.equal(status, Number(failures.some(Boolean)), output)
}
