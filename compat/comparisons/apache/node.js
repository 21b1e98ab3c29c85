// Runs Apache Kafka and Odradek in turn as the same node, with the same data directories and server.properties.
import { spawn } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePortRow } from '../../../test/ports.ts'
import { shortLivedJvmOf } from '../../../test/soak/apache-kafka.ts'

const ODRADEK = [process.execPath, fileURLToPath(new URL('../../../bin/odradek.js', import.meta.url))]
const LOG = '-Dorg.slf4j.simpleLogger'
const QUIET = [`${LOG}.defaultLogLevel=warn`, `${LOG}.log.kafka.server.KafkaRaftServer=info`]
const [JARS, CLASSES] = ['target/jars', 'target/classes'].map((path) => fileURLToPath(new URL(path, import.meta.url)))
export const JAVA = ['java', ...shortLivedJvmOf(JARS), ...QUIET, '-cp', [join(JARS, '*'), CLASSES].join(delimiter)]
const CLUSTER_ID = 'YXBhY2hlLWFuZC1vdXJzLQ'
const START_DEADLINE_MS = 180_000
const STOP_DEADLINE_MS = 30_000
const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required;'

/**
 * Describes how to run Odradek and Apache Kafka. Each entry has the command that formats the storage, the command that
 * starts the node, and the output that the node prints when it is ready.
 */
export const PROGRAMS = {
  apache: {
    format: (file) => [...JAVA, 'kafka.tools.StorageTool', 'format', '-t', CLUSTER_ID, '-c', file],
    start: (file) => [...JAVA, 'kafka.Kafka', file],
    ready: /Kafka Server started/,
    fills: ['new'],
  },
  odradek: {
    format: (file) => [...ODRADEK, 'storage', 'format', '-t', CLUSTER_ID, '-c', file],
    start: (file) => [...ODRADEK, 'start', '--config', file],
    ready: /^ready in/m,
    fills: [],
  },
}

export class SharedNode {
  #dir = mkdtempSync(join(tmpdir(), 'odradek-apache-'))
  #file = join(this.#dir, 'server.properties')
  #program
  #child
  #said = ''

