// Three nodes as processes, each on a small volume in memory. The ports are fixed, so this needs the namespaces of run.sh.
import { execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { eventually } from '../../lib/runner.js'

const BINARY = fileURLToPath(new URL('../../../bin/odradek.js', import.meta.url))
export const IDS = [1, 2, 3]
export const PATIENCE_MS = 120_000

export const clientAddress = (id) => `127.0.0.1:${9090 + id}`
export const saslAddress = (id) => `127.0.0.1:${9190 + id}`
export const metricsAddress = (id) => `127.0.0.1:${9400 + id}`
const controllerAddress = (id) => `127.0.0.1:${9290 + id}`
export const volumeOf = (id) => join(process.env.WORK_DIR, `volume-${id}`)
export const logDirOf = (id) => join(volumeOf(id), 'logs')
export const STORE = join(process.env.WORK_DIR, 'store')

const running = new Map()
process.once('exit', () => {
  for (const child of running.values()) child.kill('SIGKILL')
})
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

const configOf = (id) => ({
  'node.id': id,
  'process.roles': 'broker,controller',
  'controller.quorum.voters': IDS.map((voter) => `${voter}@${controllerAddress(voter)}`).join(),
  'controller.listener.names': 'CONTROLLER',
  listeners: `PLAINTEXT://${clientAddress(id)},SASL://${saslAddress(id)},CONTROLLER://${controllerAddress(id)}`,
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
  'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
  'log.dirs': logDirOf(id),
  'offsets.topic.num.partitions': 3,
  'group.initial.rebalance.delay.ms': 0,
  'odradek.tiered.storage': STORE,
  'remote.log.manager.task.interval.ms': 1000,
  'rlmm.config.remote.log.metadata.topic.num.partitions': 1,
  'odradek.metrics.partitions': true,
  'odradek.metrics.max.series': 200,
})

export function mountVolumes() {
  for (const path of [...IDS.map(volumeOf), '/dev/shm']) {
    mkdirSync(path, { recursive: true })
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=128m', 'tmpfs', path])
  }
}

export function launch(id, config = {}) {
  const settings = Object.entries({ ...configOf(id), ...config }).flatMap(([key, value]) => ['-c', `${key}=${value}`])
  const stdio = ['ignore', 'ignore', process.env.VERBOSE ? 'inherit' : 'ignore']
  // Node 1 runs as in the Docker image, whose health check reads a file in /dev/shm.
  const env = { ...process.env, ODRADEK_CONTAINER_DATA: id === 1 ? logDirOf(id) : '' }
  const child = spawn(process.execPath, [BINARY, 'start', '--metrics', metricsAddress(id), ...settings], { stdio, env })
  running.set(
    id,
    child.once('exit', () => running.delete(id)),
  )
}

export async function stop(id, signal = 'SIGTERM') {
  const child = running.get(id)
  child.kill(signal)
  await once(child, 'exit')
}

export async function probe(id, path) {
  const response = await fetch(`http://${metricsAddress(id)}${path}`)
  return { code: response.status, ...(await response.json()) }
}

/** Starts those of the nodes that do not run, and waits until all of them are ready. */
export async function start(ids = IDS) {
  for (const id of ids) if (!running.has(id)) launch(id)
  for (const id of ids)
    await eventually(`node ${id} is ready`, async () => (await probe(id, '/ready')).code === 200, PATIENCE_MS)
}

export const odradek = (...args) =>
  promisify(execFile)(process.execPath, [BINARY, ...args, '--bootstrap-server', clientAddress(1)])
