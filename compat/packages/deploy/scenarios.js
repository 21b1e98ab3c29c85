// Installs the Helm chart, and does to it what docs/kubernetes.md describes.
import assert from 'node:assert/strict'
import { run, scenario } from '../../lib/runner.js'
import { Client } from './client.js'
import { api, get, startControlPlane } from './control-plane.js'
import { HOST_IP, startNetwork } from './network.js'
import { Pods } from './pods.js'
import { certificate, output, PATIENCE_MS, until } from './programs.js'
import { Release } from './release.js'

const LIMITS = { deadlineMs: 5 * PATIENCE_MS }
const SCHEMA = ['-H', 'content-type: application/json', '-d', JSON.stringify({ schema: '"string"' })]
const curl = (...args) => output('curl', ['--silent', '--show-error', '--fail-with-body', '--noproxy', '*', ...args])

/** Declares a scenario whose pods run. Its `odradek` runs a command in the first pod. */
function withPods(part, title, body) {
  const play = async ({ note }) => {
    const release = await Release.create(part)
    const pods = new Pods(part)
    const odradek = (line) =>
      pods.exec('odradek-0', `odradek ${line} --command-config /tmp/admin.properties`.split(' '))
    try {
      await Promise.race([pods.failure, body({ release, pods, odradek, note })])
    } catch (error) {
      note(pods.logs)
      throw error
    } finally {
      await pods.close()
    }
  }
  scenario(`${part}: ${title}`, play, LIMITS)
}

const WRONG_VALUES = [
  [{ replicas: 3 }, /'replicas' not allowed/],
  [{ voters: 2 }, /voters.*must be one of/],
  [{ storage: { size: '10GB' } }, /storage\/size/],
  [{ config: { num: { partitions: 3 } } }, /config\/num/],
  [{ image: {} }, /Set image.repository/],
  [{ image: { repository: 'odradek:1' } }, /Move the tag/],
  [{ logins: { secret: 'a' }, config: { 'super.users': 'User:me' } }, /lacks User:node/],
  [{ nodes: 1 }, /also set voters=1/],
  [{ config: { 'controller.quorum.voters': '0@a:1' } }, /which the chart decides/],
  [{ console: { enabled: true } }, /console needs a login/],
  [{ registry: { enabled: true }, logins: { secret: 'a' } }, /Set registry.secret/],
  [{ external: { enabled: true } }, /needs tls.secret and logins.secret/],
  [{ external: { enabled: true, unprotected: true, type: 'LoadBalancer' } }, /Set external.host/],
]

scenario(
  'chart: its pods meet the restricted standard, and wrong values and other voters are refused',
  async () => {
    const release = await Release.create('chart')
    const render = (values) => release.helm(['template', 'odradek'], values)
    await release.helm(['lint', '--strict'])
    for (const [values, message] of WRONG_VALUES) await assert.rejects(render(values), message)
    await assert.rejects(release.kubectl(['run', 'unrestricted', '--image=none']), /violates PodSecurity/)

    await release.apply({
      image: { repository: 'odradek', pullSecrets: ['pull'] },
      spread: 'required',
      updateStrategy: { type: 'OnDelete' },
      nodeSelector: { disk: 'ssd' },
      tolerations: [{ key: 'kafka', operator: 'Exists' }],
      podLabels: { team: 'data' },
      podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null },
    })
    const [{ metadata, spec }] = await release.pods(3)
    assert.deepEqual(
      [metadata.labels.team, spec.nodeSelector.disk, spec.securityContext.runAsUser],
      ['data', 'ssd', undefined],
    )

    await assert.rejects(release.apply({ nodes: 5, voters: 5 }), /voters and clusterDomain cannot change/)
    await assert.rejects(release.applyRendered({ nodes: 5, voters: 5 }), /updates to statefulset spec .* are forbidden/)
    await release.applyRendered({ nodes: 5 })
    await release.pods(5)
    await assert.rejects(release.apply({ nodes: 3 }), /one at a time/)
  },
  LIMITS,
)

