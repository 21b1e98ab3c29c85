import { generateKeyPairSync } from 'node:crypto'
import t from 'tap'
import { silentLogger } from '../../src/base/logger.ts'
import type { Handshake, TlsClient } from '../../src/base/network.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { clientTls, NodeTls } from '../../src/node/tls.ts'
import type { KeyAndCertificate } from '../../src/security/tls/local-ca.ts'
import { unusualCertificate as certificate, type NamedCertificate } from '../security/tls/certificates.ts'

type Texts = Record<string, string>
const system = createSystem()
const ALLOW_WEAK = { 'odradek.ssl.allow.weak.certificates': 'true' }
const ca = certificate('ca', { extensions: ['ca'] })
const server = certificate('server', { issuer: ca })

const stores = (own: KeyAndCertificate, trusted: readonly KeyAndCertificate[]): Texts => ({
  'ssl.keystore.type': 'PEM',
  'ssl.keystore.key': own.key,
  'ssl.keystore.certificate.chain': own.cert,
  'ssl.truststore.type': 'PEM',
  'ssl.truststore.certificates': trusted.map(({ cert }) => cert).join(''),
  'ssl.endpoint.identification.algorithm': '',
})

function listenerWith(settings: Texts) {
  const warnings: string[] = []
  const tls = new NodeTls({
    system,
    logger: { ...silentLogger, warn: (line) => warnings.push(line) },
    given: new Map(Object.entries({ 'ssl.client.auth': 'required', ...settings })),
    uses: [{ name: 'SSL', listens: true, isBetweenNodes: false, namesClients: true }],
  })
  tls.close()
  return { tls: tls.listener('SSL')!.server, warnings, certificates: tls.certificates }
}

/**
 * Sets up a TLS listener, and returns the resulting error message or warnings. Errors and warnings are treated alike,
 * because a SHA-1 certificate causes an error with older OpenSSL versions, but only a warning with newer ones.
 */
function complaintAtStart(settings: Texts): string {
  try {
    return listenerWith(settings).warnings.join()
  } catch (error) {
    return (error as Error).message
  }
}

/**
 * Connects a client to a listener. Resolves to `served` on success. If either side refuses the connection, resolves to
 * that side's reason.
 */
async function handshake(ofListener: Texts, ofClient: Texts | TlsClient): Promise<string> {
  let settle = (_: Handshake) => {}
  const outcome = new Promise<Handshake>((resolve) => {
    settle = resolve
  })
  const ignore = { onData: () => {}, onDrain: () => {}, onClose: () => {} }
  const listening = await system.network.listen(
    { host: '127.0.0.1', port: 0 },
    (socket) => {
      socket.onHandshake!(settle)
      socket.handle(ignore)
    },
    { tls: listenerWith(ofListener).tls },
  )
  try {
    const socket = await system.network.connect(listening.bound, {
      timeoutMs: 30_000,
      tls: typeof ofClient.context === 'function' ? (ofClient as TlsClient) : clientTls(system.disk, ofClient as Texts),
    })
    socket.handle(ignore)
    const seen = await outcome
    socket.destroy()
    return 'problem' in seen ? seen.problem : 'served'
  } catch (error) {
    return (error as Error).message
  } finally {
    await listening.close()
  }
}

const verdictOn = (client: KeyAndCertificate, trusted: readonly KeyAndCertificate[], more: Texts = {}) =>
  handshake({ ...stores(server, trusted), ...more }, { ...stores(client, [ca]), ...ALLOW_WEAK })

const withIssuers = (own: KeyAndCertificate, ...issuers: KeyAndCertificate[]) => ({
  key: own.key,
  cert: [own, ...issuers].map(({ cert }) => cert).join(''),
})

t.test('a non-CA certificate in the trust store can authenticate its owner, but cannot act as an issuer', async (t) => {
  const pinned = certificate('pinned', { extensions: ['keyCertSign'] })
  const forged = certificate('admin', { issuer: pinned })
  const forgedCa = certificate('ca', { issuer: pinned, extensions: ['ca'] })
  const notCa = /its issuer CN=pinned is not a CA; .* basicConstraints=CA:TRUE$/
  t.equal(await verdictOn(pinned, [pinned, ca]), 'served')
  t.match(await verdictOn(forged, [pinned, ca]), notCa)
  t.match(await verdictOn(withIssuers(certificate('admin', { issuer: forgedCa }), forgedCa), [pinned]), notCa)
  t.match(await handshake(stores(forged, [ca]), stores(server, [pinned])), notCa, 'a client checks a server too')

  const middle = certificate('middle', { issuer: ca, extensions: ['ca'] })
  const version1 = certificate('old CA')
  t.equal(await verdictOn(withIssuers(certificate('alice', { issuer: middle }), middle), [pinned, ca]), 'served')
  t.equal(await verdictOn(certificate('alice', { issuer: version1 }), [pinned, version1]), 'served')
})

