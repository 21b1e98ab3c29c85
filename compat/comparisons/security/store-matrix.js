// Makes key stores and client certificates with openssl and keytool, in the current directory.
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'

export const PASSWORD = 'changeit'
const KEY_PASSWORD = 'another'
const CA = 'basicConstraints=critical,CA:TRUE'
const LEAF = 'subjectAltName=DNS:localhost'
export const ALLOW_WEAK = { 'odradek.ssl.allow.weak.certificates': true }

/** Arguments of `openssl genpkey`, and of `keytool -genkeypair`, for each kind of key that can sign. */
const KEY_TYPES = {
  rsa: ['RSA', 'RSA -keysize 2048'],
  pss: ['RSA-PSS', 'RSASSA-PSS -keysize 2048'],
  p256: ['EC -pkeyopt ec_paramgen_curve:P-256', 'EC -groupname secp256r1'],
  p384: ['EC -pkeyopt ec_paramgen_curve:P-384', 'EC -groupname secp384r1'],
  p521: ['EC -pkeyopt ec_paramgen_curve:P-521', 'EC -groupname secp521r1'],
  ed25519: ['ED25519', 'Ed25519'],
  ed448: ['ED448', 'Ed448'],
  dsa: [undefined, 'DSA -keysize 2048'],
}

const openssl = (command) => execFileSync('openssl', command.trim().split(/ +/), { stdio: 'pipe' })
const makeKey = (name, algorithm = KEY_TYPES.p256[0]) => openssl(`genpkey -algorithm ${algorithm} -out ${name}.key`)

function concatenate(file, ...parts) {
  writeFileSync(file, parts.map((part) => readFileSync(part, 'utf8')).join(''))
  return file
}

/**
 * Creates a certificate in the file `<name>.crt`, signed by the CA `by` or else self-signed. With `extensions: ''`,
 * OpenSSL 3.0 creates an X.509 version 1 certificate, which has no key identifiers.
 */
function certify(name, { key, subject = name, by, extensions = LEAF, days = 36_500, options = '' } = {}) {
  if (key === undefined) makeKey(name)
  else concatenate(`${name}.key`, `${key}.key`)
  openssl(`req -new -key ${name}.key -subj /CN=${subject} -out ${name}.csr`)
  // OpenSSL after 3.0 adds key identifier extensions by default. Turn them off explicitly to get a certificate with no
  // extensions.
  writeFileSync(`${name}.ext`, extensions || 'subjectKeyIdentifier=none\nauthorityKeyIdentifier=none')
  const signer = by === undefined ? `-signkey ${name}.key` : `-CA ${by}.crt -CAkey ${by}.key`
  openssl(`x509 -req -in ${name}.csr ${signer} -days ${days} -extfile ${name}.ext ${options} -out ${name}.crt`)
  return name
}

const store = (file, more = {}) => ({
  'ssl.keystore.location': resolve(file),
  'ssl.keystore.password': PASSWORD,
  ...more,
})

function pem(name, parts, more = {}) {
  const file = concatenate(`${name}.pem`, ...parts)
  return { 'ssl.keystore.type': 'PEM', 'ssl.keystore.location': resolve(file), ...more }
}

function pkcs12(name, leaf, issuers, { options = '', password = PASSWORD } = {}) {
  const chain = concatenate(`${name}.chain`, ...[leaf, ...issuers].map((link) => `${link}.crt`))
  openssl(
    `pkcs12 -export -name node -inkey ${leaf}.key -in ${chain} -passout pass:${password} ${options} -out ${name}.p12`,
  )
  return store(`${name}.p12`, { 'ssl.keystore.password': password })
}

/**
 * Prepares the key stores to test. Returns:
 * - `stores`: maps the name of each key store to its broker settings
 * - `commands`: the keytool commands that Stores.java must run to create the stores that do not exist yet
 */
