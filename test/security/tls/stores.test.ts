import { createPrivateKey } from 'node:crypto'
import { resolve } from 'node:path'
import t from 'tap'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { subjectOf } from '../../../src/security/tls/distinguished-name.ts'
import { makeCertificate } from '../../../src/security/tls/local-ca.ts'
import { parsePrincipalRules } from '../../../src/security/tls/principal-rules.ts'
import { protocolsOf } from '../../../src/security/tls/protocols.ts'
import { tlsSettings } from '../../../src/security/tls/settings.ts'
import { StoreReader } from '../../../src/security/tls/stores.ts'

type Texts = Record<string, string>

/** Made by keytool of Java 17, with the password changeit. The key in ec.jks has the password keypass. */
const made = (name: string) => resolve('test/security/tls/stores', name)
const settings = (texts: Texts) =>
  tlsSettings(new Map(Object.entries(texts).map(([key, text]) => [`ssl.${key}`, text])))
const read = (texts: Texts) => new StoreReader(createSystem().disk).read(settings(texts))
const chainIn = (texts: Texts) => read(texts).identities[0]!.chain.map(({ raw }) => subjectOf(raw))
const jks = { 'keystore.location': made('ec.jks'), 'keystore.password': 'changeit', 'key.password': 'keypass' }

t.test('stores of keytool are known by their bytes, and a subject reads as in Java', async (t) => {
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
})

t.test('a trust store with a key trusts its certificate and the imported ones, but not its issuer', async (t) => {
  const { trusted } = read({ 'truststore.location': made('both.p12'), 'truststore.password': 'changeit' })
  const [imported] = read({ 'truststore.location': made('rsa.cer') }).trusted!
  t.same(trusted!.map(({ subject }) => subject).sort(), ['CN=own', imported!.subject].sort())
})

t.test('PEM is read as people save it, and its chain is put in order', async (t) => {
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
})

t.test('a wrong store or combination of keys is refused with its cause', async (t) => {
  const [one, other] = [makeCertificate({ name: 'one' }), makeCertificate({ name: 'other' })]
  const pem = { 'keystore.type': 'PEM', 'keystore.key': one.key, 'keystore.certificate.chain': one.cert }
  const refused: [Texts, RegExp][] = [
    [{ ...jks, 'keystore.password': 'hush' }, /ec.jks cannot be read: ssl.keystore.password is wrong$/],
    [{ ...jks, 'key.password': 'hush' }, /check ssl.key.password$/],
    [{ 'keystore.location': made('rsa.p12'), 'keystore.password': 'hush' }, /ssl.keystore.password is wrong$/],
    [{ 'keystore.location': made('rsa.cer') }, /has no private key/],
    [{ 'truststore.location': made('') }, /it is a directory/],
    [{ 'truststore.password': 'hush' }, /ssl.truststore.location is not/],
    [{ ...pem, 'keystore.type': 'JKS' }, /needs ssl.keystore.type=PEM/],
    [{ ...pem, 'keystore.location': 'a' }, /both set/],
    [{ ...pem, 'keystore.password': 'hush' }, /takes no ssl.keystore.password/],
    [{ ...pem, 'keystore.certificate.chain': '' }, /must be set together/],
    [{ ...pem, 'keystore.certificate.chain': other.cert }, /no certificate for its private key/],
    [{ ...pem, 'keystore.certificate.chain': one.cert.slice(0, 200) }, /no END line/],
  ]
  for (const [texts, message] of refused) t.throws(() => read(texts), { message })
})

t.test('the first mapping rule that matches the whole subject gives the user', async (t) => {
  const rules = parsePrincipalRules(
    String.raw`RULE:^CN=(.*?),OU=Users$/$1\/$2/U, RULE:(?i)^cn=(\p{Alpha}+)\,O=(?!evil)(\w+)$/$1@$2/L,RULE:CN=x/y/`,
  )
  const users = ['CN=al,OU=Users', 'CN=Bo,O=Acme', 'CN=Bo,O=evil', 'CN=xx', 'CN=x'].map(rules)
  t.strictSame(users, ['AL/$2', 'bo@acme', undefined, undefined, 'y'])
  for (const text of ['RULE:a/b', 'default', 'RULE:a*+/b/', 'RULE:[a&&b]/c/'])
    t.throws(() => parsePrincipalRules(text), /ssl.principal.mapping.rules at/)
})

t.test('a version of TLS without a suite in the list is off', async (t) => {
  const of = (suites: string) => protocolsOf(settings({ 'cipher.suites': suites }), 'server')
  t.strictSame(of('TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,TLS_RSA_WITH_AES_256_CBC_SHA'), {
    versions: ['TLSv1.2', 'TLSv1.2'],
    ciphers: ['ECDHE-RSA-CHACHA20-POLY1305', 'AES256-SHA'],
  })
  t.strictSame(of('TLS_AES_128_GCM_SHA256').versions, ['TLSv1.3', 'TLSv1.3'])
  t.throws(() => of('AES256-SHA'), /use Java's names/)
})
