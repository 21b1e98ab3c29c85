// Tests a cluster of two Odradek nodes and one Apache Kafka node that use mutual TLS on all connections. The
// certificates are replaced while a producer writes, and no record may be lost.
import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import tls from 'node:tls'
import kafkajs from 'kafkajs'
import { API_KEY } from '../../../protocol/api/index.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { Connector } from '../../../src/net/connector.ts'
import { clientTls } from '../../../src/node/tls.ts'
import { testCa } from '../../../test/security/tls/certificates.ts'
import { eventually, run, scenario } from '../../lib/runner.js'
import { freePorts, SharedNode } from '../apache/node.js'

const PROGRAMS = ['odradek', 'odradek', 'apache']
const WAIT_MS = 180_000
const topic = 'secure'
const dir = mkdtempSync(join(tmpdir(), 'odradek-security-'))
process.once('exit', () => rmSync(dir, { recursive: true, force: true }))
const [oldCa, newCa] = [testCa(dir, 'old'), testCa(dir, 'new')]
const both = oldCa.write('both.pem', oldCa.cert + newCa.cert)
/**
 * The producer's TLS options. At first they hold a certificate from the old CA. The test replaces that certificate
 * later.
 */
const ssl = { ca: [oldCa.cert, newCa.cert], ...oldCa.issue({ name: 'node' }) }

/**
 * Makes Apache Kafka reload a key store or trust store by setting the store's broker config again. Odradek needs no
 * such request, because it detects a changed file itself.
 */
async function reloadApacheKafka(port, store) {
  const system = createSystem()
  const own = { 'ssl.truststore.location': both, 'ssl.keystore.location': oldCa.write('me.pem', ssl.key + ssl.cert) }
  const connector = new Connector(system, { tls: clientTls(system.disk, own) })
  const peer = await connector.connect(
    { host: '127.0.0.1', port },
    { clientId: 'reload', connectTimeoutMs: 120_000, requestTimeoutMs: 120_000 },
  )
  const configs = ['plaintext', 'controller'].map((listener) => ({
    name: `listener.name.${listener}.ssl.${store}.location`,
    value: join(dir, `${store}-3.pem`),
    configOperation: 0,
  }))
  const resources = [{ resourceType: 4, resourceName: '3', configs }]
  const { responses } = await peer.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly: false })
  peer.close()
  assert.equal(responses[0].errorCode, 0, responses[0].errorMessage)
}

/**
 * Connects with the client certificate in `identity`, and returns the issuer of the node's certificate. Rejects if the
 * node refuses the client. The connection uses TLS 1.2, because in TLS 1.3 a refusal arrives after the handshake and
 * would be missed.
 */
async function issuerAt(port, identity) {
  const socket = tls.connect({ host: '127.0.0.1', port, ca: ssl.ca, ...identity, maxVersion: 'TLSv1.2' })
  await once(socket, 'secureConnect')
  const { issuer } = new X509Certificate(socket.getPeerCertificate().raw)
  socket.end()
  return issuer
}

