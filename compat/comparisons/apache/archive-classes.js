// Writes the archive of classes with which the JVMs of the suites start. A short run of Apache Kafka's storage tool,
// broker and clients lists the classes.
import { execFileSync } from 'node:child_process'
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { classArchiveOf } from '../../../test/soak/apache-kafka.ts'
import { SharedNode } from './node.js'

const target = (name) => fileURLToPath(new URL(`target/${name}`, import.meta.url))
const node = await SharedNode.create({ 'transaction.state.log.num.partitions': 1 })
const runs = { tool: () => node.format('apache'), broker: () => node.start('apache'), clients: () => node.fill('1') }
try {
  for (const [name, run] of Object.entries(runs)) {
    process.env.JDK_JAVA_OPTIONS = `"-XX:DumpLoadedClassList=${target(`${name}.list`)}"`
    await run()
  }
} finally {
  delete process.env.JDK_JAVA_OPTIONS
  await node.remove()
}

// An id holds only within its list. Only the classes of other class loaders, which have a source, refer to ids.
const lines = Object.keys(runs)
  .flatMap((name) => readFileSync(target(`${name}.list`), 'utf8').split('\n'))
  .filter((line) => line !== '' && !line.includes(' source: '))
  .map((line) => `${line.replace(/ id: \d+$/, '')}\n`)
const [list, partial, jars] = ['all.list', 'partial.jsa', 'jars'].map(target)
writeFileSync(list, [...new Set(lines)].join(''))
const files = [`-XX:SharedClassListFile=${list}`, `-XX:SharedArchiveFile=${partial}`]
execFileSync('java', ['-Xshare:dump', '-XX:+UseSerialGC', ...files, '-cp', join(jars, '*')], { encoding: 'utf8' })
renameSync(partial, classArchiveOf(jars))