export function keyStores() {
  const commands = []
  const keytool = (file, command) => {
    const type = file.endsWith('.jks') ? 'JKS' : 'PKCS12'
    const target = command.startsWith('-importkeystore') ? '-dest' : '-'
    const options = `${target}keystore ${file} ${target}storetype ${type} ${target}storepass ${PASSWORD}`
    commands.push(['keytool', ...`${command} -noprompt ${options}`.split(' ')])
    return store(file)
  }
  const convert = (source, file, keyPassword = PASSWORD) => {
    const from = `-srckeystore ${source}.p12 -srcstorepass ${PASSWORD} -srcalias node`
    return keytool(file, `-importkeystore ${from} -destkeypass ${keyPassword}`)
  }
  const generate = (file, type, alias = 'node') =>
    keytool(
      file,
      `-genkeypair -alias ${alias} -dname CN=${type} -validity 36500 -keypass ${PASSWORD} -keyalg ${KEY_TYPES[type][1]}`,
    )

  certify('root', { extensions: CA })
  certify('middle', { by: 'root', extensions: CA })
  const issuers = ['middle', 'root']
  const stores = {}
  for (const [type, [algorithm]] of Object.entries(KEY_TYPES)) {
    for (const format of ['jks', 'p12'])
      stores[`keytool-${type}-${format}`] = generate(`keytool-${type}.${format}`, type)
    if (algorithm === undefined) continue
    makeKey(`new-${type}`, algorithm)
    certify(type, { key: `new-${type}`, by: 'middle' })
    stores[`openssl-${type}-pem`] = pem(type, [`${type}.key`, `${type}.crt`, 'middle.crt', 'root.crt'])
    stores[`openssl-${type}-p12`] = pkcs12(type, type, issuers)
    stores[`openssl-${type}-jks`] = convert(type, `${type}.jks`)
  }

  const inAllFormats = (name, leaf, chain, more = {}) => {
    stores[`${name}-pem`] = pem(name, [`${leaf}.key`, ...[leaf, ...chain].map((link) => `${link}.crt`)], more)
    stores[`${name}-p12`] = { ...pkcs12(name, leaf, chain), ...more }
    stores[`${name}-jks`] = { ...convert(name, `${name}.jks`), ...more }
  }
  inAllFormats('leaf-only', 'p256', [])
  inAllFormats('without-root', 'p256', ['middle'])
  certify('rsa-ca', { key: 'rsa', extensions: CA })
  for (const salt of [20, 32]) {
    const options = `-sha256 -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:${salt}`
    inAllFormats(`salt-${salt}`, certify(`salt-${salt}`, { key: 'rsa', by: 'rsa-ca', options }), ['rsa-ca'])
  }
  inAllFormats('sha1', certify('sha1', { by: 'rsa-ca', options: '-sha1' }), ['rsa-ca'], ALLOW_WEAK)
  makeKey('new-short', 'RSA -pkeyopt rsa_keygen_bits:1024')
  inAllFormats('short', certify('short', { key: 'new-short', by: 'root' }), ['root'], ALLOW_WEAK)
  stores['unordered-pem'] = pem('unordered', ['root.crt', 'p256.key', 'p256.crt', 'middle.crt'])
  stores['unordered-p12'] = pkcs12('unordered', 'p256', ['root', 'middle'])
  stores['with-trust-store-pem'] = {
    ...stores['leaf-only-pem'],
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': resolve(concatenate('issuers.pem', 'middle.crt', 'root.crt')),
  }

  certify('former', { key: 'middle', subject: 'middle', by: 'root', extensions: CA, days: -1 })
  for (const format of ['jks', 'p12']) {
    keytool(`former.${format}`, '-importcert -alias intermediate -file former.crt')
    stores[`former-issuer-${format}`] = convert('p256', `former.${format}`)
    stores[`key-password-${format}`] = {
      ...convert('p256', `key-password.${format}`, format === 'jks' ? KEY_PASSWORD : PASSWORD),
      'ssl.key.password': KEY_PASSWORD,
    }
    stores[`agreement-key-${format}`] = convert('p256', `agreement.${format}`)
    const signed = `-signer node -signerkeypass ${PASSWORD} -keypass ${PASSWORD}`
    keytool(`agreement.${format}`, `-genkeypair -alias a -dname CN=a -keyalg X25519 ${signed}`)
  }
  commands.push(['rekey', 'key-password.p12', PASSWORD, KEY_PASSWORD])
  stores['ignored-key-password-p12'] = store('p256.p12', { 'ssl.key.password': KEY_PASSWORD })
  keytool('secret.p12', '-genseckey -alias aes -keyalg AES -keysize 128')
  stores['secret-key-p12'] = convert('p256', 'secret.p12')
  convert('rsa', 'two-keys.p12')
  stores['two-keys-p12'] = generate('two-keys.p12', 'p256', 'second')

  const protections = {
    legacy: { options: '-legacy' },
    'rc2-128': { options: '-legacy -certpbe PBE-SHA1-RC2-128 -keypbe PBE-SHA1-RC2-128' },
    sha512: { options: '-macalg sha512 -certpbe aes-128-cbc -keypbe aes-128-cbc' },
    'no-mac': { options: '-nomac' },
    'plain-certificates': { options: '-certpbe NONE' },
    'empty-password': { password: '' },
    'long-password': { password: 'long'.repeat(40), options: '-legacy' },
    'non-ascii-password': { password: 'hasło' },
  }
  for (const [name, protection] of Object.entries(protections))
    stores[`${name}-p12`] = pkcs12(name, 'p256', issuers, protection)
  const keyForms = {
    traditional: 'pkey -traditional',
    'traditional-aes': `pkey -traditional -aes256 -passout pass:${KEY_PASSWORD}`,
    pbes2: `pkcs8 -topk8 -passout pass:${KEY_PASSWORD}`,
    scrypt: `pkcs8 -topk8 -scrypt -passout pass:${KEY_PASSWORD}`,
    'triple-des': `pkcs8 -topk8 -v1 PBE-SHA1-3DES -passout pass:${KEY_PASSWORD}`,
    'md5-des': `pkcs8 -topk8 -v1 PBE-MD5-DES -provider legacy -provider default -passout pass:${KEY_PASSWORD}`,
  }
  for (const [name, command] of Object.entries(keyForms)) {
    openssl(`${command} -in p256.key -out ${name}.key`)
    const password = command.includes('passout') ? { 'ssl.key.password': KEY_PASSWORD } : {}
    stores[`${name}-pem`] = pem(name, [`${name}.key`, 'p256.crt', 'middle.crt'], password)
  }
  commands.push(['legacy'])
  stores['java-8-p12'] = convert('rsa', 'java-8.p12')
  return { stores, commands }
}

