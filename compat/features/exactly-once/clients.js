// Runs the test program of each client library. Each program has two commands, which both take the list of brokers.
// - The command `transform` copies the topic `input` to the topic `output` in upper case. Each transaction also commits
//   the offsets of the consumer group. The program prints a line for each committed transaction, and is restarted if it
//   exits.
// - The command `read` prints a line for each committed record of `output`. The line has three tab-separated fields:
//   the partition, the offset of the original record in `input`, and the value.
import { appendFileSync } from 'node:fs'
import { delimiter } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Program } from '../../../test/node/broker-process.ts'
import { SHORT_LIVED_JVM } from '../../../test/soak/apache-kafka.ts'
import { eventually } from '../../lib/runner.js'

const path = (name) => fileURLToPath(new URL(name, import.meta.url))
const CLASSES = [path('../retention/target/jars/*'), path('target/classes')].join(delimiter)
const JAVA_OPTIONS = [...SHORT_LIVED_JVM, '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn']
const COMMANDS = {
  java: ['java', ...JAVA_OPTIONS, '-cp', CLASSES, 'Transformer'],
  kafkajs: [process.execPath, path('transformer.js')],
  'franz-go': [path('target/transformer')],
}
export const CLIENTS = Object.keys(COMMANDS)

const LINES = /\n/g

export class Transformer {
  #options
  #logFile
  #program
  #committedBefore = 0
  /** The number of times that the client has exited by itself. */
  exits = 0

  /**
   * Sets up a client process that copies the topic `input` to `output` in transactions.
   * @param client the name of the client library
   * @param logFile collects the process's stderr after each exit
   */
  constructor(client, bootstrap, logFile) {
    this.#logFile = logFile
    this.#options = { command: COMMANDS[client], args: ['transform', bootstrap.join()] }
  }

  /** The number of transactions that the client has reported as committed. */
  get committed() {
    return this.#committedBefore + (this.#program?.stdout.match(LINES)?.length ?? 0)
  }

  start() {
    const program = new Program(this.#options)
    this.#program = program
    program.exited.then(() => {
      if (this.#program !== program) return
      this.exits++
      this.#forget()
      this.start()
    })
  }

  async kill() {
    const program = this.#program
    this.#forget()
    await program?.kill()
  }

  /** Resolves when the next transaction is committed. */
  async progress() {
    const before = this.committed
    const what = () => `no transaction was committed; the client says:\n${this.#program.stderr.slice(-2000)}`
    await eventually(what, () => this.committed > before, 60_000)
  }

  #forget() {
    this.#committedBefore = this.committed
    if (this.#program)
      appendFileSync(this.#logFile, `${this.#program.stderr}--- ended at ${new Date().toISOString()}\n`)
    this.#program = undefined
  }
}

/**
 * Reads the committed records of the output topic, and returns them by partition. Reading stops when each partition has
 * delivered its end marker, a record with the value `end`.
 */
export async function readOutput(client, bootstrap, partitions) {
  const reader = new Program({ command: COMMANDS[client], args: ['read', bootstrap.join()] })
  const isComplete = ({ stdout }) => stdout.match(/\tend\n/g)?.length === partitions
  try {
    await eventually(
      () => `the output was not read to its end:\n${reader.stderr.slice(-2000)}`,
      () => isComplete(reader),
      60_000,
    )
  } finally {
    await reader.kill()
  }
  const records = Array.from({ length: partitions }, () => [])
  for (const line of reader.stdout.trimEnd().split('\n')) {
    const [partition, offset, value] = line.split('\t')
    if (value !== 'end') records[partition].push({ offset: Number(offset), value })
  }
  return records
}
