// `npm run docs` generates the reference pages in docs/ from the code. With --check it fails if one is out of date.
import { readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { API_TABLE } from '../dist/protocol/api/index.js'
import { Dispatcher } from '../dist/src/api/dispatcher.js'
import { topicConfig } from '../dist/src/log/topic-config.js'
import { acceptedKeys } from '../dist/src/node/config/accepted-keys.js'
import { brokerConfig } from '../dist/src/node/config/config.js'

const brokerKeys = { ...brokerConfig, ...acceptedKeys() }
const GENERATED = '<!-- Written by npm run docs. -->'

function table(header, rows) {
  const line = (cells) => `| ${cells.join(' | ')} |`
  return [line(header), line(header.map(() => '---')), ...rows.map(line)].join('\n')
}

const CHANGES = { 'read-only': 'no', 'per-broker': 'per broker', 'cluster-wide': 'yes' }

function keyTable(keys, isInert) {
  const rows = Object.entries(keys)
    .filter(([, { internal, inert }]) => !internal && inert === isInert)
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([name, key]) => {
      const text = key.default === undefined ? null : key.format(key.default)
      const standard = text === null ? 'unset' : text === '' ? 'empty' : `\`${text}\``
      const doc = key.doc.replace(/^Accepted without effect: (.)/, (_, first) => first.toUpperCase())
      const effect = doc.replace(/[|<*]/g, '\\$&')
      return [`\`${name}\``, key.type, standard, key.needsRestart ? 'no' : CHANGES[key.update], effect]
    })
  return table(['Key', 'Type', 'Default', 'Dynamic', isInert ? 'Meaning, or why it has no effect' : 'Effect'], rows)
}

const configurationReference = () => `# Configuration reference

${GENERATED}

Names, types and defaults are those of Apache Kafka; keys that begin with \`odradek.\` are Odradek's own.
[Configuration](configuration.md) explains where to set them.

- **Dynamic**: \`yes\` can be changed while brokers run, for one or for all of them; \`per broker\` for one at a time.
- Without \`log.dirs\` and \`log.dir\` data is kept in a temporary directory.
- Keys that Apache Kafka 4 removed, such as \`zookeeper.connect\`, are accepted without effect.

## Broker keys

${keyTable(brokerKeys, false)}

## Broker keys without effect

They are accepted and checked. Setting one to another value than its default is named in a warning at start.

${keyTable(brokerKeys, true)}

## Topic keys

${keyTable(topicConfig, false)}

## Topic keys without effect

${keyTable(topicConfig, true)}
`

function servedApis() {
  const served = ['broker', 'controller'].map(
    (kind) => new Map(new Dispatcher({}, kind).served.map((api) => [api.apiKey, api])),
  )
  const versions = ({ minVersion, maxVersion } = {}) =>
    minVersion === maxVersion ? (minVersion ?? '') : `${minVersion} to ${maxVersion}`
  const isServed = ({ key }) => served.some((apis) => apis.has(key))
  const rows = API_TABLE.filter(isServed).map(({ key, name }) => [
    name,
    key,
    ...served.map((apis) => versions(apis.get(key))),
  ])
  return `# Served APIs

${GENERATED}

Versions that clients find in the answer to ApiVersions, on the listeners of brokers and of controllers.

${table(['API', 'Key', 'Broker', 'Controller'], rows)}


## Not served

${API_TABLE.filter((api) => !isServed(api))
  .map(({ key, name }) => `${name} (${key})`)
  .join(', ')}.
`
}

const pages = { 'docs/configuration-reference.md': configurationReference(), 'docs/served-apis.md': servedApis() }
for (const [name, text] of Object.entries(pages)) {
  const path = fileURLToPath(new URL(`../${name}`, import.meta.url))
  if (!process.argv.includes('--check')) {
    writeFileSync(path, text)
  } else if (readFileSync(path, 'utf8') !== text) {
    process.stderr.write(`${name} is out of date: run npm run docs\n`)
    process.exitCode = 1
  }
}
