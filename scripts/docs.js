// `npm run docs` generates the reference pages in docs/ from the code. With --check it fails if one is out of date.
// `--sent FOLDER` renews which suite has sent which version: the folder has a file for each suite, to which its brokers
// have written because the variable ODRADEK_SENT_VERSIONS named it.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { API_TABLE } from '../dist/protocol/api/index.js'
import { Dispatcher } from '../dist/src/api/dispatcher.js'
import { topicConfig } from '../dist/src/log/topic-config.js'
import { acceptedKeys } from '../dist/src/node/config/accepted-keys.js'
import { brokerConfig } from '../dist/src/node/config/config.js'

const brokerKeys = { ...brokerConfig, ...acceptedKeys() }
const GENERATED = '<!-- Written by npm run docs. -->'
const SERVED_APIS = 'docs/served-apis.md'
const { check, sent } = parseArgs({ options: { check: { type: 'boolean' }, sent: { type: 'string' } } }).values

const pathOf = (name) => fileURLToPath(new URL(`../${name}`, import.meta.url))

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

/** Returns `0-3, 7` for the versions 0, 1, 2, 3 and 7. */
function inRanges(versions) {
  const starts = versions.filter((version) => !versions.includes(version - 1))
  const ends = versions.filter((version) => !versions.includes(version + 1))
  return starts.map((start, index) => (start === ends[index] ? start : `${start}-${ends[index]}`)).join(', ')
}

/** Returns a function that says which suites have sent which versions of an API: by `--sent`, or as the page has it. */
function senders() {
  if (sent === undefined) {
    const rows = readFileSync(pathOf(SERVED_APIS), 'utf8').matchAll(/^\| \w+ \| (\d+) \|[^|]*\|[^|]*\| (.*) \|$/gm)
    const cells = new Map([...rows].map(([, key, cell]) => [Number(key), cell]))
    return ({ key }) => cells.get(key) ?? ''
  }
  const suites = readdirSync(sent)
    .sort()
    .map((file) => [file.replace(/^compat-/, ''), new Set(readFileSync(join(sent, file), 'utf8').split('\n'))])
  return ({ key, name }, offered) => {
    const unsent = offered.filter((version) => !suites.some(([, lines]) => lines.has(`${key} ${version}`)))
    if (unsent.length > 0) fail(`no suite has sent ${name} in version ${inRanges(unsent)}`)
    const byVersions = new Map()
    for (const [suite, lines] of suites) {
      const versions = inRanges(offered.filter((version) => lines.has(`${key} ${version}`)))
      if (versions !== '') byVersions.set(versions, [...(byVersions.get(versions) ?? []), suite])
    }
    return [...byVersions].map(([versions, names]) => `**${versions}** ${names.join(', ')}`).join('<br>')
  }
}

function servedApis() {
  const served = ['broker', 'controller'].map(
    (kind) => new Map(new Dispatcher({}, kind).served.map((api) => [api.apiKey, api])),
  )
  const listOf = ({ minVersion = 0, maxVersion = -1 } = {}) =>
    Array.from({ length: maxVersion - minVersion + 1 }, (_, index) => minVersion + index)
  const sendersOf = senders()
  const rows = API_TABLE.flatMap((api) => {
    const lists = served.map((apis) => listOf(apis.get(api.key)))
    const offered = [...new Set(lists.flat())].sort((one, other) => one - other)
    return offered.length === 0 ? [] : [[api.name, api.key, ...lists.map(inRanges), sendersOf(api, offered)]]
  })
  return `# Served APIs

${GENERATED}

Versions that clients find in the answer to ApiVersions, on the listeners of brokers and of controllers. The two APIs of
telemetry are listed only while a [subscription](metrics.md#metrics-of-clients) exists.

The last column says which steps of \`.ci/run\` have sent which versions in one run: the tests, the simulator, the soak
tests and the [suites with real clients](../compat/README.md). Requests between the nodes of a suite count too. Among the
tests, \`test/api/offered.test.ts\` sends every version.

${table(['API', 'Key', 'Broker', 'Controller', 'Versions, and who has sent them'], rows)}
`
}

function fail(message) {
  process.stderr.write(`${message}\n`)
  process.exitCode = 1
}

const pages = { 'docs/configuration-reference.md': configurationReference(), [SERVED_APIS]: servedApis() }
for (const [name, text] of Object.entries(pages)) {
  if (!check) writeFileSync(pathOf(name), text)
  else if (readFileSync(pathOf(name), 'utf8') !== text) fail(`${name} is out of date: run npm run docs`)
}