t.test('a client is accepted if it sends the intermediate certificates of its chain in the wrong order', async (t) => {
  const upper = certificate('upper', { issuer: ca, extensions: ['ca'] })
  const lower = certificate('lower', { issuer: upper, extensions: ['ca'] })
  const alice = certificate('alice', { issuer: lower })
  // The client's TLS context is built by hand so that its certificate chain stays out of order. Loading the chain
  // from a PEM file would sort the certificates.
  const context = {
    ...clientTls(system.disk, stores(alice, [ca])).context(),
    chain: withIssuers(alice, upper, lower).cert,
  }
  // The broker normally lets OpenSSL validate the certificate chain, but adds a check of its own if the trust store has
  // a non-CA certificate. This trust store includes such a certificate, so that both checks are tested.
  const listener = stores(server, [ca, certificate('pinned', { extensions: ['keyCertSign'] })])
  t.equal(await handshake(listener, { context: () => context, checksHostName: false }), 'served')
})

t.test(
  'when a listener refuses a client, the handshake error gives the certificate at fault, the reason and the remedy',
  async (t) => {
    const ofCa = (issuer: NamedCertificate, name = 'alice') => [certificate(name, { issuer }), issuer] as const
    const expired = certificate('old', { isExpired: true })
    const refusals: [readonly [KeyAndCertificate, KeyAndCertificate], RegExp][] = [
      [ofCa(ca, 'ca'), /its subject equals that of its issuer; give it a subject of its own/],
      [ofCa(certificate('old', { extensions: ['ca'], isExpired: true })), /of CN=old expired on Jan +1 .*; renew it$/],
      [[expired, expired], /of CN=old expired on/],
      [
        ofCa(certificate('web', { extensions: ['ca', 'serverAuth'] })),
        /usage in the certificate of CN=web lacks clientAuth/,
      ],
      [[certificate('any', { issuer: ca, extensions: ['anyUsage'] }), ca], /certificate of CN=any lacks clientAuth/],
      [[certificate('eve', { issuer: certificate('other') }), ca], /the trust store lacks its CA, CN=other$/],
    ]
    for (const [[client, trusted], message] of refusals) t.match(await verdictOn(client, [trusted]), message)
  },
)

t.test(
  'if two trusted CAs have the same subject, the listener names that subject in a warning and in handshake errors',
  async (t) => {
    const twins = [ca, certificate('ca', { extensions: ['ca'] })]
    t.match(listenerWith(stores(server, twins)).warnings, [
      /^listener SSL: the trust store has several CAs named CN=ca/,
    ])
    t.strictSame(listenerWith(stores(server, [ca, ca])).warnings, [])
    const verdicts = await Promise.all(twins.map((issuer) => verdictOn(certificate('alice', { issuer }), twins)))
    t.match(verdicts.sort(), ['served', /several CAs named CN=ca; .* authorityKeyIdentifier/])
  },
)

t.test(
  'servers and clients refuse certificates with SHA-1 signatures or short keys unless weak certificates are allowed, and the error gives the remedy',
  async (t) => {
    const key = generateKeyPairSync('rsa', { modulusLength: 768 }).privateKey
    const weak: [NamedCertificate, string][] = [
      [certificate('weak', { issuer: ca, hash: 'sha1' }), 'is signed with SHA-1'],
      [certificate('weak', { issuer: ca, key }), 'has a key of only 768 bits'],
    ]
    for (const [own, reason] of weak) {
      const message = new RegExp(`the certificate of CN=weak ${reason}; .* odradek.ssl.allow.weak.certificates=true`)
      const allowed = { ...stores(own, [ca]), 'listener.name.ssl.odradek.ssl.allow.weak.certificates': 'true' }
      t.match(complaintAtStart(stores(own, [ca])), message)
      t.equal(complaintAtStart(allowed), '')
      t.match(await verdictOn(own, [ca]), message)
      t.match(await handshake(allowed, stores(server, [ca])), message)
      for (const suites of ['', 'TLS_AES_128_GCM_SHA256'])
        t.equal(
          await handshake({ ...allowed, 'ssl.cipher.suites': suites }, { ...stores(own, [ca]), ...ALLOW_WEAK }),
          'served',
        )
    }
  },
)

t.test(
  'the TLS keystore may hold an Ed448 key, whereas a DSA key causes a warning that TLS 1.3 does not support it',
  async (t) => {
    const ed448 = stores(certificate('node', { issuer: ca, key: generateKeyPairSync('ed448').privateKey }), [ca])
    t.equal(await handshake(ed448, ed448), 'served')
    const dsa = { 'ssl.keystore.location': 'test/security/tls/stores/dsa.jks', 'ssl.keystore.password': 'changeit' }
    t.match(listenerWith(dsa).warnings.join(), /the key "node" is a DSA key/)
  },
)

t.test("a listener's expiry is that of its issuer if that comes first, and never that of another CA", async (t) => {
  const old = certificate('old', { extensions: ['ca'], isExpired: true })
  const expiryOf = (own: KeyAndCertificate) => listenerWith(stores(own, [old, ca])).certificates
  t.match(expiryOf(server), [{ listener: 'SSL', name: /CN=server/, validToMs: Date.UTC(2100, 0) }])
  t.match(expiryOf(certificate('late', { issuer: old })), [{ name: /CN=old/, validToMs: Date.UTC(2021, 0) }])
})
