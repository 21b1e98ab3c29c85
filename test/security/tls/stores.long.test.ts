import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import * as fc from 'fast-check'
import t from 'tap'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { der, fieldsOf, oid, readValue, TAG } from '../../../src/security/tls/der.ts'
import { subjectOf } from '../../../src/security/tls/distinguished-name.ts'
import { makeCertificate } from '../../../src/security/tls/local-ca.ts'
import { parsePrincipalRules } from '../../../src/security/tls/principal-rules.ts'
import { protocolsOf } from '../../../src/security/tls/protocols.ts'
import { tlsSettings } from '../../../src/security/tls/settings.ts'
import { readStore } from '../../../src/security/tls/store-formats.ts'
import { StoreReader } from '../../../src/security/tls/stores.ts'
import { unusualCertificate } from './certificates.ts'

type Texts = Record<string, string>

/**
 * Returns the path of a sample store. The samples were made with Java 17's keytool or with openssl, mostly as in
 * compat/comparisons/security/store-matrix.js. Their password is `changeit`. The key in ec.jks has its own password, `keypass`.
 */
const made = (name: string) => resolve('test/security/tls/stores', name)
const settings = (texts: Texts) =>
  tlsSettings(new Map(Object.entries(texts).map(([key, text]) => [`ssl.${key}`, text])))
const read = (texts: Texts) => new StoreReader(createSystem().disk).read(settings(texts))
const chainIn = (texts: Texts) => read(texts).identities[0]!.chain.map(({ raw }) => subjectOf(raw))
const store = (name: string, more: Texts = {}) => ({
  'keystore.location': made(name),
  'keystore.password': 'changeit',
  ...more,
})
const access = { kind: 'keystore', password: 'changeit', keyPassword: null } as const
const jks = { 'keystore.location': made('ec.jks'), 'keystore.password': 'changeit', 'key.password': 'keypass' }

t.test(
  'the format of a store is detected from its content, and the subject of a certificate is formatted as in Java',
  async (t) => {
    t.strictSame(chainIn({ ...jks, 'keystore.type': 'PKCS12' }), [
      '1.2.840.113549.1.9.1=#160d7a406578616d706c652e6f7267,2.5.4.5=#13023432,CN=Zoë+UID=z1,OU=a\\+b,O=Acme\\, Inc.,ST=Maz,C=PL,DC=org',
    ])
    const { identities, trusted } = read({
      'keystore.location': made('rsa.p12'),
      'keystore.password': 'changeit',
      'truststore.location': made('trust-java8.p12'),
      'truststore.password': 'changeit',
    })
    const [original] = read({ 'truststore.location': made('rsa.cer') }).trusted!
    t.strictSame([identities[0]!.chain[0].raw, trusted![0]!.raw], [original!.raw, original!.raw])
    t.equal(read({ 'truststore.location': made('ec.jks') }).trusted!.length, 1, 'JKS needs no password for trust')
  },
)

t.test(
  "if a trust store holds a private key with a certificate chain, the chain's leaf certificate is trusted, but the leaf's issuer is not",
  async (t) => {
    const { trusted } = read({ 'truststore.location': made('both.p12'), 'truststore.password': 'changeit' })
    const [imported] = read({ 'truststore.location': made('rsa.cer') }).trusted!
    t.same(trusted!.map(({ subject }) => subject).sort(), ['CN=own', imported!.subject].sort())
  },
)

t.test(
  'if a key store holds both a valid and an expired certificate of an intermediate CA, the loaded chain uses the valid certificate',
  async (t) => {
    for (const name of ['former.jks', 'former.p12']) {
      const { chain } = read(store(name)).identities[0]!
      t.strictSame(chainIn(store(name)), ['CN=p256', 'CN=middle', 'CN=root'], name)
      t.ok(new Date(chain[1]!.validTo).getFullYear() > 2100, name)
    }
  },
)

t.test(
  'loading a certificate with an RSA-PSS signature does not change its bytes, so the signature stays valid',
  async (t) => {
    const [own, issuer] = read(store('salt-20.p12')).identities[0]!.chain
    t.ok(own.verify(issuer!.publicKey))
  },
)

