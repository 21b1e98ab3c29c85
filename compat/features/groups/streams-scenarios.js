// These scenarios run a Kafka Streams word count (Counter.java) while words are written continuously. The application
// uses group.protocol=streams, exactly_once_v2, a repartition topic and standby tasks. For each word, the committed
// output must have the running counts 1, 2, 3 and so on, with no gap or duplicate.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { API_KEY } from '../../../protocol/api/index.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { Program, run } from '../../../test/node/broker-process.ts'
import { programsOf, SHORT_LIVED_JVM } from '../../../test/soak/apache-kafka.ts'
import { ClusterClient } from '../../../test/soak/cluster-client.ts'
import { COMBINED, Nodes, SOAK_TIMES } from '../../../test/soak/nodes.ts'
import { PROFILE } from '../../lib/broker.js'
import { eventually, scenario } from '../../lib/runner.js'
import { moveLeader } from './move-leader.js'

const PARTITIONS = 2
const WORDS = ['ash', 'birch', 'cedar', 'elm', 'fir', 'oak']
const OFFSETS = '__consumer_offsets'
const HEARTBEAT_MS = 500
const STEP_MS = 180_000
const CONFIG = {
  ...SOAK_TIMES,
  ...PROFILE,
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '500',
  'group.streams.num.standby.replicas': '1',
  'group.streams.initial.rebalance.delay.ms': '0',
  'group.streams.heartbeat.interval.ms': `${HEARTBEAT_MS}`,
  'group.streams.min.heartbeat.interval.ms': `${HEARTBEAT_MS}`,
}
const path = (name) => fileURLToPath(new URL(name, import.meta.url))
const CLASSES = [path('target/streams-jars/*'), path('target/classes')].join(delimiter)
const JAVA = ['java', ...SHORT_LIVED_JVM, '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn']

const countOf = (tasks) => tasks.reduce((sum, { partitions }) => sum + partitions.length, 0)

class Application {
  instances = []
  #folder = mkdtempSync(join(tmpdir(), 'odradek-streams-'))
  #isWriting = true
  #writer

  constructor(nodes) {
    this.nodes = nodes
    this.cluster = new ClusterClient(nodes)
  }

  /**
   * Starts an instance of the word count application. The instance leaves the group and rejoins if a transaction lasts
   * longer than `transactionTimeoutMs`.
   */
  startInstance(transactionTimeoutMs = 10_000) {
    const number = this.instances.length + 1
    const args = [
      this.nodes.bootstrap.join(),
      join(this.#folder, `${number}`),
      this.nodes.all.length,
      `localhost:${number}`,
      transactionTimeoutMs,
    ]
    // A killed instance leaves RocksDB's native library behind in the JVM's temporary directory. Use the scenario's
    // folder as that directory, because the folder is deleted afterwards.
    const command = [...JAVA, `-Djava.io.tmpdir=${this.#folder}`, '-cp', CLASSES, 'Counter', ...args.map(String)]
    this.instances.push(new Program({ command }))
    return this.instances.at(-1)
  }

  /**
   * Writes words to the input topic continuously. A write that reports a failure may still be stored, so `checkCounts`
   * takes the expected counts from the input topic and not from this writer.
   */
  startWriting() {
    const write = async (index) => {
      const { leader } = await this.cluster.partition('words', index)
      await this.cluster.produce(leader, 'words', index, WORDS)
    }
    this.#writer = (async () => {
      for (let turn = 0; this.#isWriting; turn++) await Promise.allSettled([write(turn % PARTITIONS), sleep(200)])
    })()
  }

  /**
   * Waits until these instances of the word-count application form a stable group and each has produced new output.
   * Returns the group's description.
   */
  async settle(...instances) {
    let group
    const isSettled = async () => {
      const peer = await this.cluster.peer((await this.cluster.partition(OFFSETS)).leader)
      const request = { groupIds: ['counter'], includeAuthorizedOperations: false }
      group = (await peer.send(API_KEY.STREAMS_GROUP_DESCRIBE, request)).groups[0]
      // Also wait until the response includes the repartition topic's partition count. In Apache Kafka, a new
      // coordinator omits the count until a member has sent a heartbeat.
      const internal = group.topology?.subtopologies.flatMap(({ repartitionSourceTopics }) => repartitionSourceTopics)
      return internal?.[0].partitions > 0 && group.groupState === 'Stable' && group.members.length === instances.length
    }
    await eventually(() => `no stable group of ${instances.length}, but ${group?.groupState}`, isSettled, STEP_MS)
    const total = (role) => countOf(group.members.flatMap(({ assignment }) => assignment[role]))
    assert.equal(total('activeTasks'), 2 * PARTITIONS)
    assert.equal(total('standbyTasks'), instances.length > 1 ? PARTITIONS : 0)
    const printed = instances.map(({ stdout }) => stdout.length)
    const counts = () => instances.every(({ stdout }, i) => stdout.length > printed[i])
    await eventually('each instance counts', counts, STEP_MS)
    return group
  }

