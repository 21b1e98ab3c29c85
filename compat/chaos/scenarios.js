// Runs the sample applications of applications.js under `odradek chaos`, several at once, and prints the results in the
// Test Anything Protocol (TAP). See run.sh for the options.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { startCluster } from '../../dist/index.mjs'
import { eventually } from '../lib/runner.js'
import { assertAgreement } from './account.js'
import { BUGS, COMMANDS, CORRECTED } from './applications.js'

const { values: options, positionals: words } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '2' },
    jobs: { type: 'string', default: '4' },
    'all-clients': { type: 'boolean', default: false },
  },
})
const FIRST_SEED = Number(options.seed)
/** How many runs `odradek chaos` gets to find a planted bug. Each run uses a different random seed. */
const SEEDS_FOR_A_BUG = 5
const TOPICS = ['--topic', 'orders:3', '--topic', 'invoices:3']
const here = (path) => fileURLToPath(new URL(path, import.meta.url))

/** Runs `odradek chaos --json`, checks its exit code, and resolves with its report. */
function chaos(args, { env = {} } = {}) {
  const command = [here('../../bin/odradek.js'), 'chaos', '--json', ...args]
  const settings = { env: { ...process.env, ...env }, maxBuffer: 2 ** 26 }
  return new Promise((resolve, reject) => {
    execFile(process.execPath, command, settings, (error, stdout, stderr) => {
      const code = error?.code ?? error?.signal ?? 0
      const report = stdout === '' ? undefined : JSON.parse(stdout)
      if (report !== undefined && code === (report.verdicts.length > 0 ? 2 : 0)) resolve({ ...report, stderr })
      else reject(new Error(`odradek chaos ended with ${code}\n${report?.text ?? ''}${stderr.slice(-3000)}`))
    })
  })
}

/**
 * Runs a sample application under `odradek chaos`, and resolves with the chaos report. Asserts that the report agrees
 * with the application's own log of what happened.
 */
async function runShop(command, flags, seed, kinds) {
  const dir = mkdtempSync(join(tmpdir(), 'odradek-chaos-'))
  const [dataDir, account] = [join(dir, 'data'), join(dir, 'account')]
  const args = ['--seed', String(seed), '--data-dir', dataDir, ...TOPICS, ...flags, '--', ...command]
  try {
    const report = await chaos(args, { env: { ACCOUNT: account } })
    writeFileSync(join(dir, 'output'), report.stderr)
    const topics = await readTopics(dataDir)
    assertAgreement(report, readFileSync(account, 'utf8'), topics, kinds)
    assert.equal(report.provedNothing, false, report.text)
    rmSync(dir, { recursive: true })
    return { ...report, topics }
  } catch (error) {
    throw new Error(`${error.message}\nThe data, the account and the output of seed ${seed} are kept in ${dir}.`)
  }
}

/**
 * Starts a new cluster on the data directory of a finished chaos run, and reads the topics from that cluster. The
 * result is therefore independent of what `odradek chaos` has recorded.
 */
async function readTopics(dataDir) {
  const cluster = await startCluster({ dataDir, config: { 'broker.session.timeout.ms': 60_000 } })
  const read = async (topic) => {
    // After a restart, the high watermark may lag until a write with acks=all has succeeded. Write one more record to
    // each partition, so that all earlier records can be read.
    await cluster.produce(
      topic,
      [0, 1, 2].map((partition) => ({ partition, value: 'the end' })),
    )
    return (await cluster.messages(topic)).filter(({ key }) => key !== null)
  }
  try {
    const readBoth = async () => ({ orders: await read('orders'), invoices: await read('invoices') })
    return await eventually('the topics can be read', readBoth, 120_000)
  } finally {
    await cluster.stop()
  }
}

function scenario(name, body) {
  if (words.length === 0 || words.some((word) => name.includes(word))) test(name, body)
}

describe('chaos', { concurrency: Number(options.jobs) }, () => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + Number(options.seeds); seed++) {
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
    for (const client of options['all-clients'] ? clients : clients.slice(0, 1))
      scenario(`the bug "${title}" in the shop for ${client} gets the verdict "${verdict}"`, async (t) => {
        for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS_FOR_A_BUG; seed++) {
          const report = await runShop([...COMMANDS[client], bug], [...flags, '--for', '12s'], seed, [verdict])
          const found = report.verdicts.find(({ kind }) => kind === verdict)
          if (found !== undefined) return t.diagnostic(`seed ${seed}: ${found.text}. ${found.remedy}`)
        }
        assert.fail(`${SEEDS_FOR_A_BUG} seeds did not find the bug`)
      })
  }
})
