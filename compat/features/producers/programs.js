// Each program reads lines `PRODUCER TOPIC VALUE...`, and opens a producer at its first line, with transactions if the name
// says so. It sends the values to partition 0 without waiting for the answers, each in a batch of its own where the library
// allows that. Then it prints `VALUE acknowledged` or `VALUE failed: REASON` for each.
// In place of a value, `then` makes the program wait for another line. In Java and Python, `large` has 200,000 bytes.
import { delimiter } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Program } from '../../../test/node/broker-process.ts'

export const path = (name) => fileURLToPath(new URL(name, import.meta.url))
const CLASSES = [path('../retention/target/jars/*'), path('target/classes')].join(delimiter)
const JAVA = ['java', '-XX:TieredStopAtLevel=1', '-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-cp', CLASSES]
const PYTHON = [path('../../clients/python/target/bin/python'), path('producers.py')]
const NODE = [process.execPath, path('producers.js')]

/** kafka-go has no idempotent producer. */
export const COMMANDS = {
  java: [...JAVA, 'Producers'],
  librdkafka: [...PYTHON, 'librdkafka'],
  'kafka-python': [...PYTHON, 'kafka-python'],
  aiokafka: [...PYTHON, 'aiokafka'],
  kafkajs: [...NODE, 'kafkajs'],
  platformatic: [...NODE, 'platformatic'],
  'franz-go': [path('target/producers'), 'franz-go'],
  sarama: [path('target/producers'), 'sarama'],
}

/** See full-restarts.js. */
export const STEADY_COMMANDS = {
  java: [...JAVA, 'Steady'],
  'franz-go': [path('target/steady')],
  librdkafka: [PYTHON[0], path('steady.py')],
}

export class Producers {
  #program

  constructor(library, { bootstrapServers }, env) {
    this.#program = new Program({ command: COMMANDS[library], args: [bootstrapServers], env })
  }

  /** Resolves with the outcome of each value. */
  async send(producer, topic, values) {
    const from = this.#program.stdout.length
    this.#program.child.stdin.write(`${producer} ${topic} ${values.join(' ')}\n`)
    const outcomes = []
    for (const value of values.filter((one) => one !== 'then')) {
      const answer = new RegExp(`^${value} (.*)\n`, 'm')
      const found = await this.#program.waitFor(`the answer to ${value}`, ({ stdout }) =>
        answer.exec(stdout.slice(from)),
      )
      outcomes.push({ value, outcome: found[1] })
    }
    return outcomes
  }

  goOn() {
    this.#program.child.stdin.write('\n')
  }

  kill() {
    return this.#program.kill()
  }
}