  /**
   * @param config properties, or a function that makes them from the node's address
   * @param moreListeners additional listeners, each as NAME://host:port
   */
  static async create(config = {}, ...moreListeners) {
    const node = new SharedNode()
    const [client, sasl, controller] = await freePorts(3)
    node.bootstrap = `127.0.0.1:${client}`
    node.saslBootstrap = `127.0.0.1:${sasl}`
    const properties = {
      'process.roles': 'broker,controller',
      'node.id': 1,
      'controller.quorum.voters': `1@127.0.0.1:${controller}`,
      listeners: [
        `PLAINTEXT://${node.bootstrap},SASL://${node.saslBootstrap},CONTROLLER://127.0.0.1:${controller}`,
        ...moreListeners,
      ],
      'controller.listener.names': 'CONTROLLER',
      'inter.broker.listener.name': 'PLAINTEXT',
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512',
      'listener.name.sasl.scram-sha-256.sasl.jaas.config': SCRAM,
      'listener.name.sasl.scram-sha-512.sasl.jaas.config': SCRAM,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'allow.everyone.if.no.acl.found': true,
      'log.dirs': [join(node.#dir, 'a'), join(node.#dir, 'b')].join(),
      'log.segment.bytes': 1 << 20,
      'offsets.topic.replication.factor': 1,
      'offsets.topic.num.partitions': 5,
      'transaction.state.log.replication.factor': 1,
      'transaction.state.log.min.isr': 1,
      'share.coordinator.state.topic.replication.factor': 1,
      'share.coordinator.state.topic.min.isr': 1,
      'group.initial.rebalance.delay.ms': 0,
      ...(typeof config === 'function' ? config(node.bootstrap) : config),
    }
    writeFileSync(
      node.#file,
      Object.entries(properties)
        .map(([key, value]) => `${key}=${value}\n`)
        .join(''),
    )
    return node
  }

  format(program, ...flags) {
    return run([...PROGRAMS[program].format(this.#file), ...flags])
  }

  async start(program) {
    this.#program = PROGRAMS[program]
    const { start, ready } = this.#program
    const [command, ...args] = start(this.#file)
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] })
    this.#child = child
    this.#said = ''
    process.once('exit', () => child.kill('SIGKILL'))
    await new Promise((resolve, reject) => {
      const fail = (what) => reject(new Error(`${program} ${what}:\n${this.recentLog()}`))
      const timer = setTimeout(() => fail(`was not ready within ${START_DEADLINE_MS} ms`), START_DEADLINE_MS)
      child.once('exit', (code, signal) => fail(`exited with ${code ?? signal} before it was ready`))
      for (const stream of [child.stdout, child.stderr]) {
        stream.setEncoding('utf8').on('data', (text) => {
          this.#said += text
          if (!ready.test(this.#said)) return
          clearTimeout(timer)
          resolve()
        })
      }
    })
  }

  /** Stops the running broker with SIGTERM, and throws if it does not shut down cleanly. */
  async stop() {
    const child = this.#child
    if (!child || child.exitCode !== null) return
    const exited = new Promise((resolve) => child.once('exit', (code, signal) => resolve({ code, signal })))
    const timer = setTimeout(() => child.kill('SIGKILL'), STOP_DEADLINE_MS)
    child.kill('SIGTERM')
    const { code, signal } = await exited
    clearTimeout(timer)
    // A JVM exits with 143 after SIGTERM, even if it shuts down cleanly.
    if (code !== 0 && code !== 143) throw new Error(`exited with ${code ?? signal} after SIGTERM:\n${this.recentLog()}`)
  }

  signal(name) {
    this.#child.kill(name)
  }

  async kill() {
    const child = this.#child
    this.#child = undefined
    if (child?.kill('SIGKILL')) await new Promise((resolve) => child.once('exit', resolve))
  }

  /** Fills the cluster with every kind of data that the running broker supports. Cluster.java does the writing. */
  fill(round) {
    return java('Cluster', 'fill', this.bootstrap, round, ...this.#program.fills)
  }

  /**
   * Describes the cluster's state as sorted lines of text. The lines cover features, topics, configs, ACLs, quotas,
   * SCRAM users and committed offsets, and include a hash of the records in each partition of a non-internal topic.
   */
  async show() {
    return (await java('Cluster', 'show', this.bootstrap, this.saslBootstrap)).trim().split('\n')
  }

  /**
   * Reads the checkpoint file with this name in each of the node's two log directories, and returns the concatenated
   * text.
   */
  checkpoint(name) {
    const files = ['a', 'b'].map((dir) => join(this.#dir, dir, name))
    return files.map((file) => (existsSync(file) ? readFileSync(file, 'utf8') : '')).join('')
  }

  /** Returns the base offset of each segment of a partition. */
  segments(partition) {
    const dirs = ['a', 'b'].map((dir) => join(this.#dir, dir, partition)).filter(existsSync)
    const names = dirs.flatMap((dir) => readdirSync(dir)).filter((name) => name.endsWith('.log'))
    return names.map((name) => Number.parseInt(name, 10))
  }

  recentLog() {
    return this.#said.split('\n').slice(-40).join('\n')
  }

  async remove() {
    await this.stop()
    rmSync(this.#dir, { recursive: true, force: true })
  }
}

/** Runs one of the Java programs in this folder, and resolves to its stdout. */
export const java = (...args) => run([...JAVA, ...args])

/**
 * Runs a command and resolves to its stdout. If the command fails, the promise rejects with the command's whole output.
 */
function run([command, ...args]) {
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  let [stdout, stderr] = ['', '']
  child.stdout.setEncoding('utf8').on('data', (text) => (stdout += text))
  child.stderr.setEncoding('utf8').on('data', (text) => (stderr += text))
  return new Promise((resolve, reject) => {
    child.once('error', reject)
    child.once('close', (code) => {
      if (code === 0) resolve(stdout)
      else reject(new Error(`${args.slice(-4).join(' ')} exited with ${code}:\n${stdout}${stderr}`))
    })
  })
}

/** Returns ports that no outgoing connection can take while a node starts. */
export async function freePorts(count) {
  const first = await freePortRow(count)
  return Array.from({ length: count }, (_, at) => first + at)
}
