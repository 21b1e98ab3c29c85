// Runs Prometheus with the alert rules of deploy/. Only their durations are changed: a minute passes in MINUTE_MS.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { eventually } from '../../lib/runner.js'
import { IDS, metricsAddress, PATIENCE_MS } from './cluster.js'

const ADDRESS = '127.0.0.1:9500'
const RULES = readFileSync(new URL('../../../deploy/prometheus/alerts.yml', import.meta.url), 'utf8')
const SCRAPE_MS = process.env.THOROUGH ? 2000 : 1000
export const MINUTE_MS = SCRAPE_MS / 2
export const ALERTS = Array.from(RULES.matchAll(/alert: Odradek(\w+)/g), ([, name]) => name)

const targetOf = (id) => ({
  targets: [metricsAddress(id)],
  labels: {
    namespace: 'test',
    strimzi_io_cluster: 'odradek',
    strimzi_io_name: 'odradek-kafka',
    kubernetes_pod_name: `odradek-kafka-${id}`,
  },
})

export function setTargets(ids) {
  const file = join(process.env.WORK_DIR, 'targets.json')
  writeFileSync(`${file}.new`, JSON.stringify(ids.map(targetOf)))
  renameSync(`${file}.new`, file)
}

export async function startPrometheus() {
  const cwd = process.env.WORK_DIR
  const config = {
    global: { scrape_interval: `${SCRAPE_MS}ms`, evaluation_interval: `${MINUTE_MS}ms` },
    rule_files: ['alerts.yml'],
    scrape_configs: [{ job_name: 'odradek', file_sd_configs: [{ files: ['targets.json'], refresh_interval: '1s' }] }],
  }
  writeFileSync(join(cwd, 'prometheus.yml'), JSON.stringify(config))
  writeFileSync(
    join(cwd, 'alerts.yml'),
    RULES.replace(/\b(\d+)m\b/g, (_, minutes) => `${minutes * MINUTE_MS}ms`),
  )
  setTargets(IDS)
  const child = spawn('prometheus', [`--web.listen-address=${ADDRESS}`, '--log.level=error'], { cwd, stdio: 'inherit' })
  process.once('exit', () => child.kill('SIGKILL'))
  await eventually('all nodes are scraped', async () => (await query('up == 1')).length === IDS.length, PATIENCE_MS)
}

async function api(path, parameters = {}) {
  const answer = await (await fetch(`http://${ADDRESS}/api/v1/${path}?${new URLSearchParams(parameters)}`)).json()
  assert.equal(answer.status, 'success', answer.error)
  return answer.data
}

/** Returns the labels and the `value` of each resulting series. */
export const query = async (text) =>
  (await api('query', { query: text })).result.map(({ metric, value }) => ({ ...metric, value: Number(value[1]) }))

const namesOf = async (alerts) =>
  (await query(`count by (alertname) (${alerts})`)).map(({ alertname }) => alertname.replace('Odradek', ''))

export const pendingOrFiring = () => namesOf('ALERTS')
export const firedSince = (sinceMs) =>
  namesOf(`last_over_time(ALERTS{alertstate="firing"}[${Date.now() - sinceMs + 1}ms])`)

/** Returns the errors of rules that cannot be evaluated, and the summaries of alerts that lack one of their labels. */
export async function ruleProblems() {
  const rules = (await api('rules')).groups.flatMap((group) => group.rules)
  const summaries = rules.flatMap(({ alerts = [] }) => alerts.map(({ annotations }) => annotations.summary))
  return [
    ...rules.flatMap(({ lastError }) => lastError ?? []),
    ...summaries.filter((text) => /^ | [ .]|<error/.test(text)),
  ]
}
