// Three ways to write and to read. Each starts a process, and takes the same options.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Program } from '../../../test/node/broker-process.ts'
import { BINARY, JARS, MAIN_CLASSES } from '../tools/tools.js'

const dir = mkdtempSync(join(tmpdir(), 'odradek-commands-'))
process.once('exit', () => rmSync(dir, { recursive: true, force: true }))
let files = 0

function connection({ servers, properties = {} }) {
  const file = join(dir, `${++files}.properties`)
  writeFileSync(
    file,
    Object.entries(properties)
      .map((pair) => `${pair.join('=')}\n`)
      .join(''),
  )
  return ['--bootstrap-server', servers, '--command-config', file]
}

/** Returns the flags whose value is defined. The value true stands for a flag without a value. */
const flags = (values) =>
  Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : value === true ? `--${name}` : [`--${name}`, `${value}`],
  )

const consoleTools = (name, commandOf) => ({
  name,
  produce: ({ topic, keyed, acks, timeoutMs = 30_000, lingerMs, ...rest }) =>
    new Program({
      command: commandOf('kafka-console-producer'),
      args: [
        // Apache Kafka's tool gives up after three retries, unlike the client that it uses.
        ...connection({ ...rest, properties: { retries: 1000, ...rest.properties } }),
        ...flags({ topic, 'request-required-acks': acks, 'request-timeout-ms': timeoutMs, timeout: lingerMs }),
        ...(keyed ? ['--reader-property', 'parse.key=true'] : []),
      ],
    }),
  consume: ({ topic, group, fromBeginning, count, ...rest }) =>
    new Program({
      command: commandOf('kafka-console-consumer'),
      args: [...connection(rest), ...flags({ topic, group, 'from-beginning': fromBeginning, 'max-messages': count })],
    }),
})

const java = [
  'java',
  ...process.env.JVM_OPTIONS.split(' '),
  '-Dorg.slf4j.simpleLogger.defaultLogLevel=error',
  '-cp',
  JARS,
]
const odradek = [process.execPath, BINARY]

export const DRIVERS = [
  consoleTools('apache', (tool) => [...java, MAIN_CLASSES[tool]]),
  consoleTools('console', (tool) => [...odradek, tool]),
  {
    name: 'commands',
    produce: ({ topic, keyed, acks, timeoutMs: timeout, ...rest }) =>
      new Program({
        command: [...odradek, 'produce', topic],
        args: [...connection(rest), ...flags({ acks, timeout, 'key-separator': keyed && '\t' })],
      }),
    consume: ({ topic, group, fromBeginning, count, timeoutMs: timeout, ...rest }) =>
      new Program({
        command: [...odradek, 'consume', topic],
        args: [...connection(rest), ...flags({ group, 'from-beginning': fromBeginning, count, timeout })],
      }),
  },
]
