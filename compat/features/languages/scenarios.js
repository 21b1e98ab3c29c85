import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { run, scenario } from '../../lib/runner.js'
import { CASES, RIGHT_SUITE } from './cases.js'
import { assertResults, goTest, junit, nodeTest, pytest } from './projects.js'
import { addRecipeScenarios } from './recipes.js'
import { addReportScenarios } from './reports.js'

const { ROUNDS = 20, BUSY = 2, OUTBOX_ROUNDS = 1 } = process.env

/** The attributes of an annotation are constants. */
const springClassFor = ({ BROKERS, BETWEEN, STRICT, SEED }) =>
  SEED ? 'Seeded' : BETWEEN ? 'Clear' : STRICT ? 'Lenient' : `On${BROKERS}`

/** `restarts` says that a crashed service is started again. */
const RUNNERS = {
  Node: { restarts: true, start: (env) => nodeTest('cases.test.js', env) },
  pytest: { start: (env) => pytest(['test_cases.py'], env) },
  aiokafka: { start: (env) => pytest(['test_cases_aio.py'], env) },
  // The tests of a case depend on their order, so they stay on one worker.
  xdist: { start: (env) => pytest(['-n2', '--dist=loadfile', 'test_cases.py'], env) },
  Spring: { restarts: true, start: (env) => junit([`shop.SpringCases$${springClassFor(env)}`], env) },
  'Spring below @Odradek': { restarts: true, only: 'a crash', start: (env) => junit(['shop.SpringCases$Below'], env) },
  RegisterExtension: { start: (env) => junit(['shop.ExtensionCases'], env) },
  Go: { start: (env) => goTest('TestCases', env) },
}

function runCase({ start, restarts }, { tests, warns, ...options }) {
  const { commits = 'each', brokers = 1, runs = 'billing', services = 'billing', between = '', setup = '' } = options
  const lines = Object.entries(tests).map(([name, { steps }]) => `${name} ${steps}`)
  const result = start({
    ...{ COMMITS: commits, BROKERS: String(brokers), RUNS: runs, SERVICES: services, BETWEEN: between },
    ...{
      STRICT: String(options.strict ?? ''),
      SEED: options.isSeeded ? join(import.meta.dirname, 'prices.jsonl') : '',
      SETUP: setup,
      TESTS: lines.join('\n'),
    },
  })
  assertResults(
    result,
    Object.values(tests).map(({ fails, failsWithoutRestart }) => (restarts ? fails : (failsWithoutRestart ?? fails))),
  )
  if (warns) assert.match(result.output, warns)
  assert.doesNotMatch(result.output, /has blocked the event loop/)
}

function besideBusyProcesses(work) {
  const spin = `for (;;) process.kill(${process.pid}, 0)`
  const busy = Array.from({ length: Number(BUSY) }, () => spawn(process.execPath, ['-e', spin], { stdio: 'ignore' }))
  try {
    work()
  } finally {
    for (const child of busy) child.kill()
  }
}

for (const [name, runner] of Object.entries(RUNNERS))
  for (const title of runner.only ? [runner.only] : Object.keys(CASES))
    if (CASES[title].only?.includes(name) ?? true) scenario(`${name}: ${title}`, () => runCase(runner, CASES[title]))
for (const name of RIGHT_SUITE.only)
  scenario(`${name} under load: ${ROUNDS} rounds of strict tests`, () =>
    besideBusyProcesses(() => {
      for (let round = 0; round < ROUNDS; round++) runCase(RUNNERS[name], RIGHT_SUITE)
    }),
  )
/** Each has so many tests that pass, and then one whose idle fails. */
const OUTBOXES = {
  pytest: [5, (env) => pytest(['test_outbox.py'], env)],
  Spring: [3, (env) => junit(['shop.Outbox'], env)],
  Go: [3, (env) => goTest('TestOutbox', env)],
}
for (const [name, [passing, start]] of Object.entries(OUTBOXES))
  for (const RELAY_MS of ['50', '2000'])
    scenario(`${name}: an outbox with a relay of ${RELAY_MS} ms`, () => {
      const failures = [...Array(passing), /the idle of service billing has failed: .*no such table/]
      for (let round = 0; round < OUTBOX_ROUNDS; round++) assertResults(start({ RELAY_MS }), failures)
    })
addReportScenarios()
addRecipeScenarios()

await run('languages', { ownNodes: true })