  /** Stops the writer, checks the committed counts against the input, and returns the number of words. */
  async checkCounts() {
    this.#isWriting = false
    await this.#writer
    const counts = new Map()
    const expected = []
    for (let index = 0; index < PARTITIONS; index++) {
      for (const { value } of await this.cluster.readAll('words', index)) {
        counts.set(value, (counts.get(value) ?? 0) + 1)
        expected.push(`${value} ${counts.get(value)}`)
      }
    }
    const last = [...counts].map(([word, count]) => `${word} ${count}`)
    const isPrinted = (line) => this.instances.some(({ stdout }) => stdout.includes(`${line}\n`))
    await eventually(`the counts ${last}`, () => last.every(isPrinted), STEP_MS)
    const committed = async () => {
      const { stdout } = await run([
        'consume',
        'counts',
        '--read-committed',
        '-o',
        'beginning',
        '-e',
        '-b',
        this.nodes.bootstrap.join(),
      ])
      const lines = stdout.trim().split('\n')
      return last.every((line) => lines.includes(line)) && lines
    }
    const lines = await eventually(`the committed counts ${last}`, committed, STEP_MS)
    assert.deepEqual(lines.sort(), expected.sort())
    return expected.length
  }

  async end() {
    this.#isWriting = false
    await Promise.all(this.instances.map((instance) => instance.kill()))
    rmSync(this.#folder, { recursive: true, force: true })
  }
}

function streamsScenario(name, options, steps) {
  const body = async ({ note }) => {
    const size = options.roles.length
    const factors = {
      'offsets.topic.replication.factor': `${size}`,
      'transaction.state.log.replication.factor': `${size}`,
    }
    const config = { ...CONFIG, ...factors, ...options.config }
    const nodes = await Nodes.start({ random: new SeededRandom(process.pid), ...options, config })
    const application = new Application(nodes)
    try {
      for (const topic of ['words', 'counts']) await application.cluster.createTopic(topic, PARTITIONS, size)
      application.startWriting()
      await steps(application)
      note(`${await application.checkCounts()} words were counted exactly once`)
      await application.cluster.close()
    } catch (error) {
      note([...application.instances.map(({ stderr }) => stderr.slice(-3000)), nodes.describe()].join('\n'))
      throw error
    } finally {
      await application.end()
      nodes.end()
    }
    nodes.remove()
  }
  scenario(name, body, { deadlineMs: 500_000 })
}

const SHORT_SESSION = { 'group.streams.session.timeout.ms': '8000', 'group.streams.min.session.timeout.ms': '8000' }

streamsScenario(
  'Kafka Streams counts exactly through a kill of its coordinator and of an instance',
  { roles: COMBINED, config: SHORT_SESSION },
  async (application) => {
    const { cluster, nodes } = application
    const [first, second] = [application.startInstance(), application.startInstance()]
    await application.settle(first, second)
    // On a busy machine, a first batch is refused while the transaction before it ends, and another is in flight.
    const { stdout } = await run(['doctor', '--ignore', 'first-batch-saved', '-b', nodes.bootstrap.join()])
    assert.equal(stdout, 'No findings.\n')
    const coordinator = nodes.node((await cluster.partition(OFFSETS)).leader)
    await coordinator.kill()
    await application.settle(first, second)
    await second.kill()
    await coordinator.start()
    await application.settle(first)
  },
)

const [ODRADEK, APACHE] = [1, 2]
const MIXED = { roles: [['broker', 'controller'], ['broker']], program: programsOf([APACHE]) }

// This scenario runs only when it is named: run.sh 'Streams moves'
if (process.argv.includes('Streams moves'))
  streamsScenario(
    'a group of Kafka Streams moves to Apache Kafka and back without a rebalance',
    MIXED,
    async (application) => {
      const { cluster, nodes } = application
      // Task offsets are not compared. The coordinator keeps them only in memory, so they are lost when another node
      // becomes the coordinator.
      const stateOf = ({ members, ...group }) => ({
        ...group,
        members: new Map(members.map(({ taskOffsets: _, taskEndOffsets: __, ...member }) => [member.memberId, member])),
      })
      const moves = async (nodeId, ...instances) => {
        const before = await application.settle(...instances)
        await moveLeader(cluster, nodes, OFFSETS, nodeId)
        await application.settle(...instances)
        // Wait for three heartbeats. If the new coordinator has misread the stored state, one of these heartbeats will
        // trigger a rebalance.
        await sleep(3 * HEARTBEAT_MS)
        assert.deepEqual(stateOf(await application.settle(...instances)), stateOf(before))
      }
      await cluster.any((peer) => peer.send(API_KEY.FIND_COORDINATOR, { coordinatorKeys: ['counter'] }))
      await moveLeader(cluster, nodes, OFFSETS, ODRADEK)
      const first = application.startInstance(STEP_MS)
      await moves(APACHE, first)
      await moves(ODRADEK, first, application.startInstance(STEP_MS))
    },
  )
