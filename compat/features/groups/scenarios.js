// These scenarios change a consumer group step by step, for example by adding a member or killing the coordinator.
// After each change, a scenario waits until the group is stable, writes to each partition, and waits until all records
// have been read. Finally, the scenario checks that no partition ever had two owners.
import assert from 'node:assert/strict'
import { API_KEY } from '../../../protocol/api/index.ts'
import { startBroker } from '../../../src/index.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { Wire } from '../../../test/api/harness.ts'
import { programsOf } from '../../../test/soak/apache-kafka.ts'
import { ClusterClient } from '../../../test/soak/cluster-client.ts'
import { COMBINED, Nodes, SOAK_TIMES } from '../../../test/soak/nodes.ts'
import { PROFILE } from '../../lib/broker.js'
import { eventually, run, scenario } from '../../lib/runner.js'
import { Members } from './members.js'
import { moveLeader } from './move-leader.js'
import './share-scenarios.js'
import './streams-scenarios.js'

const PARTITIONS = 6
const OFFSETS = '__consumer_offsets'
const CLIENT_METRICS = 16
const STEP_MS = 60_000
const CONFIG = {
  ...SOAK_TIMES,
  ...PROFILE,
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  'group.initial.rebalance.delay.ms': '0',
  // The heartbeat interval must be long enough for a busy machine, because librdkafka abandons a heartbeat request that
  // takes longer than the interval.
  'group.consumer.heartbeat.interval.ms': '1500',
  'group.consumer.min.heartbeat.interval.ms': '1500',
  'offsets.topic.num.partitions': '1',
}

class Group {
  #written = []

  constructor(nodes) {
    this.nodes = nodes
    this.cluster = new ClusterClient(nodes)
    this.members = new Members(nodes.bootstrap)
  }

