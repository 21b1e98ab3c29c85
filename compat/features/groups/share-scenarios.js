// Tests share groups (KIP-932). Each client library has its own group of two consumers, called workers. All groups read
// the only partition of the topic `jobs`.
import assert from 'node:assert/strict'
import { API_KEY } from '../../../protocol/api/index.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { programsOf } from '../../../test/soak/apache-kafka.ts'
import { ClusterClient } from '../../../test/soak/cluster-client.ts'
import { COMBINED, Nodes, SOAK_TIMES } from '../../../test/soak/nodes.ts'
import { PROFILE } from '../../lib/broker.js'
import { eventually, scenario } from '../../lib/runner.js'
import { moveLeader } from './move-leader.js'
import { Workers } from './workers.js'

const [OFFSETS, STATE, DEAD_LETTERS] = ['__consumer_offsets', '__share_group_state', 'dlq.jobs']
const GROUP_RESOURCE = 32
const STEP_MS = 60_000
const HOLD_MS = 5000
const CONFIG = {
  ...SOAK_TIMES,
  ...PROFILE,
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  'group.share.heartbeat.interval.ms': '500',
  'group.share.min.heartbeat.interval.ms': '500',
  // Record locks last longer than any scenario. A redelivery therefore proves that the record was released, rather than
  // that its lock timed out.
  'group.share.record.lock.duration.ms': '600000',
  'group.share.max.record.lock.duration.ms': '600000',
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'share.coordinator.state.topic.min.isr': '1',
  'errors.deadletterqueue.auto.create.topics.enable': 'true',
}
const GROUP_CONFIG = {
  'share.auto.offset.reset': 'earliest',
  'errors.deadletterqueue.topic.name': DEAD_LETTERS,
  'errors.deadletterqueue.copy.record.enable': 'true',
}

class Queue {
  #written = 0

  constructor(nodes, clients) {
    this.nodes = nodes
    this.cluster = new ClusterClient(nodes)
    this.groups = clients.map((client) => new Workers(nodes.bootstrap, client))
  }

  async start() {
    await this.cluster.createTopic('jobs', 1, this.nodes.all.length)
    const configs = Object.entries(GROUP_CONFIG).map(([name, value]) => ({ name, value }))
    const resources = this.groups.map(({ groupId }) => ({
      resourceType: GROUP_RESOURCE,
      resourceName: groupId,
      configs,
    }))
    await this.cluster.any((peer) => peer.send(API_KEY.ALTER_CONFIGS, { resources, validateOnly: false }))
    for (const workers of [...this.groups, ...this.groups]) workers.start()
  }

  /**
   * Writes a record, and returns its value. The value lists the action, such as release or accept, that a share
   * consumer must take at each delivery of the record.
   */
  async write(actions) {
    const value = `${this.#written++},${actions}`
    const isWritten = async () => {
      const { leader } = await this.cluster.partition('jobs')
      return (await this.cluster.produce(leader, 'jobs', 0, [value], { timeoutMs: STEP_MS })).errorCode === 0
    }
    await eventually('a write', isWritten, STEP_MS)
    return value
  }

  /**
   * Waits until every share group has received the record `value`. `counts` lists the expected delivery counts: `[1,
   * 2]` means a first delivery and one redelivery.
   */
  async delivered(value, counts) {
    const seen = () => this.groups.map((workers) => workers.deliveries(value).map(({ count }) => count))
    const what = () => `${value} was delivered with the counts ${JSON.stringify(seen())}, not ${counts}`
    await eventually(what, () => seen().every((found) => found.join() === counts.join()), STEP_MS)
  }

  /** Writes records until each running share consumer has received at least one record. */
  async untilAllWork() {
    const from = this.#written
    const works = (workers, worker) =>
      worker.child.signalCode !== null ||
      workers.deliveries().some((one) => one.worker === worker && Number.parseInt(one.value, 10) >= from)
    const allWork = () => this.groups.every((workers) => workers.all.every((worker) => works(workers, worker)))
    await eventually('each worker gets a record', async () => allWork() || !(await this.write('accept')), STEP_MS)
    await this.drained()
  }

