import { readdirSync, readlinkSync } from 'node:fs'
import { API_KEY } from '../../protocol/api/index.ts'
import { hasSendfile } from '../../src/base/system/sendfile.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { Wire } from '../api/harness.ts'
import { CheckedTopic, KEYS } from './checked-topic.ts'
import { ClusterClient } from './cluster-client.ts'
import { expect, mix } from './content.ts'
import { Nodes, SOAK_TIMES, type SoakNode, separate } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, say, withNodes } from './outcome.ts'
import { sleep, until } from './waiting.ts'

const CONFIG = {
  ...SOAK_TIMES,
  'log.initial.task.delay.ms': '0',
  'log.retention.check.interval.ms': '200',
  'log.cleaner.backoff.ms': '200',
  'log.cleaner.min.cleanable.ratio': '0.1',
  'log.segment.delete.delay.ms': '50',
  'unclean.leader.election.enable': 'true',
}
const SEGMENTS = { 'segment.bytes': '8000000' }
/**
 * The broker that stays up while the other two brokers fail in turn. This broker hosts the topics whose segments the
 * test deletes.
 */
const STEADY_BROKER = 3
/** Enough batches to exceed both a log's in-memory cache and a socket's buffers. */
const MANY_BATCHES = 250
/**
 * The socket leak check tolerates this many extra sockets per broker, because the nodes also connect to each other
 * during the test.
 */
const NODE_CONNECTIONS = 6
const WITHIN_MS = 90_000

/**
 * Runs the soak test for Fetch. Consumers fetch and verify records while retention, compaction, topic deletion and
 * truncation remove those records. Some consumers delay reading a response, or disconnect in the middle of one.
 */
export function fetchesSoak(run: SoakRun): Promise<Outcome> {
  const start = () => Nodes.start({ random: run.random, roles: separate(1), config: CONFIG })
  return withNodes(run, 'records are removed while they are being sent', start, (nodes, checks) =>
    new FetchesSoak(nodes, run).run(checks),
  )
}

class FetchesSoak {
  readonly #nodes: Nodes
  readonly #client: ClusterClient
  readonly #random: SeededRandom
  readonly #endMs: number
  #isOver = false
  #checkedBytes = 0
  #truncations = 0
  /**
   * The kinds of topic, such as `compacted`, for which the test has seen the broker keep a deleted segment file open
   * for a slow consumer.
   */
  readonly #heldOpen = new Set<string>()

  constructor(nodes: Nodes, { random, minutes }: SoakRun) {
    this.#nodes = nodes
    this.#client = new ClusterClient(nodes)
    this.#random = random
    this.#endMs = performance.now() + minutes * 60_000
  }

