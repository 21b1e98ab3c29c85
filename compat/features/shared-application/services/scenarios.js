// Runs the first recipe of docs/testing.md against each service of services.js.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import { median } from '../../../../bench/numbers.ts'
import { startBroker } from '../../../../src/index.ts'
import { Program } from '../../../../test/node/broker-process.ts'
import { eventually, scenario } from '../../../lib/runner.js'
import { path, SERVICES } from './services.js'

const PATIENT = { timeoutMs: 60_000 }
/** Far longer than a handler and its commit take, so a wait that wrongly resolves does so before. */
const FAILING = { timeoutMs: 2000 }
let isInstalled = false

async function withService({ command, groupId = 'billing', wait }, variant, work) {
  if (!isInstalled) execFileSync(path('install.sh'), { stdio: 'pipe' })
  isInstalled = true
  const log = mock.method(process.stderr, 'write', () => true)
  const warnings = () => log.mock.calls.map((call) => String(call.arguments[0])).join('')
  const broker = await startBroker({ topics: ['orders', 'invoices'] })
  const cwd = mkdtempSync(join(tmpdir(), 'odradek-service-'))
  const program = new Program({ command: [...command, broker.bootstrapServers, variant], cwd })
  const output = () => program.stdout + program.stderr
  const invoicesFor = async (value, options) => {
    await broker.clear()
    await broker.produce('orders', [{ key: '17', value }])
    await broker.waitForIdle({ ...wait, ...options })
    return (await broker.messages('invoices')).map((invoice) => invoice.value)
  }
  try {
    await broker.waitForGroup(groupId, { ...PATIENT, service: true })
    await work({ broker, invoicesFor, warnings, output })
  } catch (cause) {
    throw new Error(`${warnings()}${output().slice(-1000)}`, { cause })
  } finally {
    await program.kill()
    await broker.stop()
    log.mock.restore()
    rmSync(cwd, { recursive: true })
  }
}

async function passes({ invoicesFor, warnings }, tests, note) {
  const durations = []
  for (let test = 0; test < tests; test++) {
    const order = test % 4 === 3 ? 'cancelled' : `paid-${test}`
    const startMs = performance.now()
    assert.deepEqual(await invoicesFor(order, PATIENT), order === 'cancelled' ? [] : [order])
    durations.push(Math.round(performance.now() - startMs))
  }
  assert.equal(warnings(), '')
  note(`${tests} of ${tests} pass; the median takes ${median(durations)} ms, the slowest ${Math.max(...durations)} ms`)
}

async function throws({ broker, invoicesFor, warnings, output }, isSwallowed, note) {
  const outcome = await invoicesFor('broken', isSwallowed ? PATIENT : FAILING).catch(String)
  await eventually('the handler throws', () => output().includes('the handler has failed'))
  if (isSwallowed) {
    note(`the test passes ${warnings().trim()}`)
    return assert.deepEqual(outcome, [])
  }
  // On a busy machine, the first wait may have ended before the handler ran.
  const again = await broker.waitForIdle(FAILING).catch(String)
  for (const message of [outcome, again])
    assert.match(message, /(group|service) billing.* offset \d+ of orders-0 \(key "17"\)/)
  note(again.split('\n')[0])
  if (again.includes('is gone')) await assert.rejects(invoicesFor('cancelled', FAILING), /is gone: it left/)
}

async function warnsOfEarlyCommit({ invoicesFor, warnings }, setting, note) {
  await eventually('a wait is early', async () => (await invoicesFor('paid', PATIENT)).length === 0)
  note((await eventually('a warning', warnings)).trim())
  assert.match(warnings(), new RegExp(`^.* resolved early: .* group billing, .*${setting}.*\n$`))
}

async function namesInterval({ invoicesFor }, setting, note) {
  const timeout = () => invoicesFor('paid', FAILING).then(() => undefined, String)
  const message = await eventually('a wait times out', timeout)
  note(message.split('\n')[0])
  assert.match(message, new RegExp(`is received, not yet committed: .*${setting}`))
}

function matchesTable() {
  const section = readFileSync(path('../../../../docs/testing.md'), 'utf8')
    .split('# Settings by library')[1]
    .split('\n#')[0]
  const [settings, swallowing] = section.split('If a handler throws')
  const rows = Array.from(settings.matchAll(/^\| (.+?) \|/gm)).slice(1)
  assert.deepEqual(
    rows.map(([, library]) => [library, swallowing.includes(library)]),
    Object.entries(SERVICES).map(([library, { swallows }]) => [library, swallows !== undefined]),
  )
}

export function addServiceScenarios(tests) {
  scenario("libraries: the manual's table has a row for each service", matchesTable)
  for (const [library, service] of Object.entries(SERVICES)) {
    const { variants = [], swallows = [], early, slow } = service
    const add = (variant, title, work) =>
      scenario(
        `service on ${library}, ${variant}: ${title}`,
        ({ note }) => withService(service, variant, (scene) => work(scene, note)),
        { deadlineMs: 900_000 },
      )
    for (const variant of ['plain', ...variants]) {
      const isSwallowed = swallows.includes(variant)
      const outcome = isSwallowed ? 'is committed' : 'fails its test'
      add(variant, `all tests pass, and then an error ${outcome}`, async (scene, note) => {
        await passes(scene, tests, note)
        await throws(scene, isSwallowed, note)
      })
      if (!isSwallowed)
        add(variant, 'an error before any commit fails its test', (scene, note) => throws(scene, false, note))
    }
    if (early) add('early', 'one warning names the setting', (scene, note) => warnsOfEarlyCommit(scene, early, note))
    if (slow) add('slow', 'the timeout names the setting', (scene, note) => namesInterval(scene, slow, note))
  }
}
