import { once } from 'node:events'
import net from 'node:net'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { setTimeout as pass } from 'node:timers/promises'
import { Kafka, logLevel } from 'kafkajs'
import { Program } from '../../../test/node/broker-process.ts'
import { eventually } from '../../lib/runner.js'
import { PASSWORD } from './cluster.js'

/** A topic that broker 1 leads. */
export const ON_FIRST = 'on-first'
/** A topic of which each broker leads one partition. */
export const ON_EACH = 'on-each'
const USER = 'shop'
const WITHIN_MS = 60_000
const IDEMPOTENT = { 'enable.idempotence': true, 'message.timeout.ms': WITHIN_MS, debug: 'eos' }
/** kcat reads its input in blocks of 1 KiB, so a smaller record would wait for the next. */
const STEADY_BYTES = 1024
const STEADY_MS = 10
const DEBUG_LINE = '%7|'
/** A crowded machine needs longer for hundreds of topics than one request may take. */
const TOPICS_AT_ONCE = 50
/** kafkajs gives up sooner by default than an event lasts, or than a crowded machine needs for a handshake. */
const PATIENCE = { connectionTimeout: 10_000, retry: { retries: 12, maxRetryTime: 3000 } }

async function textAt(url, init) {
  const response = await fetch(url, init)
  const text = await response.text()
  if (!response.ok) throw new Error(text)
  return text
}

/** The clients of one case on one build, and the harm that they have met. */
export class Application {
  harms = { errors: [], 'lost records': [], 'surplus records': [], 'strangers let in': [] }
  outageMs = 0
  /** librdkafka's lines about batches that it has reported as delivered only because a later one was. */
  implicitAcks = []
  /** The groups with an acknowledged commit. */
  groups = []
  /** For each topic, how often each "KEY BYTES" must be read. Others may be there once. */
  #expected = new Map()
  #keys = 0
  #ends = []

  constructor(cluster, size) {
    this.size = size
    this.cluster = cluster
  }

