// Installs the chart in the cluster of KUBECONFIG, and restarts and drains its pods as docs/kubernetes.md describes.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { run, scenario, unique } from '../../lib/runner.js'
import { Client } from './client.js'
import { output, PATIENCE_MS } from './programs.js'
import { Release } from './release.js'

const MIN_REQUESTS = 500
const LIMITS = { deadlineMs: 5 * PATIENCE_MS }

/** Declares a scenario on three nodes, each on its own machine, in a namespace that is deleted afterwards. */
function withRelease(title, body) {
  const play = async ({ note }) => {
    const release = new Release(unique('odradek').toLowerCase())
    const { namespace } = release
    const odradek = (line) =>
      release.kubectl(`exec odradek-0 -- odradek ${line} --command-config /tmp/admin.properties`.split(' '))
    await output('kubectl', ['create', 'namespace', namespace])
    try {
      await release.apply({
        image: { repository: process.env.REPOSITORY },
        // Keeps the chart's default.
        dnsCacheSeconds: undefined,
        spread: 'required',
        podLabels: { suite: namespace },
        registry: { enabled: true },
      })
      await release.rolledOut()
      await odradek('topics create orders:6')
      await body({ release, odradek, client: new Client(`${release.host}:9092`), note })
    } finally {
      await output('kubectl', ['delete', 'namespace', namespace, '--wait=false'])
    }
  }
  scenario(title, play, LIMITS)
}

/** Sends a request every 100 ms, each on a new connection, until `action` has ended. Returns the failure of each, or null. */
async function requestDuring(url, action) {
  const outcomes = []
  const request = async () => {
    const response = await fetch(url, { headers: { connection: 'close' }, signal: AbortSignal.timeout(30_000) })
    assert.equal(response.status, 200, await response.text())
    return null
  }
  const timer = setInterval(() => outcomes.push(request().catch((error) => String(error.cause ?? error))), 100)
  try {
    await action()
    while (outcomes.length < MIN_REQUESTS) await sleep(100)
  } finally {
    clearInterval(timer)
  }
  return Promise.all(outcomes)
}

withRelease(
  'a rolling restart fails no request to the registry, and loses no record',
  async ({ release, client, note }) => {
    const subject = `http://${release.host}:8081/subjects/notes/versions`
    const body = JSON.stringify({ schema: '"string"' })
    assert((await fetch(subject, { method: 'POST', headers: { 'content-type': 'application/json' }, body })).ok)
    let outcomes
    const records = await client.writeDuring('orders', async () => {
      outcomes = await requestDuring(`${subject}/1`, async () => {
        await release.kubectl(['rollout', 'restart', 'statefulset/odradek'])
        await release.rolledOut()
      })
    })
    const failures = outcomes.filter(Boolean)
    note(`${failures.length} of ${outcomes.length} requests failed; each of ${records} records was read once`)
    assert.deepEqual(failures, [])
  },
)

withRelease('a drain after a yes of ok-to-stop loses no record', async ({ release, odradek, client, note }) => {
  const machine = await release.kubectl(['get', 'pod/odradek-1', '-o', 'jsonpath={.spec.nodeName}'])
  const drain = (...flags) =>
    output('kubectl', ['drain', machine, '--ignore-daemonsets', `--pod-selector=suite=${release.namespace}`, ...flags])
  try {
    await assert.rejects(drain('--dry-run=server'), /--delete-emptydir-data/)

    // The budget would let the pod go.
    await odradek('topics create pairs:3 --replication-factor 2')
    await drain('--delete-emptydir-data', '--dry-run=server')
    await assert.rejects(odradek('cluster ok-to-stop 1'), /pairs/)
    await odradek('topics delete pairs')

    const records = await client.writeDuring('orders', async () => {
      await odradek('cluster ok-to-stop 1 --wait')
      await drain('--delete-emptydir-data')
      await assert.rejects(odradek('cluster ok-to-stop 2'), /not ok to stop/)
      await output('kubectl', ['uncordon', machine])
      await release.rolledOut()
    })
    note(`each of ${records} records was read once`)
  } finally {
    await output('kubectl', ['uncordon', machine])
  }
})

await run('kubelets', { ownNodes: true })