scenario(
  'a mixed cluster with mutual TLS loses nothing when each node is killed and all certificates change',
  async () => {
    const ports = await freePorts(6)
    const ids = [1, 2, 3]
    const creating = ids.map((id) =>
      SharedNode.create({
        'node.id': id,
        'controller.quorum.voters': ids.map((voter) => `${voter}@127.0.0.1:${ports[voter + 2]}`).join(),
        listeners: `PLAINTEXT://127.0.0.1:${ports[id - 1]},CONTROLLER://127.0.0.1:${ports[id + 2]}`,
        'listener.security.protocol.map': 'PLAINTEXT:SSL,CONTROLLER:SSL',
        'ssl.keystore.type': 'PEM',
        'ssl.keystore.location': oldCa.keyStore(`keystore-${id}.pem`, { hosts: ['127.0.0.1'] }),
        'ssl.truststore.type': 'PEM',
        'ssl.truststore.location': oldCa.write(`truststore-${id}.pem`, oldCa.cert),
        'ssl.client.auth': 'required',
        'super.users': 'User:CN=node',
        'allow.everyone.if.no.acl.found': false,
        'min.insync.replicas': 2,
        // Apache Kafka reloads its TLS stores separately in each network thread. With just one thread, a single test
        // connection shows whether the reload is done.
        'num.network.threads': 1,
      }),
    )
    const nodes = await Promise.all(creating)
    const brokers = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`)
    const kafka = new kafkajs.Kafka({ brokers, ssl, logLevel: 0, connectionTimeout: 10_000, retry: { retries: 2 } })
    const [admin, producer, consumer] = [kafka.admin(), kafka.producer(), kafka.consumer({ groupId: 'check' })]
    const acknowledged = new Set()
    let isWriting = true
    try {
      await Promise.all(nodes.map((node) => node.format('odradek')))
      await Promise.all(nodes.map((node, place) => node.start(PROGRAMS[place])))
      await admin.connect()
      const topics = [{ topic, numPartitions: 3, replicationFactor: 3 }]
      await eventually('the topic is created', () => admin.createTopics({ topics }).then(() => true), WAIT_MS)
      await producer.connect()
      const writing = (async () => {
        for (let next = 0; isWriting; next++, await pause(10)) {
          const sending = producer.send({ topic, messages: [{ value: `${next}`, partition: next % 3 }] })
          await sending.then(() => acknowledged.add(`${next}`), String)
        }
      })()
      const isWhole = async () => {
        const { topics } = await admin.fetchTopicMetadata({ topics: [topic] })
        return topics[0].partitions.every(({ isr }) => isr.length === 3)
      }
      const recovers = async () => {
        const wanted = acknowledged.size + 30
        await eventually('writes succeed with a full ISR', () => acknowledged.size >= wanted && isWhole(), WAIT_MS)
      }
      const change = async (store, textOf, isDoneAt) => {
        for (const id of ids) oldCa.write(`${store}-${id}.pem`, textOf())
        await reloadApacheKafka(ports[2], store)
        for (const port of ports) await eventually(`port ${port} uses the new ${store}`, () => isDoneAt(port), WAIT_MS)
        // Apache Kafka applies a reloaded key store or trust store to its listener first, and to its outgoing
        // connections a little later. The test cannot observe the second step, so it waits for a fixed time.
        await pause(3000)
        console.log(`# all nodes have a new ${store}`)
        await recovers()
      }
      await recovers()
      const [oldIdentity, newIdentity] = [oldCa, newCa].map((ca) => ca.issue({ name: 'node' }))
      const newKeyStore = () => Object.values(newCa.issue({ name: 'node', hosts: ['127.0.0.1'] })).join('')
      await change(
        'truststore',
        () => oldCa.cert + newCa.cert,
        (port) => issuerAt(port, newIdentity),
      )
      await change('keystore', newKeyStore, async (port) => (await issuerAt(port, newIdentity)) === 'CN=new')
      Object.assign(ssl, newIdentity)
      await change(
        'truststore',
        () => newCa.cert,
        (port) => issuerAt(port, oldIdentity).then(() => false, Boolean),
      )
      // The running nodes have reloaded their certificates, but the new certificates apply only to new connections.
      // Restart the nodes one by one, so that each has to reconnect to the others.
      for (const [place, node] of nodes.entries()) {
        await node.kill()
        await node.start(PROGRAMS[place])
        await recovers()
        console.log(`# node ${place + 1} is back`)
      }
      isWriting = false
      await writing
      console.log(`# ${acknowledged.size} records were acknowledged`)
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({ eachMessage: async ({ message }) => void acknowledged.delete(String(message.value)) })
      await eventually('all acknowledged records are read', () => acknowledged.size === 0, WAIT_MS)
    } finally {
      isWriting = false
      await Promise.allSettled([admin, producer, consumer].map((client) => client.disconnect()))
      await Promise.all(nodes.map((node) => node.kill().then(() => node.remove())))
    }
  },
  { deadlineMs: 400_000 },
)

await run('TLS', { ownNodes: true })
