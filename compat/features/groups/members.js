// Runs members of the group `readers`, which read the topic `events` until their standard input ends.
// - A member prints `got PARTITION MS` when it is assigned a partition. MS is the wall-clock time in milliseconds.
// - A member prints `gave PARTITION MS` when it gives up a partition.
// - A member prints `read VALUE` for each record that it reads.
import assert from 'node:assert/strict'
import { delimiter } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Program } from '../../../test/node/broker-process.ts'
import { apacheKafkaJars, shortLivedJvmOf } from '../../../test/soak/apache-kafka.ts'

const path = (name) => fileURLToPath(new URL(name, import.meta.url))
const JARS = apacheKafkaJars()
const CLASSES = [`${JARS}/*`, path('target/classes')].join(delimiter)
const JAVA_OPTIONS = [...shortLivedJvmOf(JARS), '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn']
export const JAVA = ['java', ...JAVA_OPTIONS, '-cp', CLASSES]
const java = (protocol) => (servers) => [...JAVA, 'Member', servers, protocol]
const COMMANDS = {
  'classic java': java('classic'),
  java: java('consumer'),
  librdkafka: (servers) => [path('../../clients/python/target/bin/python'), path('member.py'), servers],
  'franz-go': (servers) => [path('target/member'), servers],
  platformatic: (servers) => [process.execPath, path('../../clients/platformatic/group-member.js'), servers],
}

export class Members {
  #servers
  #all = []
  #isKilled = false

  constructor(bootstrap) {
    this.#servers = bootstrap.join()
  }

  /** Starts a member, and returns a function that makes it leave. */
  start(client) {
    const program = new Program({ command: COMMANDS[client](this.#servers) })
    this.#all.push({ client, program })
    return () => {
      program.child.stdin.end()
      return program.exited
    }
  }

  /** Restarts a member whenever it exits, as a process supervisor would. */
  async keepRunning(client) {
    while (!this.#isKilled) {
      this.start(client)
      await this.#all.at(-1).program.exited
    }
  }

  /** Returns the set of record values that at least one member has read. */
  values() {
    return new Set(this.#lines('read').map(({ words }) => words[1]))
  }

  /** Returns the name of the client library of each member that has read at least one record. */
  readers() {
    return new Set(this.#lines('read').map(({ member }) => member.client))
  }

  /** Asserts that no partition ever had two owners at once. Returns the total number of partition assignments. */
  checkOwners() {
    const byTime = (one, other) => one.words[2] - other.words[2]
    const owners = new Map()
    // A partition can change owners within one millisecond. The old owner's 'gave' event must still sort before the new
    // owner's 'got' event, so put the 'gave' events first.
    const events = [...this.#lines('gave'), ...this.#lines('got')].sort(byTime)
    for (const { member, words } of events) {
      const [event, partition] = words
      const owner = owners.get(partition) ?? member
      if (event === 'got') {
        assert(owner === member, `${member.client} got partition ${partition} while ${owner.client} had it`)
        owners.set(partition, member)
      } else if (owner === member) owners.delete(partition)
    }
    return this.#lines('got').length
  }

  describe() {
    return this.#all.map(({ client, program }) => `${client}: ${program.stderr.slice(-1000)}`).join('\n')
  }

  async kill() {
    this.#isKilled = true
    await Promise.all(this.#all.map(({ program }) => program.kill()))
  }

  #lines(event) {
    return this.#all.flatMap((member) =>
      member.program.stdout
        .split('\n')
        .slice(0, -1)
        .flatMap((line) => (line.startsWith(`${event} `) ? { member, words: line.split(' ') } : [])),
    )
  }
}