  async run(checks: Checks): Promise<void> {
    const socketsBefore = this.#nodes.brokers.map((node) => socketsOf(node).length)
    await Promise.all([
      this.#churn('retained', { ...SEGMENTS, 'retention.bytes': '16000000' }),
      this.#churn('compacted', { ...SEGMENTS, 'cleanup.policy': 'compact' }),
      this.#deleteTopics(),
      this.#truncateLogs(),
    ])
    await this.#client.close()
    checks.check(`${Math.round(this.#checkedBytes / 1e6)} MB were right, with ${this.#truncations} truncations`, true)
    if (!hasSendfile()) return say('# sendfile is not available, so descriptors are not checked')
    say(`# deleted segments were open under slow consumers of: ${[...this.#heldOpen].sort().join(', ')}`)
    checks.check('responses have held deleted segments open, so they were sent with sendfile', this.#heldOpen.size > 0)
    for (const [place, node] of this.#nodes.brokers.entries()) {
      const open = async () => ({ deleted: deletedFilesOf(node), sockets: socketsOf(node).length })
      await checks.run(`node ${node.id} has closed all deleted files and the sockets of its consumers`, async () => {
        const maxSockets = socketsBefore[place]! + NODE_CONNECTIONS
        await until(20_000, 'descriptors were not closed', open, (now) => !now.deleted[0] && now.sockets <= maxSockets)
      })
    }
  }

  async #create(kind: string, brokerIds: number[], config: Record<string, string> = {}): Promise<CheckedTopic> {
    const topic = new CheckedTopic(kind)
    const configs = Object.entries(config).map(([name, value]) => ({ name, value }))
    const assignments = [{ partitionIndex: 0, brokerIds }]
    const topics = [{ name: topic.name, numPartitions: -1, replicationFactor: -1, assignments, configs }]
    await this.#connected(STEADY_BROKER, (wire) =>
      wire.send(API_KEY.CREATE_TOPICS, 5, { topics, timeoutMs: WITHIN_MS }),
    )
    await this.#untilServed(topic, brokerIds[0]!, brokerIds.length)
    return topic
  }

  /**
   * Waits until the broker `leader` reports that it leads the topic's partition, and that the partition has `inSync`
   * in-sync replicas.
   */
  async #untilServed({ name }: CheckedTopic, leader: number, inSync: number): Promise<void> {
    await until(
      WITHIN_MS,
      `${name} did not get the leader ${leader} with ${inSync} in-sync replicas`,
      () => Promise.all([this.#client.partitions([name], leader), this.#client.fetch(leader, name, 0, 0)]),
      ([[state], { errorCode }]) => state!.leader === leader && state!.isr.length === inSync && errorCode === 0,
    )
  }

  async #connected<T>(id: number, use: (wire: Wire) => Promise<T>): Promise<T> {
    const wire = await Wire.open(this.#nodes.node(id).address.port)
    return use(wire).finally(() => wire.close())
  }

  /**
   * Writes to a topic whose old segments are removed all the time, while one fast consumer and three slow consumers
   * read that topic.
   */
  async #churn(kind: string, config: Record<string, string>): Promise<void> {
    const topic = await this.#create(kind, [STEADY_BROKER], config)
    const write = async (wire: Wire) => {
      await topic.append(wire, KEYS)
      for (; !this.#isOver; await sleep(100)) await topic.append(wire, 15)
    }
    const read = async (maxPauseMs: number) => {
      for (; !this.#isOver; await sleep(100)) {
        const offset = Math.max(0, topic.endOffset - MANY_BATCHES - this.#random.below(KEYS))
        await this.#readSlowly(STEADY_BROKER, topic, offset, sleep(this.#random.below(maxPauseMs)))
      }
    }
    await Promise.all([this.#connected(STEADY_BROKER, write), ...[1, 3000, 3000, 3000].map(read)])
  }

  /**
   * Sends a Fetch, and reads the response only after `pause` has resolved. One time in five, at random, the client
   * disconnects instead of reading the response.
   */
  #readSlowly(id: number, topic: CheckedTopic, offset: number, pause: Promise<unknown>): Promise<void> {
    return this.#connected(id, async (wire) => {
      wire.socket.pause()
      const checked = topic.check(wire, offset, MANY_BATCHES)
      checked.catch(() => {})
      await pause
      const kind = topic.name.split('-')[0]!
      if (deletedFilesOf(this.#nodes.node(id)).some((path) => path.includes(topic.name))) this.#heldOpen.add(kind)
      if (this.#random.below(5) === 0) return void wire.socket.resetAndDestroy()
      wire.socket.resume()
      const { bytes } = await checked
      this.#checkedBytes += bytes
    })
  }

  async #deleteTopics(): Promise<void> {
    while (!this.#isOver) {
      const topic = await this.#create('deleted', [STEADY_BROKER])
      await this.#connected(STEADY_BROKER, async (wire) => {
        await topic.append(wire, MANY_BATCHES)
        const deleted = sleep(this.#random.below(200))
          .then(() => wire.send(API_KEY.DELETE_TOPICS, 5, { topicNames: [topic.name], timeoutMs: WITHIN_MS }))
          .then(() => sleep(2000))
        await Promise.all([0, 1].map((offset) => this.#readSlowly(STEADY_BROKER, topic, offset, deleted)))
      })
    }
  }

  async #truncateLogs(): Promise<void> {
    do await this.#truncateLog(this.#nodes.node(1), this.#nodes.node(2))
    while (performance.now() < this.#endMs)
    this.#isOver = true
  }

  /**
   * Tests truncating records that are still queued in unsent Fetch responses. To force broker `first` to truncate, the
   * test makes `second` the leader in an unclean election, and writes different records at the same offsets.
   */
  async #truncateLog(first: SoakNode, second: SoakNode): Promise<void> {
    const topic = await this.#create('truncated', [first.id, second.id])
    const shared = 5 + this.#random.below(3)
    await this.#connected(first.id, async (wire) => {
      await topic.append(wire, shared, -1)
      await second.stop()
      await topic.append(wire, MANY_BATCHES, -1)
    })
    // Two Fetch responses are left unread. The small one fits entirely into the kernel's socket buffers, while most of
    // the large one stays queued in the broker.
    const held = await Promise.all([12, MANY_BATCHES].map((count) => hold(first, topic, count)))
    first.pause()
    await second.start()
    await this.#untilServed(topic, second.id, 1)
    const oldSalt = topic.salt
    Object.assign(topic, { endOffset: shared, salt: mix(oldSalt, shared) })
    await this.#connected(second.id, (wire) => topic.append(wire, MANY_BATCHES))
    first.resume()
    await this.#untilServed(topic, second.id, 2)
    for (const read of held) {
      const { bytes, nextOffset } = await read()
      expect(nextOffset > shared, () => `${topic.name}: a held response had no record that was truncated`)
      this.#checkedBytes += bytes
    }
    await this.#connected(first.id, async (wire) => {
      await checkWholeLog(wire, topic, (offset) => (offset < shared ? oldSalt : topic.salt))
      await wire.send(API_KEY.DELETE_TOPICS, 5, { topicNames: [topic.name], timeoutMs: WITHIN_MS })
    })
    this.#truncations++
  }
}

