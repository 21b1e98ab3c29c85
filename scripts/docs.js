// `npm run docs` generates the reference pages from the code. With --check it fails if a page is out of date.
// `--sent FOLDER` also renews compat/sent-versions.md. The folder has one file for each suite, in which the suite's
// brokers have noted the API versions that they received (see ODRADEK_SENT_VERSIONS).
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { API_TABLE } from '../protocol/api/index.ts'
import { Dispatcher } from '../src/api/dispatch/dispatcher.ts'
import { NodeMemory } from '../src/base/budgets/node-memory.ts'
import { BUDGETS, budgetsOf, maxReplicasOf } from '../src/base/budgets/table.ts'
import { topicConfig } from '../src/log/topic-config.ts'
import { acceptedKeys } from '../src/node/config/accepted-keys.ts'
import { brokerConfig } from '../src/node/config/config.ts'
import { DEVELOPMENT_DEFAULTS } from '../src/node/config/profiles.ts'
import { flagSections } from './flags-page.js'
import { table } from './markdown.js'

const brokerKeys = { ...brokerConfig, ...acceptedKeys() }
const GENERATED = '<!-- Written by npm run docs. -->'
const SENT_VERSIONS = 'compat/sent-versions.md'
const { check, sent } = parseArgs({ options: { check: { type: 'boolean' }, sent: { type: 'string' } } }).values

const pathOf = (name) => fileURLToPath(new URL(`../${name}`, import.meta.url))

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

function developmentTable() {
  const cell = (row, textOf) =>
    Object.keys(row)
      .map((name) => `\`${textOf(name)}\``)
      .join('<br>')
  const rows = DEVELOPMENT_DEFAULTS.map((row) => [
    cell(row, (name) => name),
    cell(row, (name) => brokerConfig[name].format(row[name]) ?? 'unset'),
    cell(row, (name) => brokerConfig[name].format(brokerConfig[name].default) ?? 'unset'),
  ])
  return table(['Key', 'Development', 'Production'], rows)
}

const configurationReference = () => `# Configuration reference

${GENERATED}

Names and types are those of Apache Kafka, and keys that begin with \`odradek.\` are Odradek's own. The defaults are Apache
Kafka's too, except for the [deliberate differences](compatibility.md#deliberate-differences), and for \`listeners\`,
\`controller.listener.names\`, \`node.id\` and \`process.roles\`, whose defaults let a single node start without a file.
[Configuration](configuration.md) explains where to set them.

- The column **Dynamic** says whether a key can be changed while brokers run. \`yes\`: for one broker or for the whole
  cluster. \`per broker\`: only for one broker at a time.
- Without \`log.dirs\` and \`log.dir\` a production node refuses to start, and any other keeps its data in a temporary directory.
- Keys that Apache Kafka 4 removed, such as \`zookeeper.connect\`, are accepted without effect.

## Defaults in development

The [profile](configuration.md#profiles) \`development\` has these defaults. If one key of a row is set, the row does not apply.

${developmentTable()}

## Broker configs

${keyTable(brokerKeys, false)}

## Broker configs without effect

These keys are accepted, and their values are validated. A warning at the start names each that is not at its default.

${keyTable(brokerKeys, true)}

## Topic configs

${keyTable(topicConfig, false)}

## Topic configs without effect

${keyTable(topicConfig, true)}
`

const flags = async () => `# Flags

${GENERATED}

Each command of \`odradek\` with its arguments and flags, as \`odradek COMMAND --help\` lists them. [Command line](command-line.md)
explains the commands with examples. A subcommand also takes the flags of its parent. A flag without a value is a switch, which
\`--no-NAME\` turns off. [Apache Kafka's tools](command-line.md#apache-kafkas-tools) have the options of the originals, and are not listed.

${await flagSections()}
`

const MIB = 1024 * 1024
const PLACES = { outside: 'outside the heap', heap: 'heap', both: 'both', 'page cache': 'page cache' }

