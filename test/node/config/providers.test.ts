import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { type Logger, silentLogger } from '../../../src/base/logger.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { Connector } from '../../../src/net/connector.ts'
import { resolveConfig } from '../../../src/node/config/config.ts'
import { setUp } from '../../../src/node/config/options.ts'
import { clientSecurity } from '../../../src/node/connectors.ts'
import { Node } from '../../../src/node/node.ts'
import { withoutJunctions } from '../../platform.ts'
import { temporaryDir } from '../../temporary-dir.ts'

type Texts = Record<string, string>

const PACKAGE = 'org.apache.kafka.common.config.provider'
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const PROVIDERS = {
  'config.providers': 'file, dir,env',
  'config.providers.file.class': `${PACKAGE}.FileConfigProvider`,
  'config.providers.dir.class': `${PACKAGE}.DirectoryConfigProvider`,
  'config.providers.env.class': `${PACKAGE}.EnvVarConfigProvider`,
}
const environment = { SECRET: 'hush', PARTITIONS: '3' }
const reference = (...parts: string[]) => `\${${parts.join(':')}}`

const dir = temporaryDir({
  'allowed/plain': `store=hush\nnested=${reference('env', 'SECRET')}\n`,
  'allowed/marked': '\uFEFFstore=hush\r\n',
  'allowed/utf16': Buffer.from('\uFEFFstore=hush\r\n', 'utf16le'),
  'allowed/unmarked': Buffer.from('store=hush', 'utf16le'),
  'allowed/password': '\uFEFFhush\r\n',
  'allowed-not/password': 'hush',
})
const [allowed, outside] = [join(dir, 'allowed'), join(dir, 'allowed-not')]
const resolved = (file: Texts) => resolveConfig({ file: { ...PROVIDERS, ...file }, environment })
const passwordOf = (text: string, more: Texts = {}) =>
  resolved({ 'ssl.key.password': text, ...more }).values['ssl.key.password']

t.test(
  'config providers read values from a properties file, a directory or an environment variable, whatever text encoding a file has',
  async (t) => {
    for (const name of ['plain', 'marked', 'utf16'])
      t.equal(passwordOf(reference('file', join(allowed, name), 'store')), 'hush')
    t.equal(passwordOf(reference('dir', allowed, 'password')), 'hush')
    t.equal(passwordOf(`${reference('env', 'SECRET')}-${reference('env', 'PARTITIONS')}-$&`), 'hush-3-$&')
    t.equal(
      passwordOf(reference('vault', 'a', 'b')),
      reference('vault', 'a', 'b'),
      'a name that is no provider is text',
    )
    t.equal(
      passwordOf(reference('file', join(allowed, 'plain'), 'nested')),
      reference('env', 'SECRET'),
      'no second pass',
    )
    const key = 'listener.name.a.ssl.key.password'
    const { values, ofListeners, warnings } = resolved({
      'num.partitions': reference('env', 'PARTITIONS'),
      [key]: reference('env', 'SECRET'),
    })
    t.strictSame([values['num.partitions'], ofListeners.get(key), warnings], [3, 'hush', []])
  },
)

t.test('a link does not lead a config provider out of its allowed.paths', { skip: withoutJunctions }, async (t) => {
  symlinkSync(outside, join(allowed, 'link'), 'junction')
  const limits = { 'config.providers.dir.param.allowed.paths': allowed }
  t.throws(() => passwordOf(reference('dir', join(allowed, 'link'), 'password'), limits), {
    message: /^(?!.*hush)ssl.key.password: .*outside the provider's allowed.paths/,
  })
})