for (const [tool, program] of Object.entries({ helm4: 'helm', helm3: process.env.HELM_3, kubectl: 'helm' })) {
  scenario(
    `chart: ${tool} changes an installed release to OnDelete and back`,
    async () => {
      const release = Object.assign(await Release.create(tool), { program })
      for (const type of [undefined, 'OnDelete', 'RollingUpdate']) {
        await release[tool === 'kubectl' ? 'applyRendered' : 'apply']({ updateStrategy: { type } })
        const installed = await release.kubectl(['get', 'sts/odradek', '-o', 'jsonpath={.spec.updateStrategy.type}'])
        assert.equal(installed, type ?? 'RollingUpdate')
      }
    },
    LIMITS,
  )
}

scenario(
  'chart: the volumes grow as the page says, and a new node gets the new size',
  async () => {
    const release = await Release.create('volumes')
    const storageClass = { metadata: { name: 'growing' }, provisioner: 'none', allowVolumeExpansion: true }
    await api('POST', '/apis/storage.k8s.io/v1/storageclasses', storageClass)
    await release.apply({ storage: { size: '1.5Gi', className: 'growing' } })
    const uids = (await release.pods(3)).map(({ metadata }) => metadata.uid)
    const claim = (id) => `${release.path}/persistentvolumeclaims/data-odradek-${id}`
    assert.doesNotMatch(await release.apply({}), /WARNING/)
    for (const id of [0, 1, 2]) {
      await api('PATCH', `${claim(id)}/status`, { status: { phase: 'Bound' } })
      await api('PATCH', claim(id), { spec: { resources: { requests: { storage: '500Gi' } } } })
    }
    assert.match(await release.apply({}), /WARNING: .* would get 1.5Gi, although a claim has 500Gi/)
    await assert.rejects(release.apply({ nodes: 4 }), /although a claim has 500Gi/)
    await assert.rejects(release.apply({ storage: { size: '500Gi' } }), /--cascade=orphan/)

    await release.kubectl(['delete', 'statefulset/odradek', '--cascade=orphan'])
    assert.doesNotMatch(await release.apply({ storage: { size: '500Gi' } }), /WARNING/)
    await release.apply({ nodes: 4 })
    const pods = await release.pods(4)
    assert.deepEqual(
      pods.slice(0, 3).map(({ metadata }) => metadata.uid),
      uids,
      'no pod was replaced',
    )
    assert.equal((await get(claim(3))).spec.resources.requests.storage, '500Gi')
  },
  LIMITS,
)

/** Resolves when the first two pods wait for the third. */
const waitForThird = (pods) =>
  until('two empty voters wait', () =>
    [0, 1].every((id) => /waiting for odradek-2\S*\n$/.test(pods.logOf(`odradek-${id}`))),
  )

const overIpv6 = (pods, port) => pods.exec('odradek-0', ['nc', '-z', '::1', String(port)])

/** Starts the third pod late, as when its machine or its volume is not there yet. */
async function startCold(release, pods) {
  pods.pending.add('odradek-2')
  await release.apply({
    registry: { enabled: true },
    config: { 'offsets.topic.num.partitions': 3, 'replica.lag.time.max.ms': 10_000 },
  })
  await waitForThird(pods)
  await assert.rejects(release.tryEviction('odradek-0'), /disruption budget/)
  await until('port 9099 answers over IPv6', async () => (await overIpv6(pods, 9099)) === '')

  pods.pending.clear()
  await release.rolledOut()
  await until('a pod may be evicted', () => release.tryEviction('odradek-0'))
  await new Client(release.host).metadata('-t', '__consumer_offsets')
  await curl(...SCHEMA, `http://${release.host}:8081/subjects/orders-value/versions`)
  for (const port of [9404, 8081]) await overIpv6(pods, port)
}

/** Lets node 1 fall out of the ISRs that it follows, while it still leads a partition. */
async function lagAndEvict(release, pods, odradek) {
  const firewall = (action) =>
    pods.inNetworkOf('odradek-1', `iptables ${action} OUTPUT -p tcp --dport 9092 -j DROP`.split(' '))
  const isHeldBack = () =>
    release.tryEviction('odradek-2').then(
      () => false,
      (error) => /disruption budget/.test(error),
    )
  pods.onReady = async () => {}
  await odradek('topics create lagging:3')
  await new Client(release.host).writeDuring('lagging', async () => {
    await until('a pod may be evicted', () => release.tryEviction('odradek-2'))
    await firewall('-A')
    await until('the eviction of another pod waits', isHeldBack)
    assert.match(await pods.exec('odradek-1', ['curl', '-s', 'localhost:9404/ready']), /can spare no other replica/)
    await firewall('-D')
    await until('the eviction may go on', () => release.tryEviction('odradek-2'))
  })
}