/**
 * Creates the client certificates to test. Returns an object that maps each client's name to its key, its certificate,
 * and the settings of a listener that trusts the client's CA.
 */
export function clientCertificates() {
  const client = (name, trusted, more = {}) => ({
    key: readFileSync(`${name}.key`),
    cert: readFileSync(`${name}.crt`),
    settings: {
      ...store('p256.p12'),
      'ssl.client.auth': 'required',
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.location': resolve(concatenate(`${name}.trust`, ...trusted.map((ca) => `${ca}.crt`))),
      ...more,
    },
  })
  const ofCa = (name, ca, leaf = {}) =>
    client(certify(name, { by: certify(`${name}-ca`, ca), ...leaf }), [`${name}-ca`])
  const twins = ['twin-1', 'twin-2'].map((name) => certify(name, { subject: 'twin', extensions: CA }))
  return {
    ordinary: ofCa('ordinary', { extensions: CA }),
    pinned: client(certify('pinned', { extensions: 'keyUsage=digitalSignature,keyCertSign' }), ['pinned']),
    'issuer-is-no-ca': client(certify('forged', { by: 'pinned' }), ['pinned']),
    'first-of-two-cas': client(certify('of-twin-1', { by: 'twin-1', extensions: '' }), twins),
    'second-of-two-cas': client(certify('of-twin-2', { by: 'twin-2', extensions: '' }), twins),
    'second-of-two-cas-with-key-id': client(certify('with-id', { by: 'twin-2' }), twins),
    'subject-of-its-ca': ofCa('same', { subject: 'same', extensions: CA }, { extensions: '' }),
    'expired-ca': ofCa('of-expired', { extensions: CA, days: -1 }),
    'expired-pinned': client(certify('expired', { days: -1 }), ['expired']),
    'ca-for-servers': ofCa('of-servers', { extensions: `${CA}\nextendedKeyUsage=serverAuth` }),
    'any-usage': ofCa('any', { extensions: CA }, { extensions: 'extendedKeyUsage=anyExtendedKeyUsage' }),
    sha1: client('sha1', ['rsa-ca']),
    'sha1-allowed': client('sha1', ['rsa-ca'], ALLOW_WEAK),
    'short-key': client('short', ['root']),
    'short-key-allowed': client('short', ['root'], ALLOW_WEAK),
  }
}