t.test(
  'private keys of various types and encryption schemes can be loaded, even from a key store that also has entries that TLS does not need',
  async (t) => {
    const stores: [Texts, string][] = [
      [store('ed25519.jks'), 'ed25519'],
      [store('ed448.p12'), 'ed448'],
      [store('pss.jks'), 'rsa-pss'],
      [store('dsa.jks'), 'dsa'],
      [store('secret.p12'), 'ec'],
      [store('agreement.p12'), 'ec'],
      [store('pbmac1.p12'), 'ec'],
      [store('key-password.p12', { 'key.password': 'another' }), 'ec'],
      [store('rsa.p12', { 'key.password': 'ignored by keytool' }), 'rsa'],
      [{ 'keystore.location': made('empty-password.p12') }, 'ec'],
      [{ 'keystore.location': made('md5-des.pem'), 'key.password': 'another' }, 'ec'],
    ]
    for (const [texts, type] of stores) {
      const types = read(texts).identities.map(({ key }) => key.asymmetricKeyType)
      t.strictSame(types, [type], texts['keystore.location']!)
    }
  },
)

t.test(
  'a PKCS12 store is read even if it has values of indefinite length and strings that are split into pieces, as BER allows',
  async (t) => {
    const bytes = readFileSync(made('pbmac1.p12'))
    const [version, content, mac] = fieldsOf(readValue(bytes))
    const [type, explicit] = fieldsOf(content)
    const data = fieldsOf(explicit)[0]!.content
    const indefinite = (tag: number, ...parts: Buffer[]) =>
      Buffer.concat([Buffer.of(tag, 0x80), ...parts, Buffer.alloc(2)])
    const pieces = indefinite(
      0x24,
      ...[data.subarray(0, 99), data.subarray(99)].map((part) => der(TAG.OCTET_STRING, part)),
    )
    const split = indefinite(TAG.SEQUENCE, type!.encoded, indefinite(TAG.EXPLICIT, pieces))
    const ownIn = (stored: Buffer) => readStore(stored, access).identities[0]!.chain[0].raw
    t.strictSame(ownIn(indefinite(TAG.SEQUENCE, version!.encoded, split, mac!.encoded)), ownIn(bytes))

    const sha1 = der(TAG.SEQUENCE, der(TAG.SEQUENCE, oid('1.3.14.3.2.26')), der(TAG.OCTET_STRING, Buffer.alloc(20)))
    const endless = der(TAG.SEQUENCE, sha1, der(TAG.OCTET_STRING), der(TAG.INTEGER, Buffer.of(0x7f, 0, 0, 0)))
    t.throws(() => ownIn(indefinite(TAG.SEQUENCE, version!.encoded, split, endless)), /must be from 1 to 5000000/)
    t.throws(() => ownIn(Buffer.alloc(100_000, Buffer.of(TAG.SEQUENCE, 0x80))), /damaged or incomplete PKCS12/)
    t.throws(() => ownIn(Buffer.from(bytes.toString('base64'))), /looks like Base64/)
  },
)

t.test(
  'a key store with a long run of zero bytes is refused before the zeros are read as millions of entries',
  async (t) => {
    const reasonOf = (start: string) => {
      try {
        return readStore(Buffer.concat([Buffer.from(start.replaceAll(' ', ''), 'hex'), Buffer.alloc(2 ** 18)]), access)
      } catch (error) {
        return (error as Error).cause
      }
    }
    t.match(reasonOf('30 83 040000'), { message: /more than 65536 fields/ })
    const keyWithEndlessChain = 'feedfeed 00000001 00000001 00000001 0000 0000000000000000 00000000 ffffffff'
    t.match(reasonOf(keyWithEndlessChain), { message: /a certificate is empty/ })
  },
)

t.test(
  'if the content of a key store is configured instead of its path, the setting is refused and the error does not quote the content',
  async (t) => {
    const [pem, pkcs12, javas] = ['md5-des.pem', 'rsa.p12', 'ec.jks'].map((name) => readFileSync(made(name)))
    for (const content of [`${pem}`, pkcs12!.toString('latin1'), pkcs12!.toString('base64'), javas!.toString('base64')])
      t.throws(() => read({ 'keystore.location': content }), {
        message: 'ssl.keystore.location must be the path of a store, and not its content',
      })
  },
)

