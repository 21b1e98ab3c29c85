import { resolve } from 'node:path'
import tls from 'node:tls'
import { createSystem } from '../../../../src/base/system/create-system.ts'
import { Connector } from '../../../../src/net/connector.ts'
import type { Node } from '../../../../src/node/node.ts'
import type { Config } from '../../../scenarios/cluster.ts'
import type { testCa } from '../../../security/tls/certificates.ts'

export type Ca = ReturnType<typeof testCa>

/** Shows what keys do on a real node whose first listener is SSL. The keys of one store only work together. */
export interface TlsCase {
  readonly values: Config
  readonly config?: Config
  readonly effect: readonly [usual: unknown, changed: unknown]
  observe(node: Node): Promise<unknown>
}

const sample = (name: string) => resolve('test/security/tls/stores', name)
const ofListener = (values: Config): Config =>
  Object.fromEntries(Object.entries(values).map(([key, value]) => [`listener.name.ssl.ssl.${key}`, value]))

/** Connects with TLS 1.2, in whose handshake a client learns that it is refused, unless `options` say otherwise. */
function seen<T>(read: (socket: tls.TLSSocket) => T, options: tls.ConnectionOptions = { maxVersion: 'TLSv1.2' }) {
  return (node: Node) =>
    new Promise<T | 'refused'>((done) => {
      const socket = tls.connect({ ...node.listeners[0]!.advertised, rejectUnauthorized: false, ...options }, () => {
        done(read(socket))
        socket.destroy()
      })
      socket.on('error', () => done('refused')).on('close', () => done('refused'))
    })
}

const ownerOf = seen((socket) => socket.getPeerCertificate().subject.CN)

/** Connects to a server as the node would connect to another one. */
async function asClient(node: Node, options: tls.TlsOptions): Promise<string> {
  const server = tls.createServer(options)
  const outcome = new Promise<string>((done) => {
    server.on('secureConnection', (socket) => {
      socket.on('error', () => {}).on('close', () => done('refused'))
      socket.once('data', () => {
        done(socket.getProtocol()!)
        socket.destroy()
      })
    })
    server.on('tlsClientError', () => done('refused'))
  })
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  const address = { host: '127.0.0.1', port: (server.address() as { port: number }).port }
  const connector = new Connector(createSystem(), { tls: node.security.tls!.client('SSL') })
  await connector.connect(address, { clientId: 'test' }).catch(() => {})
  server.close()
  return outcome
}

export function tlsCases(ca: Ca, stranger: Ca): TlsCase[] {
  const other = ca.issue({ name: 'other', hosts: ['other.example'] })
  const asAlice = seen(() => 'served', { maxVersion: 'TLSv1.2', ...ca.issue({ name: 'alice' }) })
  const mayChange = { 'ssl.allow.dn.changes': 'true', 'ssl.allow.san.changes': 'true' }
  const asksClients = { 'ssl.client.auth': 'required' }
  return [
    { values: { 'ssl.client.auth': 'required' }, effect: ['node', 'refused'], observe: ownerOf },
    {
      values: { 'ssl.enabled.protocols': 'TLSv1.2' },
      effect: ['TLSv1.3', 'TLSv1.2'],
      observe: seen((socket) => socket.getProtocol(), {}),
    },
    {
      values: ofListener({ 'cipher.suites': 'TLS_CHACHA20_POLY1305_SHA256' }),
      effect: [false, true],
      observe: seen((socket) => socket.getCipher().name.includes('CHACHA20'), {}),
    },
    {
      values: { 'ssl.protocol': 'TLSv1.2' },
      effect: ['TLSv1.3', 'TLSv1.2'],
      observe: (node) => asClient(node, ca.issue({ name: 'peer', hosts: ['127.0.0.1'] })),
    },
    {
      values: { 'ssl.endpoint.identification.algorithm': '' },
      effect: ['refused', 'TLSv1.3'],
      observe: (node) => asClient(node, other),
    },
    {
      values: ofListener({
        'keystore.location': sample('ec.jks'),
        'keystore.password': 'changeit',
        'key.password': 'keypass',
      }),
      config: mayChange,
      effect: ['node', 'Zoë'],
      observe: ownerOf,
    },
    {
      values: ofListener({
        'keystore.location': '',
        'keystore.type': 'PEM',
        'keystore.key': other.key,
        'keystore.certificate.chain': other.cert,
      }),
      config: mayChange,
      effect: ['node', 'other'],
      observe: ownerOf,
    },
    {
      values: ofListener({ 'truststore.location': sample('trust-java8.p12'), 'truststore.password': 'changeit' }),
      config: asksClients,
      effect: ['served', 'refused'],
      observe: asAlice,
    },
    {
      values: ofListener({
        'truststore.location': '',
        'truststore.type': 'PEM',
        'truststore.certificates': stranger.cert,
      }),
      config: asksClients,
      effect: ['served', 'refused'],
      observe: asAlice,
    },
  ]
}