  /**
   * Waits until the group is stable with this type and number of members, and until the members consume new records.
   * Returns the group's description.
   */
  async settle(type, size) {
    let seen
    const isSettled = async () => {
      seen = await this.#describe(type)
      return seen.groupState === 'Stable' && seen.members.length === size
    }
    await eventually(() => `no stable ${type} group of ${size}: ${JSON.stringify(seen)}`, isSettled, STEP_MS)
    for (let index = 0; index < PARTITIONS; index++) await eventually('a write', () => this.#write(index), STEP_MS)
    const unread = () => [...new Set(this.#written)].filter((value) => !this.members.values().has(value))
    await eventually(
      () => `not read: ${unread()}`,
      () => unread().length === 0,
      STEP_MS,
    )
    return seen
  }

  async #describe(type) {
    const peer = await this.cluster.peer((await this.cluster.partition(OFFSETS)).leader)
    const { groups } = await (type === 'classic'
      ? peer.send(API_KEY.DESCRIBE_GROUPS, { groups: ['readers'] })
      : peer.send(API_KEY.CONSUMER_GROUP_DESCRIBE, { groupIds: ['readers'], includeAuthorizedOperations: false }))
    return groups[0]
  }

  async #write(index) {
    const value = `${index}/${this.#written.length}`
    const { leader } = await this.cluster.partition('events', index)
    const { errorCode } = await this.cluster.produce(leader, 'events', index, [value])
    return errorCode === 0 && this.#written.push(value)
  }

  /** Kills the node that is the group coordinator, runs `meanwhile`, and starts that node again. */
  async withoutCoordinator(meanwhile) {
    const node = this.nodes.node((await this.cluster.partition(OFFSETS)).leader)
    await node.kill()
    await meanwhile()
    await node.start()
    await this.cluster.waitForIsr(null)
  }

  moveCoordinator(nodeId) {
    return moveLeader(this.cluster, this.nodes, OFFSETS, nodeId)
  }
}

function groupScenario(name, options, steps) {
  const body = async ({ note }) => {
    const size = options.roles.length
    const config = { ...CONFIG, ...options.config, 'offsets.topic.replication.factor': String(size) }
    const nodes = await Nodes.start({ random: new SeededRandom(process.pid), ...options, config })
    const group = new Group(nodes)
    try {
      await group.cluster.createTopic('events', PARTITIONS, size)
      await steps(group)
      note(`members got ${group.members.checkOwners()} partitions, and read ${group.members.values().size} records`)
      await group.cluster.close()
    } catch (error) {
      note(`${group.members.describe()}\n${nodes.describe()}`)
      throw error
    } finally {
      await group.members.kill()
      nodes.end()
    }
    nodes.remove()
  }
  scenario(name, body, { deadlineMs: 300_000 })
}

groupScenario(
  'Java consumers change over and back while coordinators are killed',
  { roles: COMBINED },
  async (group) => {
    group.members.start('classic java')
    const stopClassic = group.members.start('classic java')
    await group.settle('classic', 2)
    const stopNew = group.members.start('java')
    await group.settle('consumer', 3)
    await group.withoutCoordinator(() => group.settle('consumer', 3))
    await stopClassic()
    await group.settle('consumer', 2)
    await stopNew()
    await group.settle('classic', 1)
    await group.withoutCoordinator(() => group.settle('classic', 1))
  },
)

/** Shortens the session timeout, so that the partitions of a crashed member are reassigned sooner. */
const SHORT_SESSION = { 'group.consumer.session.timeout.ms': '12000', 'group.consumer.min.session.timeout.ms': '12000' }

groupScenario(
  'librdkafka and franz-go outlast their coordinator, and platformatic with a restart',
  { roles: COMBINED, config: SHORT_SESSION },
  async (group) => {
    const stopFirst = group.members.start('librdkafka')
    group.members.start('franz-go')
    void group.members.keepRunning('platformatic')
    const { members } = await group.settle('consumer', 3)
    assert(
      members.every(({ memberType }) => memberType === 1),
      'all members use the consumer protocol',
    )
    assert.equal(group.members.readers().size, 3)
    await group.withoutCoordinator(() => group.settle('consumer', 3))
    await stopFirst()
    await group.settle('consumer', 2)
  },
)

const [ODRADEK, APACHE] = [1, 2]
const MIXED = { roles: [['broker', 'controller'], ['broker']], program: programsOf([APACHE]) }

groupScenario('a group moves to Apache Kafka and back without a rebalance', MIXED, async (group) => {
  const stateOf = ({ groupEpoch, members }) => ({
    groupEpoch,
    members: members.map((member) => JSON.stringify(member)).sort(),
  })
  const moves = async (nodeId, size) => {
    const before = await group.settle('consumer', size)
    await group.moveCoordinator(nodeId)
    assert.deepEqual(stateOf(await group.settle('consumer', size)), stateOf(before))
  }
  await group.cluster.any((peer) => peer.send(API_KEY.FIND_COORDINATOR, { coordinatorKeys: ['readers'] }))
  await group.moveCoordinator(ODRADEK)
  group.members.start('librdkafka')
  group.members.start('classic java')
  await moves(APACHE, 2)
  const stopThird = group.members.start('franz-go')
  await moves(ODRADEK, 3)
  await stopThird()
  await moves(APACHE, 2)
})

scenario(
  'Java, librdkafka and franz-go report the metrics that a subscription asks for',
  async ({ note }) => {
    const broker = await startBroker({ topics: { events: { partitions: PARTITIONS } }, controls: 0 })
    const [members, wire] = [new Members([broker.bootstrapServers]), await Wire.open(broker.port)]
    try {
      const configs = Object.entries({ metrics: '*', 'interval.ms': '500' }).map(([name, value]) => ({ name, value }))
      const resources = [{ resourceType: CLIENT_METRICS, resourceName: 'all', configs }]
      await wire.send(API_KEY.ALTER_CONFIGS, 2, { resources, validateOnly: false })
      for (const client of ['java', 'librdkafka', 'franz-go']) members.start(client)
      let text = ''
      const hasAll = async () => {
        text = await (await fetch(`${broker.controlsUrl}/metrics`)).text()
        return text.includes('odradek_telemetry_clients 3\n')
      }
      await eventually(() => `no three reports:\n${members.describe()}`, hasAll, STEP_MS)
      assert.match(
        text,
        /^org_apache_kafka_consumer_connection_creation_total\{.*client_id="consumer-readers-1".*\} [1-9]/m,
      )
      note(`${text.match(/client_instance_id=/g).length} series`)
    } finally {
      await members.kill()
      wire.close()
      await broker.stop()
    }
  },
  { deadlineMs: 120_000 },
)

await run('groups', { ownNodes: true })
