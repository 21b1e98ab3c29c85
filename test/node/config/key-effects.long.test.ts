import { readdirSync, readFileSync } from 'node:fs'
import t from 'tap'
import { type ConfigTable, synonymOf } from '../../../src/base/config.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { topicConfig } from '../../../src/log/topic-config.ts'
import { MetadataDelta } from '../../../src/metadata/delta.ts'
import { EMPTY_IMAGE, RESOURCE } from '../../../src/metadata/image.ts'
import { record } from '../../../src/metadata/record.ts'
import { acceptedKeys } from '../../../src/node/config/accepted-keys.ts'
import { brokerConfig, resolveConfig } from '../../../src/node/config/config.ts'
import { LiveConfig } from '../../../src/node/config/live-config.ts'

/**
 * Matches the source files that only validate config values. The search for uses of config keys skips these files,
 * because a key may be validated and still have no effect.
 */
const CHECKS = /(broker-values|group-config|key-rules|restrictions)\.ts$/
/**
 * Matches the source files of the command-line tools, which are Kafka clients. The search for uses of config keys skips
 * these files, because a client property may have the same name as a broker config key.
 */
const COMMANDS = /^entry[\\/]cli[\\/]kafka-tools/

/**
 * The source text in which to look for uses of each config key. Comments and the keys' own definitions are stripped,
 * since they are not uses.
 */
const code = readdirSync('src', { recursive: true, encoding: 'utf8' })
  .filter((file) => file.endsWith('.ts') && !CHECKS.test(file) && !COMMANDS.test(file))
  .map((file) => readFileSync(`src/${file}`, 'utf8'))
  .join('')
  .replace(/^ *(\/?\*|\/\/).*|^ *'[\w.]+': \w+\(.*|synonyms: \[[^\]]*\]/gm, '')

/** Keys whose names the code builds from parts, so that a text search cannot find them. */
const COMPOSED = /^group\.(consumer|share|streams)\.|quota\.window\.|\.allow\.unverified\.|^ssl\.\w+store\.password$/

const isRead = (name: string) => [`'${name}'`, `config.${name} `].some((text) => code.includes(text))

t.test('the config reference lists a key as having an effect if and only if the code reads the key', async (t) => {
  const topicKeys = Object.entries(topicConfig as ConfigTable)
  const ofTopics = topicKeys.flatMap(([, { inert, synonyms }]) =>
    inert ? [] : synonyms.map((one) => synonymOf(one).key),
  )
  const brokerKeys = Object.entries({ ...brokerConfig, ...acceptedKeys() } as ConfigTable)
  const wrong = [...topicKeys, ...brokerKeys].filter(
    ([name, { inert }]) => !COMPOSED.test(name) && inert === (isRead(name) || ofTopics.includes(name)),
  )
  t.strictSame(
    wrong.map(([name, { inert }]) => `${name} is ${inert ? '' : 'not '}read`),
    [],
  )
})

t.test('a topic config that the broker accepts but ignores is named in a single warning', async (t) => {
  const warnings: string[] = []
  const live = new LiveConfig(resolveConfig({}), { ...silentLogger, warn: (line) => warnings.push(line) })
  const delta = new MetadataDelta(EMPTY_IMAGE)
  const set = (resourceName: string, name: string, value: string) =>
    delta.replay(record('ConfigRecord', 0, { resourceType: RESOURCE.TOPIC, resourceName, name, value }))
  set('a', 'retention.ms', '5')
  set('a', 'compression.lz4.level', '9')
  for (const topic of ['b', 'c']) set(topic, 'compression.lz4.level', '5')
  live.apply(delta, delta.apply())
  t.strictSame(warnings, ['the setting compression.lz4.level of topic b has no effect here'])
})

t.test(
  'a config key that the broker ignores causes a warning even if the key has a listener or SASL mechanism prefix',
  async (t) => {
    for (const key of ['listener.name.a.ssl.provider', 'listener.name.a.gssapi.sasl.kerberos.service.name'])
      t.strictSame(resolveConfig({ file: { [key]: 'x' } }).warnings, [`these settings have no effect here: ${key}`])
  },
)