withPods(
  'cluster',
  'no record is lost in a rolling update or with a volume, and an eviction waits for a lagging node',
  async ({ release, pods, odradek, note }) => {
    await startCold(release, pods)
    await odradek('topics create orders:6')
    pods.onReady = async (name) => {
      const partitions = await new Client(`${name}.odradek-nodes.cluster.svc.cluster.local`).partitions()
      assert.deepEqual(
        partitions.map(({ isrs }) => isrs.some(({ id }) => name === `odradek-${id}`)),
        Array(10).fill(true),
        `${name} is in sync when it is ready`,
      )
    }
    const client = new Client(release.host)
    const count = await client.writeDuring('orders', async () => {
      pods.events = []
      await release.apply({ config: { 'log.retention.ms': 1_209_600_000 } })
      await release.rolledOut()
      assert.deepEqual(
        pods.events,
        [2, 1, 0].flatMap((id) => [`stopping odradek-${id}`, `ready odradek-${id}`]),
      )

      pods.events = []
      await pods.kill('odradek-1')
      await release.kubectl(['delete', 'pvc/data-odradek-1', 'pod/odradek-1'])
      await until('the node is ready on a new volume', () => pods.events.includes('ready odradek-1'))
      await odradek('elect --preferred --all')
    })
    assert(
      (await client.metadata('-t', 'orders')).topics[0].partitions.some(({ leader }) => leader === 1),
      'the new volume was read',
    )
    note(`${count} records were written, and each was read once`)
    await lagAndEvict(release, pods, odradek)
  },
)

withPods(
  'recovery',
  'two empty voters found no cluster, and the third rebuilds the quorum',
  async ({ release, pods, odradek }) => {
    await release.apply({})
    await release.rolledOut()
    await odradek('topics create orders')
    const client = new Client(release.host)
    await client.write('orders', 'kept')

    pods.pending.add('odradek-2')
    await Promise.all([0, 1, 2].map((id) => pods.kill(`odradek-${id}`)))
    await release.kubectl(['delete', '--wait=false', 'pvc', 'data-odradek-0', 'data-odradek-1'])
    await release.restartAll()
    await waitForThird(pods)
    pods.pending.clear()
    for (const name of ['odradek-0', 'odradek-1', 'odradek-2']) {
      await until(`${name} is live`, async () => (await pods.probe(name, 'livenessProbe')) === 200)
      assert.equal(await pods.probe(name, 'readinessProbe'), 503)
    }

    await release.apply({ maintenance: true })
    await release.restartAll()
    await until('the survivor is stopped', () => pods.exec('odradek-2', ['cat', '/tmp/server.properties']))
    await pods.exec('odradek-2', 'odradek storage recover -c /tmp/server.properties --execute'.split(' '))
    await release.apply({ maintenance: false })
    await release.restartAll()
    await release.rolledOut()
    assert.deepEqual(await client.read('orders', '%s'), ['kept'])
  },
)

const PASSWORD = 'a "b" \\c, $(d) ü'

async function tlsSecret(release) {
  const names = [`DNS:${release.host}`, `DNS:*.odradek-nodes.${release.namespace}.svc.cluster.local`, `IP:${HOST_IP}`]
  const { key, cert } = await certificate('node', names, 'ca')
  return { 'tls.key': key, 'tls.crt': cert }
}

/** Turns on all protection in a running cluster. Nodes with and without it cannot reach each other, so all restart. */
async function protect(release) {
  const ca = await certificate('ca', [])
  await release.createSecret('tls', { ...(await tlsSecret(release)), 'ca.crt': ca.cert })
  await release.createSecret('logins', { node: `node ${PASSWORD}`, admin: `${PASSWORD}\n`, shop: 'secret' })
  await release.createSecret('registry', { users: 'shop:schemas' })
  await release.apply({
    tls: { secret: 'tls' },
    logins: { secret: 'logins' },
    registry: { enabled: true, secret: 'registry' },
    console: { enabled: true },
    external: { enabled: true },
  })
  await release.restartAll()
  await release.rolledOut()
}