/** Sends a Fetch and waits for the first bytes of its response. Returns a function that reads and checks the rest. */
async function hold(node: SoakNode, topic: CheckedTopic, count: number) {
  const wire = await Wire.open(node.address.port)
  const checked = topic.check(wire, 0, count)
  checked.catch(() => {})
  await new Promise((resolve) => wire.socket.once('data', () => resolve(wire.socket.pause())))
  return () => {
    wire.socket.resume()
    return checked.finally(() => wire.close())
  }
}

/**
 * Checks all batches of a replica. Fetches repeatedly until the last batch has arrived, because the replica may be a
 * follower that has yet to learn the current high watermark.
 */
async function checkWholeLog(wire: Wire, topic: CheckedTopic, saltAt: (offset: number) => number): Promise<void> {
  let offset = 0
  const readOn = async () => {
    offset = (await topic.check(wire, offset, 100, saltAt)).nextOffset
    return offset
  }
  await until(WITHIN_MS, `${topic.name} could not be read to its end`, readOn, (next) => next === topic.endOffset)
}

/**
 * Lists a node's open files and sockets from /proc, to detect descriptors leaked by the sendfile code. Returns an empty
 * list where sendfile is not available.
 */
function descriptorsOf({ pid }: SoakNode): string[] {
  return (hasSendfile() ? readdirSync(`/proc/${pid}/fd`) : []).flatMap((fd) => {
    try {
      return [readlinkSync(`/proc/${pid}/fd/${fd}`)]
    } catch {
      // The error is ignored, because the node may have closed this file descriptor after the descriptors were listed.
      return []
    }
  })
}

const socketsOf = (node: SoakNode): string[] => descriptorsOf(node).filter((target) => target.startsWith('socket:'))
const deletedFilesOf = (node: SoakNode): string[] => descriptorsOf(node).filter((path) => path.endsWith(' (deleted)'))
