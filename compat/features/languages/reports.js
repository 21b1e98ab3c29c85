// Tests that fail on purpose, in each place where a broker can be started.
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { scenario } from '../../lib/runner.js'
import { assertResults, goTest, junit, PYTHON, projectOf, pytest, succeed } from './projects.js'

const REPORT = /orders-0 offset \d+ .*a lamp/
const NO_REPORT = /^(?!.*orders)/s
const OWN_DATA = /has records, and no fixture has created it/
const PASSES = undefined

function reportsOfPytest(args) {
  const result = pytest([
    '-W',
    'error',
    '-o',
    'asyncio_default_fixture_loop_scope=function',
    ...args,
    'test_reports.py',
  ])
  assertResults(result, [REPORT, REPORT, PASSES, NO_REPORT, NO_REPORT, REPORT, REPORT, REPORT, PASSES, PASSES, PASSES])
  const summary = result.stdout.split('odradek warnings')[1] ?? result.stdout
  assert.match(summary, /^wait_for_idle has checked no group.*\n {2}in .*::test_proves_nothing/m)
  assert.match(summary, /^no request hit a fault.*\n {2}in .*::test_fault_is_never_hit/m)
  assert.match(summary, /^wait_for_messages\(\) has blocked the event loop.*\n {2}in .*::test_blocks_the_loop$/m)
}

export function addReportScenarios() {
  scenario('pytest: reports and warnings', () => reportsOfPytest([]))
  scenario('xdist: reports and warnings', () => reportsOfPytest(['-n2', '--dist=loadfile']))
  scenario('mypy: the types of the wheel', () =>
    succeed(projectOf('python'), [PYTHON, '-m', 'mypy', '--strict', 'typed.py'], { PYTHONPATH: 'packages' }),
  )
  scenario('Spring: reports', () => {
    const classes = ['DirtiedAfter', 'DirtiedBefore', 'InBeforeAll', 'InBeforeEach']
    const result = junit(classes.map((name) => `shop.Reports$${name}`))
    assertResults(result, [REPORT, REPORT, REPORT, REPORT])
  })
  scenario('Spring: a test without JUnit 5', () => {
    const jars = readdirSync(`${projectOf('java')}/jars`).filter((name) => !/^(junit|opentest4j)-/.test(name))
    const classPath = ['classes', ...jars.map((name) => `jars/${name}`)].join(':')
    succeed(projectOf('java'), ['java', '-cp', classPath, 'shop.OtherRunner'])
  })
  scenario('pytest: a directory with records is refused', () => assertResults(pytest(['test_own_data.py']), [OWN_DATA]))
  scenario('JUnit: a directory with records is refused', () => {
    const env = { ODRADEK_BIN: undefined, XDG_CACHE_HOME: `${process.env.PROJECTS}/cache` }
    succeed(projectOf('java'), ['java', '-cp', 'classes:jars/*', 'shop.OwnData$Writer'], env)
    assertResults(junit(['shop.OwnData']), [OWN_DATA])
  })
  scenario('Go: reports', () => assertResults(goTest('TestReport'), [REPORT, NO_REPORT, REPORT, PASSES]))
}