withPods('secure', 'a cluster gets TLS and logins, grows and shrinks', async ({ release, pods, odradek }) => {
  await release.apply({})
  await release.rolledOut()
  await odradek('topics create orders:4 private')
  await protect(release)

  const login = (address, password) =>
    new Client(address, {
      'security.protocol': 'SASL_SSL',
      'ssl.ca.location': 'ca.crt',
      'sasl.mechanism': 'SCRAM-SHA-512',
      'sasl.username': 'shop',
      'sasl.password': password,
    })
  await odradek('acls add --allow-principal User:shop --producer --consumer --topic orders --group shop')
  await assert.rejects(login(release.host, 'wrong').metadata('-m', '5'), /authentication/i)
  await assert.rejects(login(release.host, 'secret').write('private', 'a'), /authorization failed/i)

  const https = (path, ...args) => curl('--cacert', 'ca.crt', ...args, `https://${release.host}:${path}`)
  for (const path of ['8081/subjects', '9080/api/topics']) await assert.rejects(https(path), /401/)
  assert.match(await https('8081/subjects/a/versions', '-u', 'shop:schemas', ...SCHEMA), /"id":1/)
  assert.match(await https('9080/api/topics', '-u', `admin:${PASSWORD}`), /"private"/)

  const outside = login(`${HOST_IP}:30094`, 'secret')
  pods.events = []
  await outside.writeDuring('orders', async () => {
    const renewed = await tlsSecret(release)
    await release.updateSecret('tls', renewed)
    const handshake = () => output('openssl', ['s_client', '-connect', `${release.host}:9092`])
    await until('the new certificate is in use', async () => (await handshake()).includes(renewed['tls.crt']))

    await release.apply({ nodes: 4 })
    await release.rolledOut()
    await odradek('reassign start')
    assert.deepEqual(
      await outside.addresses(),
      [0, 1, 2, 3].map((id) => `${HOST_IP}:${30094 + id}`),
    )
    assert((await outside.partitions()).some(({ isrs }) => isrs.some(({ id }) => id === 3)))
    assert.match(await odradek('quorum replication'), /^3\b.*observer/im)

    await odradek('reassign start --drain 3')
    await release.apply({ nodes: 3 })
    await release.pods(3)
    await odradek('cluster unregister 3')
  })
  assert.deepEqual(pods.events, ['ready odradek-3', 'stopping odradek-3'], 'no other pod has restarted')
})

withPods('single', 'one node with an assigned user keeps its records', async ({ release, odradek }) => {
  await release.createSecret('web', { password: 'secret', users: 'shop:schemas' })
  const host = 'kafka-{id}.example.test'
  await release.apply({
    nodes: 1,
    voters: 1,
    podSecurityContext: { runAsUser: 1_000_680_000, runAsGroup: 0, fsGroup: 1_000_680_000 },
    env: [{ name: 'KAFKA_CREATE_TOPICS', value: 'orders:1' }],
    config: { 'auto.create.topics.enable': false },
    console: { enabled: true, secret: 'web' },
    registry: { enabled: true, secret: 'web' },
    external: { enabled: true, unprotected: true, type: 'LoadBalancer', host, annotations: { hostname: host } },
  })
  await release.rolledOut()
  const outside = new Client('kafka-0.example.test:9094')
  assert.deepEqual(await outside.addresses(), ['kafka-0.example.test:9094'])
  await outside.write('orders', 'kept')
  await release.kubectl(['rollout', 'restart', 'statefulset/odradek'])
  await release.rolledOut()
  assert.deepEqual(await new Client(release.host).read('orders', '%s'), ['kept'])

  for (const path of ['8081/subjects', '9080/api/topics']) await assert.rejects(curl(`${release.host}:${path}`), /401/)
  assert.equal(await curl('-u', 'shop:schemas', `${release.host}:8081/subjects`), '[]')
  assert.match(await curl('-u', 'any:secret', `${release.host}:9080/api/topics`), /"orders"/)
  await odradek('doctor')
})

await startNetwork()
await startControlPlane()
await run('deploy', { ownNodes: true })
