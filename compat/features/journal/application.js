// The application that each library runs, and the programs that run its services.
//
// Each line of a program's input starts a service: `ID LIBRARY BOOTSTRAP GROUP CLIENT_ID FROM TO`, with `-` for the
// library's default client id and for no output. The service reads FROM in GROUP, and prints `ID read PARTITION OFFSET
// KEY`. If the value is longer than one character, it writes the rest to TO, and prints `ID wrote` likewise.
// With the variable SCRAM_USER, the services log in by SCRAM-SHA-256, with that word as name and password.
import { delimiter } from 'node:path'
import { fileURLToPath } from 'node:url'
import { SHORT_LIVED_JVM } from '../../../test/soak/apache-kafka.ts'

const path = (name) => fileURLToPath(new URL(name, import.meta.url))
const CLASSES = [path('../groups/target/streams-jars/*'), path('target/classes')].join(delimiter)
const NODE = [process.execPath, path('services.js')]
const PYTHON = [path('../../clients/python/target/bin/python'), path('services.py')]
const GO = [path('target/services')]

export const PROGRAMS = {
  kafkajs: NODE,
  platformatic: NODE,
  kcat: NODE,
  java: ['java', ...SHORT_LIVED_JVM, '-cp', CLASSES, 'Services'],
  confluent: PYTHON,
  aiokafka: PYTHON,
  'kafka-python': PYTHON,
  'franz-go': GO,
  sarama: GO,
  'kafka-go': GO,
}

/** Three groups read the orders. The last one starts late, so that it differs from the others in what it gets. */
const SERVICES = {
  shop: ['input', 'orders'],
  billing: ['orders', 'orders.retry'],
  audit: ['orders'],
  retries: ['orders.retry', 'orders.dlq'],
  late: ['orders'],
}
const PARTITIONS = { input: 1, orders: 2, 'orders.retry': 1, 'orders.dlq': 1 }

export class Application {
  name
  /** Each has `group`, `clientId`, `from`, `to`, and `said(event)`. */
  services = []
  #library
  #hasOwnIds

  constructor(library, hasOwnIds) {
    this.name = `${library}-${hasOwnIds ? 'named' : 'default'}`
    this.#library = library
    this.#hasOwnIds = hasOwnIds
  }

  get topics() {
    return Object.fromEntries(Object.entries(PARTITIONS).map(([topic, count]) => [this.named(topic), count]))
  }

  named(name) {
    return `${this.name}.${name}`
  }

  start(hostOf, bootstrap, names) {
    for (const name of names) {
      const [from, to] = SERVICES[name].map((topic) => this.named(topic))
      const [group, clientId] = [this.named(name), this.#hasOwnIds ? `${name}-app` : undefined]
      const { said } = hostOf(this.#library).start(
        this.#library,
        bootstrap,
        group,
        `${clientId ?? '-'} ${from} ${to ?? '-'}`,
      )
      this.services.push({ name, group, clientId, from, to, said })
    }
  }

  /** Returns the records that the services say they have read or written. */
  logged(event) {
    return this.services.flatMap((service) =>
      service.said(event).map((text) => {
        const [partition, offset, key] = text.split(' ')
        const topic = event === 'read' ? service.from : service.to
        return { service, topic, partition: Number(partition), offset: Number(offset), key }
      }),
    )
  }
}
