// Writes test/fixtures/kafka from the jars of a release of Apache Kafka: `npm run kafka-facts -- 4.4.0`.
// Needs a JDK of 17 or newer and Maven.
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { filesIn } from '../freshness.js'

const FOLDER = 'test/fixtures/kafka'
const MESSAGE_ATTRIBUTES = ['apiKey', 'validVersions', 'flexibleVersions', 'latestVersionUnstable']
const FIELD_ATTRIBUTES = [
  'versions',
  'nullableVersions',
  'taggedVersions',
  'tag',
  'flexibleVersions',
  'default',
  'ignorable',
]

const version = process.argv[2] ?? ''
const release = /^(\d+\.\d+)\.\d+$/.exec(version)?.[1]
if (release === undefined) {
  process.stderr.write('Name a version of Apache Kafka: npm run kafka-facts -- 4.4.0\n')
  process.exit(2)
}

const { tables, messages } = readJars()
for (const [name, rows] of Object.entries(tables)) writeTable(name, rows.map(withBounds))
writeTable('api-versions', apiVersions())
writeFileSync(`${FOLDER}/messages-${release}.txt`, changedMessages().join(''))

function readJars() {
  const jars = `target/jars-${version}`
  const download = ['-ec', 'source ../lib/jars.sh; download_jars "$@" >&2', '-', jars, `-Dkafka.version=${version}`]
  execFileSync('bash', download, { cwd: 'compat/comparisons/apache', stdio: 'inherit' })
  const java = ['-cp', `compat/comparisons/apache/${jars}/*`, 'scripts/kafka-facts/Facts.java']
  return JSON.parse(execFileSync('java', java, { maxBuffer: 2 ** 26, stdio: ['ignore', 'pipe', 'inherit'] }))
}

function writeTable(name, rows) {
  writeFileSync(`${FOLDER}/${name}.jsonl`, rows.map((row) => `${JSON.stringify(row)}\n`).join(''))
}

/** Replaces the description of a config's validator, such as `[1,...,9]` or `[compact, delete]`, by its values. */
function withBounds({ validator = '', ...row }) {
  const [, min, max] = /^\[([-\d.]+),\.\.\.(?:,([-\d.]+))?\]/.exec(validator) ?? []
  const values = /\[(\w+(?:, \w+)+)\]$/.exec(validator)?.[1].split(', ')
  return { ...row, ...(min && { min: Number(min) }), ...(max && { max: Number(max) }), values: values?.sort() }
}

/** Returns the table of versions with the column of this release; the columns of other releases stay. */
function apiVersions() {
  const lines = readFileSync(`${FOLDER}/api-versions.jsonl`, 'utf8').trimEnd().split('\n')
  const rows = new Map(lines.map((line) => JSON.parse(line)).map((row) => [row.key, row]))
  for (const request of messages.filter(({ type }) => type === 'request')) {
    const { apiKey: key, name, listeners, validVersions, flexibleVersions, latestVersionUnstable } = request
    const [min, max = min] = validVersions.split('-').map(Number)
    const flexibleFrom = /^\d+/.exec(flexibleVersions)?.[0]
    rows.set(key, {
      ...rows.get(key),
      key,
      message: name.replace(/Request$/, ''),
      listeners,
      flexibleFrom: flexibleFrom && Number(flexibleFrom),
      [release]: validVersions === 'none' ? null : { min, max, ...(latestVersionUnstable && { unstable: max }) },
    })
  }
  return [...rows.values()].sort((a, b) => a.key - b.key)
}

/** Returns the texts of the messages that differ from their last definition in the files of earlier releases. */
function changedMessages() {
  const inOrder = new Intl.Collator('en', { numeric: true }).compare
  const earlier = filesIn(FOLDER)
    .filter((file) => file.includes('/messages-') && inOrder(file, `${FOLDER}/messages-${release}.txt`) < 0)
    .sort(inOrder)
    .flatMap((file) => readFileSync(file, 'utf8').split(/^(?=\S)/m))
  const last = new Map(earlier.map((text) => [text.split(' ')[0], text]))
  return messages
    .filter((message) => message.validVersions !== 'none' && textOf(message) !== last.get(message.name))
    .map(textOf)
    .sort()
}

function textOf(message) {
  const fieldsOf = (fields, indent) =>
    fields
      .map((field) => {
        const [, array = '', element] = /^(\[\])?(.*)/.exec(field.type)
        const inner = field.fields ?? message.commonStructs?.find(({ name }) => name === element)?.fields
        const line = lineOf({ ...field, type: inner ? `${array}struct` : field.type }, FIELD_ATTRIBUTES)
        return `${indent}${line}${fieldsOf(inner ?? [], `${indent}  `)}`
      })
      .join('')
  return lineOf(message, MESSAGE_ATTRIBUTES) + fieldsOf(message.fields, '  ')
}

/** A range of versions is written as it is, and any other value as JSON. */
function lineOf(entry, attributes) {
  const texts = attributes
    .filter((name) => name in entry)
    .map((name) => `${name}=${/versions$/i.test(name) ? entry[name] : JSON.stringify(entry[name])}`)
  return `${[entry.name, entry.type, ...texts].join(' ')}\n`
}