  async #ask(key, request) {
    const peer = await this.cluster.peer((await this.cluster.partition(OFFSETS)).leader)
    return (await peer.send(key, request)).groups
  }

  /**
   * Tells the share consumers to accept any records that they are holding. Then waits until the share coordinator has
   * stored all records as finished.
   */
  async drained() {
    const groups = this.groups.map(({ groupId }) => ({ groupId, topics: null }))
    let seen
    const hasNoLag = async () => {
      for (const workers of this.groups) workers.resume()
      seen = await this.#ask(API_KEY.DESCRIBE_SHARE_GROUP_OFFSETS, { groups })
      return seen.every(({ topics }) => topics[0]?.partitions[0].lag === 0)
    }
    await eventually(() => `the groups have a lag: ${JSON.stringify(seen)}`, hasNoLag, STEP_MS)
  }

  /** Returns the epoch and the members of each share group. */
  describe() {
    const request = { groupIds: this.groups.map(({ groupId }) => groupId), includeAuthorizedOperations: false }
    const describe = async () => {
      const groups = await this.#ask(API_KEY.SHARE_GROUP_DESCRIBE, request)
      if (groups.some(({ groupState }) => groupState !== 'Stable')) return undefined
      return groups.map((group) => ({ ...group, members: group.members.map((one) => JSON.stringify(one)).sort() }))
    }
    return eventually('stable groups', describe, STEP_MS)
  }

  /**
   * Checks that rejected records reach the dead-letter topic. Writes a record whose value tells the test's share
   * consumers to reject it. Then waits until the dead-letter topic has one copy of the record for each share group.
   */
  async reject() {
    const value = await this.write('reject')
    const copies = async () => (await this.cluster.readAll(DEAD_LETTERS, 0)).filter((one) => one.value === value).length
    await eventually('dead letters', async () => (await copies()) === this.groups.length, STEP_MS)
    await this.drained()
  }

  /**
   * Checks that a record keeps its delivery count across a change to the cluster, such as a leader move. The callback
   * `change` makes that change.
   */
  async holdDuring(change) {
    // The value tells the test's share consumers what to do with the record: release it on the first two deliveries,
    // and leave the third delivery unacknowledged.
    const value = await this.write('release,release,hold')
    await this.delivered(value, [1, 2, 3])
    await change()
    const later = (workers) => workers.deliveries(value).slice(3)
    const resumeAt = Date.now() + HOLD_MS
    // Returns whether each share group has received the record again.
    const hasReturned = () => {
      // The consumers stop polling while they hold the unacknowledged record. After HOLD_MS, tell them to accept the
      // record and resume polling, so that the record can be redelivered to them.
      if (Date.now() > resumeAt) for (const workers of this.groups) workers.resume()
      return this.groups.every((workers) => later(workers).length > 0)
    }
    await eventually(`${value} returns`, hasReturned, STEP_MS)
    await this.drained()
    // The record was delivered three times, so its next delivery count should be 4. A count of 3 is accepted too,
    // because the third delivery was not acknowledged, and a new partition leader may not have counted it.
    for (const workers of this.groups) {
      const counts = workers.deliveries(value).map(({ count }) => count)
      assert.match(counts.join(), /^1,2,3,[34](,[345])*$/, `delivery counts of ${workers.groupId}`)
    }
  }

  /**
   * Asserts that each share group has received every record. Also asserts that records acknowledged with ACCEPT on
   * their first delivery were never redelivered.
   */
  check() {
    for (const workers of this.groups) {
      const all = workers.deliveries()
      assert.equal(
        new Set(all.map(({ value }) => value)).size,
        this.#written,
        `records that ${workers.groupId} has got`,
      )
      const accepted = all.filter(({ value }) => /^\d+,accept$/.test(value)).map(({ offset }) => offset)
      assert.equal(new Set(accepted).size, accepted.length, `deliveries of records that ${workers.groupId} accepted`)
    }
    return `${this.#written} records in each group`
  }
}

function shareScenario(name, options, clients, steps) {
  const body = async ({ note }) => {
    const replicas = String(options.roles.length)
    const factors = { 'offsets.topic.replication.factor': replicas, 'default.replication.factor': replicas }
    const config = { ...CONFIG, ...factors, 'share.coordinator.state.topic.replication.factor': replicas }
    const nodes = await Nodes.start({ random: new SeededRandom(process.pid), ...options, config })
    const queue = new Queue(nodes, clients)
    try {
      await queue.start()
      await queue.untilAllWork()
      await steps(queue)
      note(queue.check())
      await queue.cluster.close()
    } catch (error) {
      note(`${queue.groups.map((workers) => workers.describe()).join('\n')}\n${nodes.describe()}`)
      throw error
    } finally {
      await Promise.all(queue.groups.map((workers) => workers.kill()))
      nodes.end()
    }
    nodes.remove()
  }
  scenario(name, body, { deadlineMs: 300_000 })
}

shareScenario(
  'share consumers of Java and franz-go reject, are killed, and outlast the leader',
  { roles: COMBINED },
  ['java', 'franz-go'],
  async (queue) => {
    await queue.reject()
    const leader = queue.nodes.node((await queue.cluster.partition('jobs')).leader)
    await moveLeader(queue.cluster, queue.nodes, STATE, leader.id)
    await queue.holdDuring(() => leader.kill())
    await queue.untilAllWork()
    const value = await queue.write('hold,accept')
    await queue.delivered(value, [1])
    await Promise.all(queue.groups.map((workers) => workers.deliveries(value)[0].worker.kill()))
    await queue.delivered(value, [1, 2])
    await queue.drained()
  },
)

const [ODRADEK, APACHE] = [1, 2]
const MIXED = { roles: [['broker', 'controller'], ['broker']], program: programsOf([APACHE]) }

shareScenario('a share group moves to Apache Kafka and back with its state', MIXED, ['franz-go'], async (queue) => {
  const move = async (nodeId, ...topics) => {
    for (const topic of topics) await moveLeader(queue.cluster, queue.nodes, topic, nodeId)
  }
  await move(ODRADEK, OFFSETS, STATE, 'jobs')
  await queue.untilAllWork()
  const before = await queue.describe()
  for (const [to, from] of [
    [APACHE, ODRADEK],
    [ODRADEK, APACHE],
  ]) {
    // Moves the group coordinator, the share coordinator and the leader of `jobs` from Odradek to Apache Kafka, or the
    // other way round. The broker that takes over must load and use the share state that the previous broker has
    // written.
    await queue.holdDuring(() => move(to, OFFSETS, STATE, 'jobs'))
    assert.deepEqual(await queue.describe(), before)
    // Move only the share coordinator back. The share coordinator and the partition leader now run on different
    // implementations: one on Odradek, the other on Apache Kafka.
    await move(from, STATE)
    await queue.reject()
  }
})