  /** Waits for a port as `nc -z` does, and then starts clients with their default patience. */
  async startBehindCheck(address) {
    const [host, port] = address.split(':')
    const isOpen = () => {
      const socket = net.connect(port, host)
      return once(socket, 'connect').then(
        () => socket.destroy(),
        () => false,
      )
    }
    await eventually('the port opens', isOpen, WITHIN_MS)
    const admin = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING }).admin()
    await Promise.all([
      this.attempt('kcat at the start', () => this.#run(['kcat', '-L', '-b', address])),
      this.attempt('a command at the start', () =>
        this.#run([...this.cluster.command, 'topics', 'list', '-b', address]),
      ),
      this.attempt('kafkajs at the start', () => admin.connect().finally(() => admin.disconnect())),
    ])
  }

  /** Opens the console's pages that read all groups. */
  async openPages() {
    for (const page of ['groups', 'flow', 'findings', 'groups'])
      await this.attempt('the console', () => textAt(`${this.cluster.console}/api/${page}`))
  }

  scrape = () => textAt(`${this.cluster.metrics}/metrics`)

  async control(path, body) {
    const headers = { authorization: `Bearer ${PASSWORD}`, ...(body && { 'content-type': 'application/json' }) }
    const init = { headers, ...(body && { method: 'POST', body: JSON.stringify(body) }) }
    return JSON.parse((await textAt(`${this.cluster.controls}/${path}`, init)) || 'null')
  }

  async prepare({ topics: partitionsByTopic = {}, topicConfig = {} }) {
    const { brokers, hasLogins } = this.cluster
    if (hasLogins) await this.addUser(USER)
    // Each build gets the same leaders.
    const replicasOf = (partition) => Array.from({ length: brokers }, (_, at) => ((partition + at) % brokers) + 1)
    const topics = Object.entries({ [ON_FIRST]: 1, [ON_EACH]: brokers, ...partitionsByTopic }).map(
      ([topic, length]) => ({
        topic,
        configEntries: Object.entries(topic in partitionsByTopic ? topicConfig : {}).map(([name, value]) => ({
          name,
          value: `${value}`,
        })),
        replicaAssignment: Array.from({ length }, (_, partition) => ({ partition, replicas: replicasOf(partition) })),
      }),
    )
    const admin = await this.connect((kafka) => kafka.admin(), { requestTimeout: 2 * WITHIN_MS })
    while (topics.length > 0)
      await admin.createTopics({ topics: topics.splice(0, TOPICS_AT_ONCE), waitForLeaders: false, timeout: WITHIN_MS })
    await admin.disconnect()
  }

  /** Notes an error, and goes on. */
  async attempt(what, task) {
    try {
      await task()
    } catch (error) {
      this.harms.errors.push(`${what}: ${error.errors?.[0]?.message ?? error.message}`)
    }
  }

  async #run(command, input = []) {
    const program = new Program({ command })
    this.#ends.push(() => program.kill())
    // The exit code tells why a program has stopped reading.
    Readable.from(input).pipe(program.child.stdin.on('error', () => {}))
    const { code, signal } = await program.exited
    const lines = program.stderr.trim().split('\n')
    this.implicitAcks.push(...lines.filter((line) => line.includes('|IMPLICITACK|')))
    if (code === 0) return program.stdout
    const message = lines.findLast((line) => !line.startsWith(DEBUG_LINE)) || `ended with ${code ?? signal}`
    throw Object.assign(new Error(message), { exitCode: code })
  }

  /** Runs a command of the build as the administrator, at a broker that events spare. */
  odradek(...args) {
    return this.#run([...this.cluster.command, ...args, ...this.cluster.adminFlags, '--timeout', WITHIN_MS])
  }

  #kcat(args, settings, input) {
    const { addresses, hasLogins, clientDir } = this.cluster
    const login = hasLogins && {
      'security.protocol': 'SASL_SSL',
      'ssl.ca.location': join(clientDir, 'ca.pem'),
      'sasl.mechanism': 'SCRAM-SHA-256',
      'sasl.username': USER,
      'sasl.password': PASSWORD,
    }
    const flags = Object.entries({ ...login, ...settings }).flatMap((setting) => ['-X', setting.join('=')])
    // With -E, it outlasts errors from which librdkafka recovers.
    return this.#run(['kcat', '-b', addresses.join(), '-E', '-m', WITHIN_MS / 1000, ...flags, ...args], input)
  }

  /** Connects a client of kafkajs, which `make` creates. */
  async connect(make, { user = USER, ...options } = {}) {
    const { addresses, hasLogins, ca } = this.cluster
    const login = hasLogins && { ssl: { ca }, sasl: { mechanism: 'scram-sha-256', username: user, password: PASSWORD } }
    const client = make(
      new Kafka({ brokers: addresses, logLevel: logLevel.NOTHING, ...PATIENCE, ...login, ...options }),
    )
    this.#ends.push(() => client.disconnect())
    await client.connect()
    return client
  }

  /** Returns a function that commits for any group. kafkajs offers that only below its consumers, which must join first. */
  async committer() {
    const cluster = await this.connect((kafka) => {
      const create = Object.getOwnPropertySymbols(kafka).find(({ description }) => /createCluster/.test(description))
      return kafka[create]({ metadataMaxAge: 300_000 })
    })
    return async (groupId, topics) => {
      const commit = async () => {
        await cluster.refreshMetadataIfNecessary()
        const coordinator = await cluster.findGroupCoordinator({ groupId })
        return coordinator.offsetCommit({ groupId, groupGenerationId: -1, memberId: '', topics })
      }
      const outcome = await eventually(
        'a commit',
        () => commit().catch((error) => !error.retriable && error),
        WITHIN_MS,
      )
      if (outcome instanceof Error) throw outcome
      this.groups.push(groupId)
    }
  }

  /** Repeats a request after an error of the server, as the registry's clients do. */
  async registry(path, body) {
    const headers = { 'content-type': 'application/json' }
    const ask = async () => {
      const init = body && { method: 'POST', headers, body: JSON.stringify(body) }
      const response = await fetch(`${this.cluster.registry}/${path}`, init)
      return response.status < 500 && response
    }
    const response = await eventually('the registry answers', ask, WITHIN_MS)
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
    return response.json()
  }

  /** Repeats a command, as an operator does whose broker has just been killed. */
  #administer(...args) {
    const attempt = () =>
      this.odradek(...args).then(
        () => true,
        (error) => pass(500).then(() => Promise.reject(error)),
      )
    return eventually(args.slice(0, 2).join(' '), attempt, WITHIN_MS)
  }

  removeUser = (user) => this.#administer('users', 'remove', user)

  async addUser(user) {
    await this.#administer('users', 'set', user, '--password', PASSWORD)
    const resources = ['--topic', '*', '--group', '*', '--transactional-id', '*']
    await this.#administer('acls', 'add', '--allow-principal', `User:${user}`, ...resources)
  }

  async tryStranger(user) {
    const tryAt = async (address, at) => {
      await this.connect((kafka) => kafka.admin(), { user, brokers: [address], retry: { retries: 0 } })
      this.harms['strangers let in'].push(`${user} at broker ${at + 1}`)
    }
    await Promise.allSettled(this.cluster.addresses.map(tryAt))
  }

  async allInSync() {
    const isWhole = async () => {
      const { brokers, topics } = JSON.parse(await this.#kcat(['-LJ']))
      const partitions = topics.flatMap((topic) => topic.partitions)
      return (
        brokers.length === this.cluster.brokers && partitions.every((one) => one.isrs.length === one.replicas.length)
      )
    }
    // Frequent questions would count as the brokers' CPU time.
    await eventually('all replicas are in sync', async () => (await isWhole()) || pass(500), WITHIN_MS)
  }

  /** Waits until the first partition has this leader, and at least so many replicas in sync. */
  ledBy(topic, broker, inSync = 1) {
    const isLed = async () => {
      const [{ leader, isrs }] = JSON.parse(await this.#kcat(['-LJ', '-t', topic])).topics[0].partitions
      return leader === broker && isrs.length >= inSync
    }
    return eventually(`broker ${broker} leads`, isLed, WITHIN_MS)
  }

  newKeys = (length) => Array.from({ length }, () => `${this.#keys++}`)

  expect(topic, record, times) {
    if (!this.#expected.has(topic)) this.#expected.set(topic, new Map())
    this.#expected.get(topic).set(record, times)
  }

  /** Leaves a topic unread, because the node has reported its damage. */
  giveUp(topic) {
    this.#expected.delete(topic)
  }

  /** Gives keys of a compacted topic a value of another size. Their former records may then be gone. */
  overwrite(topic, keys, formerBytes, bytes) {
    for (const key of keys) this.#expected.get(topic)?.delete(`${key} ${formerBytes}`)
    return this.writeKeys(topic, keys, bytes)
  }

  /** Writes tombstones. The keys' records count as surplus, so the case must wait for their compaction. */
  async deleteKeys(topic, keys, formerBytes) {
    await this.#kcat(['-PZ', '-K:', '-t', topic], IDEMPOTENT, [keys.map((key) => `${key}:\n`).join('')])
    for (const key of keys) this.expect(topic, `${key} ${formerBytes}`, 0)
  }

  /** Returns whether a value of this size is left. That of a tombstone is -1. */
  async hasValueOf(topic, bytes) {
    const sizes = await this.#kcat(['-Ceq', '-f', '%S\n', '-t', topic, '-o', 'beginning'])
    return sizes.split('\n').includes(`${bytes}`)
  }

  write(topic, count, bytes, settings, filler) {
    return this.writeKeys(topic, this.newKeys(count), bytes, settings, filler)
  }

  /** Writes with a new producer, which is idempotent unless `settings` say otherwise. */
  writeKeys(topic, keys, bytes, settings, filler = 'x') {
    const value = Buffer.from(`${''.padEnd(bytes, filler)}\n`)
    const lines =
      bytes < 1000 ? [keys.map((key) => `${key}:${value}`).join('')] : keys.flatMap((key) => [`${key}:`, value])
    return this.attempt(`a write to ${topic}`, async () => {
      await this.#kcat(['-P', '-K:', '-t', topic], { ...IDEMPOTENT, ...settings }, lines)
      for (const key of keys) this.expect(topic, `${key} ${bytes}`, 1)
    })
  }

  /** Keeps one idempotent producer writing until `task` has ended. `task` gets a function that waits for a new record. */
  async writeDuring(topic, settings, task) {
    const keys = []
    const ended = new AbortController()
    const { newKeys } = this
    async function* lines() {
      for (; !ended.signal.aborted; await pass(STEADY_MS)) {
        keys.push(...newKeys(1))
        yield `${keys.at(-1)}:${'x'.repeat(STEADY_BYTES)}\n`
      }
    }
    const written = this.attempt(`steady writes to ${topic}`, async () => {
      await this.#kcat(['-P', '-K:', '-t', topic], { ...IDEMPOTENT, ...settings }, lines())
      for (const key of keys) this.expect(topic, `${key} ${STEADY_BYTES}`, 1)
    })
    try {
      await task(() => Promise.race([written, this.#kcat(['-C', '-c1', '-o', 'end', '-t', topic], settings)]))
    } finally {
      ended.abort()
      await written
    }
  }

  /** Reads a topic to its end: from its start, or from the commits of a group. */
  async read(topic, group) {
    const from = group ? ['-G', group, topic] : ['-C', '-t', topic, '-o', 'beginning']
    const text = await this.#kcat(['-eq', '-f', '%k %S\n', ...from], { 'check.crcs': true })
    this.judge(topic, text.split('\n').slice(0, -1))
  }

  readAll = () => Promise.all([...this.#expected.keys()].map((topic) => this.read(topic)))

  judge(topic, records) {
    const left = new Map(this.#expected.get(topic))
    for (const record of records) {
      left.set(record, (left.get(record) ?? 1) - 1)
      if (left.get(record) < 0) this.harms['surplus records'].push(`${topic}, key and bytes ${record}`)
    }
    for (const [record, times] of left)
      if (times > 0) this.harms['lost records'].push(`${topic}, key and bytes ${record}`)
  }

  end = () => Promise.allSettled(this.#ends.splice(0).map((end) => end()))
}
