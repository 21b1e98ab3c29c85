// Runs the pods of a namespace on podman, and reports their probes to the API server. Kubernetes's own controllers decide
// when a pod is created or deleted. A container is never restarted: what would cause a restart is a failure.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { podmanArguments } from './container.js'
import { api, get } from './control-plane.js'
import { HOST_IP, newAddress, portOf, publishNames } from './network.js'
import { background, output, until } from './programs.js'

const POLL_MS = 400

export class Pods {
  /** The names of pods that stay pending, as if no machine had room for them. */
  pending = new Set()
  /** Called with the name of a pod that has passed its readiness probe, before Kubernetes learns of that. */
  onReady = async () => {}
  /** `stopping NAME` and `ready NAME`, in the order of time. */
  events = []
  /** Rejects at the first failure of a pod. */
  failure
  #path
  #fail
  #isOpen = true
  #runs = new Map()

  constructor(namespace) {
    this.#path = `/api/v1/namespaces/${namespace}`
    this.failure = new Promise((_, reject) => {
      this.#fail = reject
    })
    this.#watch().catch(this.#fail)
  }

  get logs() {
    return [...this.#runs.values()]
      .map(({ pod, container }) => `--- ${pod.metadata.name}\n${container?.log}`)
      .join('\n')
  }

  logOf(name) {
    return this.#runs.get(this.#newest(name).metadata.uid).container.log
  }

  /** Runs a command in a pod, like `kubectl exec`. */
  exec(name, command) {
    return output('podman', ['exec', this.#newest(name).metadata.uid, ...command])
  }

  /** Returns the HTTP status with which a pod answers a probe such as `livenessProbe`, or 0 for no answer. */
  async probe(name, kind) {
    const pod = this.#newest(name)
    const { httpGet, timeoutSeconds } = pod.spec.containers[0][kind]
    const url = `http://${pod.status.podIP}:${portOf(pod, httpGet.port)}${httpGet.path}`
    const response = await fetch(url, { signal: AbortSignal.timeout(timeoutSeconds * 1000) }).catch(() => undefined)
    return response?.status ?? 0
  }

  /** Runs a program of this machine in the network of a pod. */
  async inNetworkOf(name, command) {
    const pid = await output('podman', ['inspect', '--format={{.State.Pid}}', this.#newest(name).metadata.uid])
    return output('nsenter', ['--target', pid, '--net', ...command])
  }

  /** Kills the container of a pod, which the caller must then delete. */
  async kill(name) {
    const { uid } = this.#newest(name).metadata
    this.#runs.get(uid).isKilled = true
    await output('podman', ['kill', uid])
  }

  async close() {
    this.#isOpen = false
    if (this.#runs.size > 0) await output('podman', ['rm', '--force', '--ignore', '--time=0', ...this.#runs.keys()])
  }

  #newest(name) {
    return [...this.#runs.values()].findLast(({ pod }) => pod.metadata.name === name).pod
  }

  async #watch() {
    for (; this.#isOpen; await sleep(POLL_MS)) {
      const { items: pods } = await get(`${this.#path}/pods`)
      publishNames((await get(`${this.#path}/services`)).items, pods)
      for (const pod of pods) {
        const { uid, name, deletionTimestamp } = pod.metadata
        if (this.#runs.has(uid)) this.#runs.get(uid).isDeleted = deletionTimestamp !== undefined
        else if (this.#isOpen && !this.pending.has(name)) this.#run(pod).catch(this.#fail)
      }
    }
  }

  async #run(pod) {
    const { name, uid } = pod.metadata
    const path = `${this.#path}/pods/${name}`
    const run = { pod }
    this.#runs.set(uid, run)
    pod.status = { phase: 'Running', podIP: newAddress(), hostIP: HOST_IP }
    // The binding fails if the pod has been deleted meanwhile. After any other failure, the next poll tries again.
    const isBound = await api('POST', `${path}/binding`, {
      metadata: { name, uid },
      target: { name: 'machine' },
    }).catch(() => false)
    if (!isBound) return void this.#runs.delete(uid)
    run.container = background('podman', ['run', ...(await podmanArguments(pod))])
    await api('PATCH', `${path}/status`, { status: pod.status })

    while (this.#goesOn(run) && (await this.probe(name, 'startupProbe')) !== 200) await sleep(POLL_MS)
    this.#keepProbing(run, 'livenessProbe', true, () => assert.fail(`${name} is not live`)).catch(this.#fail)
    await this.#keepProbing(run, 'readinessProbe', false, async (isReady) => {
      if (isReady) {
        await this.onReady(name)
        this.events.push(`ready ${name}`)
      }
      const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date() }]
      await api('PATCH', `${path}/status`, { status: { conditions } })
    })
    if (!this.#isOpen) return

    this.events.push(`stopping ${name}`)
    await until(`${name} has started`, () => run.container.log !== '')
    await output('podman', ['stop', uid])
    await until(`${name} has stopped`, () => run.container.code !== undefined)
    assert(run.isKilled || run.container.code === 0, `${name} has stopped with ${run.container.code}`)
    await api('DELETE', `${path}?gracePeriodSeconds=0`)
  }

  #goesOn({ pod, container, isDeleted, isKilled }) {
    if (!this.#isOpen || isDeleted) return false
    assert(isKilled || container.code === undefined, `${pod.metadata.name} has ended with ${container.code}`)
    return true
  }

  /** Probes until the pod is deleted, and reports each change of the verdict. */
  async #keepProbing(run, kind, firstVerdict, onChange) {
    const { name } = run.pod.metadata
    const { initialDelaySeconds = 0, periodSeconds, failureThreshold } = run.pod.spec.containers[0][kind]
    await sleep(initialDelaySeconds * 1000)
    let verdict = firstVerdict
    for (let failures = 0; this.#goesOn(run); await sleep(periodSeconds * 1000)) {
      failures = (await this.probe(name, kind)) === 200 ? 0 : failures + 1
      if (verdict ? failures < failureThreshold : failures > 0) continue
      verdict = !verdict
      await onChange(verdict)
    }
  }
}