t.test(
  'if a truncated or corrupted trust store fails to load, the error message explains the problem in plain words',
  async (t) => {
    const stores = ['former.jks', 'pbmac1.p12'].map((name) => readFileSync(made(name)))
    const damage = fc.tuple(fc.constantFrom(...stores), fc.nat(), fc.option(fc.nat(255), { freq: 4 }), fc.boolean())
    const isExplained = fc.property(damage, ([original, place, byte, hasPassword]) => {
      const at = place % original.length
      const bytes = byte === null ? original.subarray(0, at) : Buffer.from(original).fill(byte, at, at + 1)
      try {
        const { trusted } = readStore(bytes, {
          ...access,
          kind: 'truststore',
          password: hasPassword ? 'changeit' : null,
        })
        return trusted.every((certificate) => certificate instanceof X509Certificate)
      } catch (error) {
        return /^(it is |its password |ssl\.truststore\.password |(a|the) certificate .*is damaged)/.test(
          (error as Error).message,
        )
      }
    })
    await t.resolves(fc.assert(isExplained, { numRuns: 150 }))
  },
)

t.test(
  'a PEM file is read whatever its line endings, text encoding and key encryption, and its certificates are sorted into a chain',
  async (t) => {
    const root = makeCertificate({ name: 'root', isCa: true })
    const middle = makeCertificate({ name: 'middle', isCa: true }, root)
    const { key, cert } = makeCertificate({ name: ' a=b ' }, middle)
    const text = root.cert + key + middle.cert + cert
    const encrypted = (type: 'sec1' | 'pkcs8') =>
      text.replace(
        key,
        String(createPrivateKey(key).export({ type, format: 'pem', cipher: 'aes-128-cbc', passphrase: 'p' })),
      )
    const files = {
      crlf: `\uFEFF${text.replaceAll('\n', '\r\n')}`,
      utf16: Buffer.from(`\uFEFF${text}`, 'utf16le'),
      blanks: text.replaceAll('\n', ' '),
      escaped: text.replaceAll('\n', '\\n'),
      traditional: encrypted('sec1'),
      pkcs8: encrypted('pkcs8'),
    }
    const dir = t.testdir(files)
    const expected = ['CN=\\ a\\=b\\ ', 'CN=middle', 'CN=root']
    for (const name of Object.keys(files))
      t.strictSame(chainIn({ 'keystore.location': `${dir}/${name}`, 'key.password': 'p' }), expected, name)
  },
)

t.test('an unusable key store or combination of ssl settings is refused, and the error gives the cause', async (t) => {
  const [one, other] = [makeCertificate({ name: 'one' }), makeCertificate({ name: 'other' })]
  const agreement = unusualCertificate('x', {
    issuer: { ...one, name: 'one' },
    key: generateKeyPairSync('x25519').privateKey,
  })
  const pem = { 'keystore.type': 'PEM', 'keystore.key': one.key, 'keystore.certificate.chain': one.cert }
  const refused: [Texts, RegExp][] = [
    [{ ...jks, 'keystore.password': 'hush' }, /ec.jks cannot be read: ssl.keystore.password is wrong$/],
    [
      { ...jks, 'key.password': 'hush' },
      /ec.jks cannot be read: the key ".+" has another password; check ssl.key.password$/,
    ],
    [store('key-password.p12'), /key-password.p12 cannot be read: the key "node" has another password/],
    [{ 'keystore.location': made('md5-des.pem'), 'key.password': 'hush' }, /ssl.key.password is wrong$/],
    [{ 'keystore.location': made('rsa.p12') }, /it is PKCS12, which needs ssl.keystore.password$/],
    [
      { ...pem, 'keystore.key': agreement.key, 'keystore.certificate.chain': agreement.cert },
      /type x25519, which cannot sign/,
    ],
    [{ 'keystore.location': made('rsa.p12'), 'keystore.password': 'hush' }, /ssl.keystore.password is wrong$/],
    [{ 'keystore.location': made('rsa.cer') }, /has no private key/],
    [{ 'truststore.location': made('') }, /it is a directory/],
    [{ 'truststore.password': 'hush' }, /ssl.truststore.location is not/],
    [{ ...pem, 'keystore.type': 'JKS' }, /needs ssl.keystore.type=PEM/],
    [{ ...pem, 'keystore.location': 'a' }, /both set/],
    [{ ...pem, 'keystore.password': 'hush' }, /takes no ssl.keystore.password/],
    [{ ...pem, 'keystore.certificate.chain': '' }, /must be set together/],
    [{ ...pem, 'keystore.certificate.chain': other.cert }, /no certificate for the private key/],
    [{ ...pem, 'keystore.certificate.chain': one.cert.slice(0, 200) }, /no END line/],
  ]
  for (const [texts, message] of refused) t.throws(() => read(texts), { message })
})

