// Runs the sample applications of applications.js and services.js under `odradek chaos`, several at once, and prints the
// results in the Test Anything Protocol (TAP). See run.sh for the options.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { parseArgs } from 'node:util'
import { assertAgreement, assertAgreementWithCounts, assertAgreementWithLog } from './account.js'
import { BUGS, COMMANDS, CORRECTED, here } from './applications.js'
import { readTopic } from './logs.js'
import { commandOf, SERVICES } from './services.js'

const { values: options, positionals: words } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string' },
    jobs: { type: 'string', default: '5' },
    'all-clients': { type: 'boolean', default: false },
  },
})
const FIRST_SEED = Number(options.seed)
/** How many runs `odradek chaos` gets to find a planted bug. Each run uses a different random seed. */
const SEEDS_FOR_A_BUG = { shop: 5, service: 3 }
const BILLING = { topics: ['invoices', 'orders.DLT'], expect: 'orders:invoices,orders.DLT' }

/** Runs `odradek chaos --json`, checks its exit code, and resolves with its report. */
function chaos(args, { env = {} } = {}) {
  const command = [here('../../../bin/odradek.js'), 'chaos', '--json', ...args]
  const settings = { env: { ...process.env, ...env }, maxBuffer: 2 ** 26 }
  return new Promise((resolve, reject) => {
    execFile(process.execPath, command, settings, (error, stdout, stderr) => {
      const code = error?.code ?? error?.signal ?? 0
      const report = stdout === '' ? undefined : JSON.parse(stdout)
      if (report !== undefined && code === (report.verdicts.length > 0 ? 2 : report.provedNothing ? 3 : 0))
        resolve({ ...report, stderr })
      else reject(new Error(`odradek chaos ended with ${code}\n${report?.text ?? ''}${stderr.slice(-3000)}`))
    })
  })
}

/**
 * Runs a sample application under `odradek chaos`, and resolves with the chaos report. `check` compares the report
 * with the topics and with the application's own account, whose path it gets.
 */
async function runChecked(command, flags, seed, topicNames, check) {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-chaos-'))
  const [dataDir, account] = [join(dir, 'data'), join(dir, 'account')]
  const creating = topicNames.flatMap((name) => ['--topic', `${name}:3`])
  const args = ['--seed', String(seed), '--data-dir', dataDir, ...creating, ...flags, '--', ...command]
  try {
    const report = await chaos(args, { env: { ACCOUNT: account } })
    writeFileSync(join(dir, 'output'), report.stderr)
    const topics = Object.fromEntries(topicNames.map((name) => [name, readTopic(dataDir, name)]))
    check(report, topics, account)
    rmSync(dir, { recursive: true })
    return { ...report, topics }
  } catch (error) {
    throw new Error(`${error.message}\nThe data, the account and the output of seed ${seed} are kept in ${dir}.`)
  }
}

const runShop = (command, flags, seed, kinds) =>
  runChecked(command, flags, seed, ['orders', 'invoices'], (report, topics, account) => {
    assertAgreement(report, readFileSync(account, 'utf8'), topics, kinds)
    assert.equal(report.provedNothing, false, report.text)
  })

function runService({ pipeline = BILLING }, command, flags, seed, expect = pipeline.expect) {
  const all = ['--expect', expect, '--kill-app', ...flags]
  return runChecked(command, all, seed, ['orders', ...pipeline.topics], (report, topics) => {
    if (pipeline === BILLING) return assertAgreementWithLog(report, report.stderr, topics)
    const outputs = expect
      .split(/[:,=]/)
      .slice(1)
      .flatMap((name) => topics[name] ?? [])
    assertAgreementWithCounts(report, topics.orders, outputs, pipeline.each)
  })
}

/** `build` runs before all scenarios, since it blocks this process. `body` gets its result. */
function scenario(name, body, build) {
  if (words.length > 0 && !words.some((word) => name.includes(word))) return
  const built = build?.()
  test(name, (t) => body(t, built))
}

function correctService(service, seed) {
  const body = async (t, command) => {
    const { verdicts, text, checks } = await runService(service, command, [...service.flags, '--for', '20s'], seed)
    assert.deepEqual(verdicts, [], text)
    t.diagnostic(checks[0].text)
  }
  scenario(`the correct service on ${service.name} passes with seed ${seed}`, body, () => commandOf(service))
}

function serviceWithBug(service, bug) {
  const { title, verdict, text: wanted = /./, remedy, flags = service.flags } = bug
  const body = async (t, command) => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS_FOR_A_BUG.service; seed++) {
      const run = (expect) => runService(service, command, [...flags, '--for', '12s'], seed, expect)
      const first = await run(bug.expect)
      // The bug must still be found after the user has taken an expectation from the report's advice.
      const [, advised] = /--expect (orders:[\w.,=-]*\w)/.exec(first.text) ?? []
      if (advised !== undefined) t.diagnostic(first.text)
      const { verdicts, text } = advised === undefined ? first : await run(advised)
      assert.ok(
        verdicts.every((one) => one.remedy.includes(remedy)),
        `a verdict lacks the remedy "${remedy}"\n${text}`,
      )
      if (verdicts.some((one) => one.kind === verdict && wanted.test(one.text))) return t.diagnostic(text)
    }
    assert.fail(`${SEEDS_FOR_A_BUG.service} seeds did not find the bug`)
  }
  scenario(`the bug "${title}" in the service on ${service.name} gets the verdict "${verdict}"`, body, () =>
    commandOf(service, bug),
  )
}

const chosen = (list) => (options['all-clients'] ? list : list.slice(0, 1))

describe('chaos', { concurrency: Number(options.jobs) }, () => {
  const services = options['all-clients'] ? SERVICES : SERVICES.filter(({ isUsual }) => isUsual)
  for (const service of services) for (const bug of chosen(service.bugs)) serviceWithBug(service, bug)
  for (let more = 0; more < Number(options.seeds ?? 1); more++)
    for (const service of services) correctService(service, FIRST_SEED + more)

  for (let seed = FIRST_SEED; seed < FIRST_SEED + Number(options.seeds ?? 2); seed++) {
    for (const { title, command, flags } of CORRECTED)
      scenario(`the corrected shop for ${title} gets no verdict with seed ${seed}`, async (t) => {
        const kinds = ['lost', 'doubled', 'gave up', 'twice']
        const report = await runShop(command, [...flags, '--for', '20s'], seed, kinds)
        assert.deepEqual(report.verdicts, [], report.text)
        assert.ok(report.topics.invoices.length > 0, 'the shop has written invoices')
        t.diagnostic(`${report.failures.length} failures, ${report.topics.invoices.length} invoices`)
      })
  }

  for (const { bug, title, verdict, clients, flags } of BUGS) {
    for (const client of chosen(clients))
      scenario(`the bug "${title}" in the shop for ${client} gets the verdict "${verdict}"`, async (t) => {
        for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS_FOR_A_BUG.shop; seed++) {
          const report = await runShop([...COMMANDS[client], bug], [...flags, '--for', '12s'], seed, [verdict])
          const found = report.verdicts.find(({ kind }) => kind === verdict)
          if (found !== undefined) return t.diagnostic(`seed ${seed}: ${found.text}. ${found.remedy}`)
        }
        assert.fail(`${SEEDS_FOR_A_BUG.shop} seeds did not find the bug`)
      })
  }
})