function memoryPage() {
  const sizes = [128, 256, 512, 1024, 2048, 4096]
  const homeOf = (mib, isTiered = false) => {
    const heapBytes = Math.max(256, mib / 2) * MIB
    const layout = { nodes: 1, brokers: 1, replicas: 0, isTiered, schemasBytes: () => 0 }
    return { ...layout, bytes: mib * MIB, v8Bytes: () => heapBytes, expectedV8Bytes: heapBytes }
  }
  const number = (value) => value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 1 : 0 })
  const rows = budgetsOf({ isTiered: true }).map((name) => {
    const { what, place, per, isTiered } = BUDGETS[name]
    const limits = sizes.map((mib) => {
      const memory = new NodeMemory(homeOf(mib, isTiered))
      return [...new Set([memory.shareOf(name), memory.limitOf(name)].map((bytes) => number(bytes / MIB)))].join('–')
    })
    return [`\`${name}\``, what, PLACES[place], per, ...limits]
  })
  const counts = sizes.map((mib) => number(maxReplicasOf(homeOf(mib))))
  return withParts('docs/memory.md', {
    replicas: table(['Memory in MiB', ...sizes.map(number)], [['Most replicas of a broker', ...counts]]),
    budgets: table(['Budget', 'Holds', 'Where', 'For each', ...sizes.map(number)], rows),
  })
}

/** Returns a page in which the text between the markers of each named part is replaced. */
function withParts(page, parts) {
  return Object.entries(parts).reduce(
    (text, [name, part]) => {
      const [start, end] = [`<!-- Written by npm run docs: ${name}. -->`, '<!-- End of the written part. -->']
      const from = text.indexOf(start)
      const to = text.indexOf(end, from)
      if (from < 0 || to < 0) throw new Error(`${page} lacks the lines ${start} and ${end}`)
      return `${text.slice(0, from)}${start}\n\n${part}\n\n${text.slice(to)}`
    },
    readFileSync(pathOf(page), 'utf8'),
  )
}

/** Returns `0-3, 7` for the versions 0, 1, 2, 3 and 7. */
function inRanges(versions) {
  const starts = versions.filter((version) => !versions.includes(version - 1))
  const ends = versions.filter((version) => !versions.includes(version + 1))
  return starts.map((start, index) => (start === ends[index] ? start : `${start}-${ends[index]}`)).join(', ')
}

/**
 * Returns a function that lists the suites that have sent each version of an API. It reads the folder of `--sent`, or
 * without that option the current page.
 */
function senders() {
  if (sent === undefined) {
    const rows = readFileSync(pathOf(SENT_VERSIONS), 'utf8').matchAll(/^\| \w+ \| (\d+) \| (.*) \|$/gm)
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

/** Returns each API that is served, with its versions on the listeners of brokers, of controllers, and of either. */
function servedVersions() {
  const served = ['broker', 'controller'].map(
    (kind) => new Map(new Dispatcher({}, kind).served.map((api) => [api.apiKey, api])),
  )
  const listOf = ({ minVersion = 0, maxVersion = -1 } = {}) =>
    Array.from({ length: maxVersion - minVersion + 1 }, (_, index) => minVersion + index)
  return API_TABLE.flatMap((api) => {
    const lists = served.map((apis) => listOf(apis.get(api.key)))
    const offered = [...new Set(lists.flat())].sort((one, other) => one - other)
    return offered.length === 0 ? [] : [{ api, lists, offered }]
  })
}

function servedApis() {
  const rows = servedVersions().map(({ api, lists }) => [api.name, api.key, ...lists.map(inRanges)])
  return `# Served APIs

${GENERATED}

These are the versions that ApiVersions advertises on the listeners of brokers and of controllers. An empty cell means
that this kind of listener does not serve the API. GetTelemetrySubscriptions and PushTelemetry are advertised only while a
[subscription](monitoring.md#metrics-of-clients) exists.

${table(['API', 'Key', 'Versions on a broker', 'Versions on a controller'], rows)}
`
}

function sentVersions() {
  const sendersOf = senders()
  const rows = servedVersions().map(({ api, offered }) => [api.name, api.key, sendersOf(api, offered)])
  return `# Which suite sends which version of an API

${GENERATED}

The table says which steps of \`.ci/run\` have sent which versions in one run: the tests, the simulator, the soak tests
and the [suites with real clients](README.md). Requests between the nodes of a suite count too. Among the tests,
\`test/api/offered.long.test.ts\` sends every version.

${table(['API', 'Key', 'Versions, and the steps that have sent them'], rows)}
`
}

function fail(message) {
  process.stderr.write(`${message}\n`)
  process.exitCode = 1
}

const pages = {
  'docs/configuration-reference.md': configurationReference(),
  'docs/flags.md': await flags(),
  'docs/memory.md': memoryPage(),
  'docs/served-apis.md': servedApis(),
  [SENT_VERSIONS]: sentVersions(),
}
for (const [name, text] of Object.entries(pages)) {
  if (!check) writeFileSync(pathOf(name), text)
  else if (readFileSync(pathOf(name), 'utf8') !== text) fail(`${name} is out of date: run npm run docs`)
}
