import { lookup } from 'node:dns/promises'
import { fileURLToPath } from 'node:url'
import { writeSecret } from './container.js'
import { api, get } from './control-plane.js'
import { output, until } from './programs.js'

const CHART = fileURLToPath(new URL('../../../deploy/helm', import.meta.url))
const IMAGE = { repository: 'docker.io/library/odradek-deploy', tag: 'test' }

/** The release `odradek` of the chart, in a namespace that enforces the restricted pod security standard. */
export class Release {
  program = 'helm'

  constructor(namespace) {
    this.namespace = namespace
    this.path = `/api/v1/namespaces/${namespace}`
    this.host = `odradek.${namespace}.svc.cluster.local`
  }

  static async create(name) {
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
    await api('POST', '/api/v1/namespaces', { metadata: { name, labels } })
    return new Release(name)
  }

  helm(args, values) {
    return output(
      this.program,
      [...args, CHART, '-n', this.namespace, '-f', '-'],
      JSON.stringify({ image: IMAGE, dnsCacheSeconds: 0, ...values }),
    )
  }

  kubectl(args, input) {
    return output('kubectl', ['-n', this.namespace, ...args], input)
  }

  /** Installs the release, or changes some of its values. */
  apply(values) {
    return this.helm(['upgrade', '--install', '--reuse-values', 'odradek'], values)
  }

  async rolledOut() {
    await this.kubectl(['rollout', 'status', 'statefulset/odradek'])
    await until('the Service leads to a pod', () => lookup(this.host))
  }

  /** Applies the rendered chart, as Argo CD does. */
  async applyRendered(values) {
    return this.kubectl(['apply', '-f', '-'], await this.helm(['template', 'odradek'], values))
  }

  restartAll() {
    return this.kubectl(['delete', 'pods', '-l', 'app.kubernetes.io/instance=odradek'])
  }

  /** Waits until the release has this many pods, and returns them. */
  pods(count) {
    return until(`there are ${count} pods`, async () => {
      const { items } = await get(`${this.path}/pods`)
      return items.length === count && items
    })
  }

  createSecret(name, stringData) {
    return api('POST', `${this.path}/secrets`, { metadata: { name }, stringData })
  }

  async updateSecret(name, stringData) {
    writeSecret(JSON.parse(await api('PATCH', `${this.path}/secrets/${name}`, { stringData })))
  }

  /** Asks whether `kubectl drain` could evict a pod now, and rejects if not. */
  tryEviction(name) {
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }
    return api('POST', `${this.path}/pods/${name}/eviction?dryRun=All`, eviction)
  }
}