t.test(
  'the first ssl.principal.mapping.rules entry that matches the whole certificate subject determines the user name',
  async (t) => {
    const rules = parsePrincipalRules(
      String.raw`RULE:^CN=(.*?),OU=Users$/$1\/$2/U, RULE:(?i)^cn=(\p{Alpha}+)\,O=(?!evil)(\w+)$/$1@$2/L,RULE:CN=x/y/`,
    )
    const users = ['CN=al,OU=Users', 'CN=Bo,O=Acme', 'CN=Bo,O=evil', 'CN=xx', 'CN=x'].map(rules)
    t.strictSame(users, ['AL/$2', 'bo@acme', undefined, undefined, 'y'])
    for (const text of ['RULE:a/b', 'default', 'RULE:(a/b/', 'RULE:[a/c/'])
      t.throws(() => parsePrincipalRules(text), /ssl.principal.mapping.rules at/)
  },
)

t.test("ssl.principal.mapping.rules accepts the syntax of Java's regular expressions", async (t) => {
  const patterns = [
    '^CN=([\\w-.]+).*$',
    '^(?i)cn=([^,]+).*$',
    '^CN=([\\p{Graph}&&[^,]]++).*$',
    '^(?i:cn)=(?>(.*?),).*$',
  ]
  for (const pattern of patterns)
    t.equal(parsePrincipalRules(`RULE:${pattern}/$1/`)('CN=a-b.c,O=Acme'), 'a-b.c', pattern)
  t.equal(parsePrincipalRules(`RULE:CN=(?<name>.+)/$\{name}/`)('CN=al'), 'al')
})

t.test('a TLS version is turned off if ssl.cipher.suites lists none of its cipher suites', async (t) => {
  const of = (suites: string) => protocolsOf(settings({ 'cipher.suites': suites }), 'server')
  t.strictSame(of('TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,TLS_RSA_WITH_AES_256_CBC_SHA'), {
    versions: ['TLSv1.2', 'TLSv1.2'],
    ciphers: ['ECDHE-RSA-CHACHA20-POLY1305', 'AES256-SHA'],
  })
  t.strictSame(of('TLS_AES_128_GCM_SHA256').versions, ['TLSv1.3', 'TLSv1.3'])
  t.throws(() => of('AES256-SHA'), /use Java's names/)
})

t.test('the directory of a Kubernetes TLS Secret is a key store, and a change of its files is noticed', async (t) => {
  const { key, chain } = read(store('rsa.p12')).identities[0]!
  const pem = String(key.export({ type: 'pkcs8', format: 'pem' }))
  const dir = t.testdir({ 'tls.key': pem.trim(), 'tls.crt': `\ufeff${chain[0]}` })
  const texts = { 'keystore.type': 'PEM', 'keystore.location': dir }
  t.strictSame(chainIn(texts), [subjectOf(chain[0].raw)])
  const stamp = () => new StoreReader(createSystem().disk).stamp(settings(texts))
  const before = stamp()
  writeFileSync(resolve(dir, 'tls.crt'), String(chain[0]))
  t.not(stamp(), before)
  t.throws(() => read({ 'truststore.location': dir }), { message: /it is a directory$/ })
  rmSync(resolve(dir, 'tls.crt'))
  t.throws(() => read(texts), { message: /it is a directory without tls.crt$/ })
})
