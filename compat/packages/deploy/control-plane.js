// Runs etcd, kube-apiserver and kube-controller-manager on loopback.
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { background, certificate, flags, home, until } from './programs.js'

const SERVER = 'https://127.0.0.1:6443'
const ETCD = 'http://127.0.0.1:2379'
const token = randomUUID()
let ca

/** Calls the API server, and returns the text of its answer. */
export async function api(method, path, body) {
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
  const headers = { authorization: `Bearer ${token}`, 'content-type': type }
  const [response] = await once(request(SERVER + path, { method, ca, headers }).end(JSON.stringify(body)), 'response')
  const answer = await text(response)
  if (response.statusCode >= 300) throw new Error(`${method} ${path}: ${answer}`)
  return answer
}

export const get = async (path) => JSON.parse(await api('GET', path))

/** Starts the control plane, and points helm and kubectl at it. */
export async function startControlPlane() {
  ca = (await certificate('api', ['IP:127.0.0.1'])).cert
  const kubeconfig = join(home, 'kubeconfig')
  Object.assign(process.env, { KUBECONFIG: kubeconfig, KUBECACHEDIR: join(home, 'cache') })
  writeFileSync(join(home, 'tokens.csv'), `${token},admin,admin,system:masters\n`)
  const config = {
    clusters: [{ name: 'test', cluster: { server: SERVER, 'certificate-authority': 'api.crt' } }],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  }
  writeFileSync(kubeconfig, JSON.stringify(config))

  const etcd = background('etcd', flags({ 'listen-client-urls': ETCD, 'advertise-client-urls': ETCD }))
  const server = background(
    'kube-apiserver',
    flags({
      'etcd-servers': ETCD,
      'bind-address': '127.0.0.1',
      'advertise-address': '127.0.0.1',
      'endpoint-reconciler-type': 'none',
      'tls-cert-file': 'api.crt',
      'tls-private-key-file': 'api.key',
      'token-auth-file': 'tokens.csv',
      'service-account-issuer': SERVER,
      'service-account-key-file': 'api.crt',
      'service-account-signing-key-file': 'api.key',
      'service-cluster-ip-range': '10.96.0.0/24',
    }),
  )
  await until(
    () => `the API server is ready:\n${etcd.log}\n${server.log}`,
    () => api('GET', '/readyz'),
  )
  const controllers = 'statefulset,disruption,serviceaccount,pvc-protection,garbagecollector'
  const manager = background(
    'kube-controller-manager',
    flags({ kubeconfig, controllers, 'leader-elect': false, 'secure-port': 0 }),
  )
  await until(
    () => `the controllers run:\n${manager.log}`,
    () => get('/api/v1/namespaces/default/serviceaccounts/default'),
  )
}