t.test(
  'a config provider reference that cannot be resolved makes startup fail, and the error gives the key and the reason but no secret',
  async (t) => {
    const limits = {
      'config.providers.dir.param.allowed.paths': `${join(dir, 'missing')}, ${allowed}`,
      'config.providers.env.param.allowlist.pattern': 'PART.*|MISSING',
    }
    const refused: [string, RegExp][] = [
      [reference('file', join(dir, 'missing'), 'store'), /missing cannot be read: there is no such file/],
      [reference('file', allowed, 'store'), /allowed cannot be read: it is a directory/],
      [reference('file', join(allowed, 'plain'), 'other'), /plain has no key other/],
      [reference('file', join(allowed, 'unmarked'), 'store'), /unmarked cannot be read: .* not text in UTF-8/],
      [reference('file', 'store'), /needs the path of a properties file/],
      [reference('dir', allowed, '../allowed-not/password'), /the name of a file in that directory/],
      [reference('dir', outside, 'password'), /outside the provider's allowed.paths/],
      [reference('env', 'MISSING'), /the variable MISSING is not set/],
      [reference('env', 'SECRET'), /does not match the provider's allowlist.pattern/],
    ]
    for (const [text, reason] of refused)
      t.throws(() => passwordOf(text, limits), {
        message: new RegExp(`^(?!.*hush)ssl.key.password: .*${reason.source}`),
      })
    t.equal(passwordOf(reference('dir', allowed, 'password'), limits), 'hush')
    t.throws(
      () => passwordOf(reference('env', 'SECRET'), { 'config.providers.env.class': 'Vault' }),
      /class must be one of/,
    )
    for (const key of ['num.partitions', 'super.users', 'listener.name.a.ssl.client.auth', 'num.io.threads'])
      t.throws(() => resolved({ [key]: reference('env', 'SECRET') }), {
        message: `${key}: the value that the config provider gives is not valid for this key.`,
      })
  },
)

t.test(
  'a client cannot see the secrets that config providers supply, and cannot use a dynamic config to read a file or an environment variable of the broker',
  async (t) => {
    const system = createSystem()
    const lines: string[] = []
    const log = (...line: unknown[]) => lines.push(JSON.stringify(line))
    const logger: Logger = { ...silentLogger, debug: log, info: log, warn: log, child: () => logger }
    const secret = reference('dir', allowed, 'password')
    const flags = {
      ...PROVIDERS,
      listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config': `${PLAIN} user_alice="${reference('env', 'SECRET')}";`,
      'sasl.oauthbearer.client.credentials.client.id': secret,
      'ssl.provider': secret,
      'num.partitions': reference('env', 'PARTITIONS'),
    }
    const node = new Node(system, setUp({ flags, environment, dataDir: t.testdir() }), logger, (error) =>
      t.error(error),
    )
    await node.start()
    const security = await clientSecurity(system, {
      ...PROVIDERS,
      'security.protocol': 'SASL_PLAINTEXT',
      'sasl.mechanism': 'PLAIN',
      'sasl.jaas.config': `${PLAIN} username="alice" password="${reference('file', join(allowed, 'plain'), 'store')}";`,
    })
    const peer = await new Connector(system, security).connect(node.listeners[0]!.advertised, { clientId: 'test' })
    const alter = async (name: string, value: string) => {
      const resources = [{ resourceType: 4, resourceName: '1', configs: [{ name, value, configOperation: 0 }] }]
      return (await peer.send(API_KEY.INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly: false })).responses[0]!
    }
    const answers = [
      await alter('config.providers', 'file'),
      await alter('log.retention.ms', secret),
      await alter('ssl.keymanager.algorithm', secret),
    ]
    t.strictSame(
      answers.map(({ errorCode }) => errorCode),
      [ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_REQUEST, ErrorCode.NONE],
    )
    const resources = [{ resourceType: 4, resourceName: '1', configurationKeys: null }]
    const described = async () =>
      (await peer.send(API_KEY.DESCRIBE_CONFIGS, { resources, includeSynonyms: true })).results[0]!.configs
    let configs = await described()
    const entry = (key: string) => configs.find(({ name }) => name === key)!
    while (entry('ssl.keymanager.algorithm').value === 'SunX509') configs = await described()
    peer.close()
    await node.stop()
    t.equal(entry('ssl.keymanager.algorithm').value, secret)
    t.match(entry('sasl.oauthbearer.client.credentials.client.id'), { value: null, isSensitive: true })
    t.equal(entry('num.partitions').value, '3')
    t.notMatch(JSON.stringify([answers, configs, lines]), /hush/)
    t.match(lines.join(), /ssl.keymanager.algorithm is taken literally/)
  },
)
