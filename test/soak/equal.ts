import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel, type Producer, type TopicMessages } from 'kafkajs'
import { ELECTION_TYPE } from '../../protocol/api/43-elect-leaders.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { run as odradek } from '../node/broker-process.ts'
import { REPLICATED } from './cluster.ts'
import { ClusterClient } from './cluster-client.ts'
import { COMBINED, Nodes, ODRADEK } from './nodes.ts'
import { type Checks, type Outcome, type SoakRun, say, withNodes } from './outcome.ts'
import { directoryStoreConfig, QUICK_TIERING } from './tiering.ts'
import { earlierProgram } from './upgrade.ts'
import { sleep } from './waiting.ts'

const MIB = String(1 << 20)
const CONFIG = {
  ...REPLICATED,
  ...QUICK_TIERING,
  'log.retention.check.interval.ms': '1000',
  'remote.log.manager.task.interval.ms': '1000',
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
  'log.segment.bytes': MIB,
  'log.roll.ms': '4000',
  'log.cleaner.backoff.ms': '1000',
  'offsets.topic.num.partitions': '2',
  'transaction.state.log.num.partitions': '2',
}
const COMPACTED = { 'min.cleanable.dirty.ratio': '0.01', 'delete.retention.ms': '3000' }
const TOPICS: Readonly<Record<string, Record<string, string>>> = {
  plain: {},
  expiring: { 'retention.ms': '10000' },
  compacted: { ...COMPACTED, 'cleanup.policy': 'compact' },
  'compacted-expiring': { ...COMPACTED, 'cleanup.policy': 'compact,delete', 'retention.ms': '30000' },
  tiered: { 'remote.storage.enable': 'true', 'local.retention.ms': '8000', 'retention.ms': '60000' },
}
const NAMES = Object.keys(TOPICS)
const PARTITIONS = 2
const ALARM = /^.*(damaged|diverged|other records).*$/gm

/**
 * Runs `odradek scrub` again and again beside transactions, compaction, retention, tiering, reassignments and changes of
 * leader. The replicas are equal, so no round may find a difference or repair anything. If `other` is a commit or
 * `apache-kafka`, node 3 runs that program.
 */
export async function equalSoak(run: SoakRun, other: string | undefined): Promise<Outcome> {
  const earlier = other === undefined ? undefined : earlierProgram(other)
  const program = (id: number) => (id === 3 ? earlier?.program : earlier?.beside) ?? ODRADEK
  const store = mkdtempSync(join(tmpdir(), 'odradek-store-'))
  const config = { ...CONFIG, ...directoryStoreConfig(store, 3) }
  const start = () => Nodes.start({ random: run.random, roles: COMBINED, config, program })
  try {
    const name = `scrubs of equal replicas${other === undefined ? '' : `, with ${other} on node 3`}`
    return await withNodes(run, name, start, (nodes, checks) => scrubUnderLoad(run, nodes, checks))
  } finally {
    earlier?.remove()
    rmSync(store, { recursive: true, force: true })
  }
}

async function scrubUnderLoad({ random, minutes }: SoakRun, nodes: Nodes, checks: Checks): Promise<void> {
  const client = new ClusterClient(nodes)
  for (const topic of NAMES) await client.createTopic(topic, PARTITIONS, 3, TOPICS[topic])
  const endMs = performance.now() + minutes * 60_000
  const repeat = async (pauseMs: number, step: () => Promise<unknown>): Promise<number> => {
    let done = 0
    for (; performance.now() < endMs; await sleep(pauseMs)) if ((await step().catch(() => false)) !== false) done++
    return done
  }
  const producers = new Producers(nodes, random.fork())
  const [moves, reports] = [random.fork(), [] as string[]]
  const scrub = async () => reports.push((await odradek(['scrub', '-b', nodes.bootstrap[0]!])).stdout)
  const [writes, transactions, reassignments] = await Promise.all([
    repeat(200, () => producers.write()),
    repeat(300, () => producers.transact()),
    repeat(3000, () => move(client, moves)),
    repeat(1000, scrub),
  ])
  await producers.disconnect()
  const rounds = reports.filter((report) => /^Checked .* on \d brokers?: /m.test(report))
  say(
    `${rounds.length} scrubs beside ${writes} writes, ${transactions} transactions and ${reassignments} reassignments`,
  )
  const epochs = (await client.partitions(NAMES)).reduce((sum, { leaderEpoch }) => sum + leaderEpoch, 0)
  const [ofStore = 'nothing checked in the store'] = rounds.at(-1)?.match(/^Checked the names .*/m) ?? []
  say(`${epochs} leader epochs; ${ofStore}`)
  for (const reason of new Set(rounds.join('').match(/(?<=^Not compared .*: ).*/gm))) say(`not compared: ${reason}`)
  checks.check('all kinds of work were done', Math.min(rounds.length, writes, transactions, reassignments, epochs) > 0)
  const wrong = rounds.filter(
    (report) => !/brokers?: no damage\.$/m.test(report) || /lost or damaged|repaired/.test(report),
  )
  checks.check('no scrub has found or repaired anything', wrong.length === 0, () => wrong.slice(0, 5).join('\n'))
  const alarms = nodes.all.flatMap(({ log }) => log.match(ALARM) ?? [])
  checks.check('no node has logged damage or a difference', alarms.length === 0, () => alarms.slice(0, 20).join('\n'))
  await client.close()
}

/** Gives a partition two or three replicas in a new order, and then each partition its preferred leader. */
async function move(client: ClusterClient, random: SeededRandom): Promise<boolean> {
  const first = random.below(3)
  const replicas = [0, 1, 2].slice(random.below(2)).map((step) => 1 + ((first + step) % 3))
  const partitions = [{ partitionIndex: random.below(PARTITIONS), replicas }]
  const topics = [{ name: NAMES[random.below(NAMES.length)]!, partitions }]
  const election = { electionType: ELECTION_TYPE.PREFERRED, topicPartitions: null, timeoutMs: 2000 }
  await client.any((peer) => peer.send(API_KEY.ELECT_LEADERS, election))
  const { responses } = await client.any((peer) =>
    peer.send(API_KEY.ALTER_PARTITION_REASSIGNMENTS, { timeoutMs: 2000, topics }),
  )
  return responses[0]?.partitions[0]?.errorCode === 0
}

/** A plain and a transactional producer, which write values and tombstones for a few keys to all topics. */
class Producers {
  readonly #kafka: Kafka
  readonly #random: SeededRandom
  readonly #plain: Producer
  #transactional: Producer | undefined

  constructor({ bootstrap }: Nodes, random: SeededRandom) {
    this.#kafka = new Kafka({ brokers: bootstrap, logLevel: logLevel.NOTHING })
    this.#random = random
    this.#plain = this.#kafka.producer()
  }

  async write(): Promise<void> {
    await this.#plain.connect()
    // With acks=1, a leader that steps down has records that it must truncate.
    await this.#plain.sendBatch({ acks: this.#random.below(2) === 0 ? 1 : -1, topicMessages: this.#messages() })
  }

  /** A producer that has failed is replaced, which aborts its transaction. */
  async transact(): Promise<void> {
    const producer = this.#transactional ?? this.#kafka.producer({ transactionalId: 'equal', maxInFlightRequests: 1 })
    this.#transactional = undefined
    try {
      await producer.connect()
      const transaction = await producer.transaction()
      await transaction.sendBatch({ topicMessages: this.#messages() })
      await (this.#random.below(3) === 0 ? transaction.abort() : transaction.commit())
      this.#transactional = producer
    } finally {
      if (this.#transactional === undefined) await producer.disconnect()
    }
  }

  async disconnect(): Promise<void> {
    await Promise.all([this.#plain.disconnect(), this.#transactional?.disconnect()])
  }

  #messages(): TopicMessages[] {
    const random = this.#random
    const message = () => ({
      key: `key-${random.below(200)}`,
      value: random.below(10) === 0 ? null : ''.padEnd(random.below(1000), `${random.below(1e9)},`),
    })
    return NAMES.map((topic) => ({ topic, messages: Array.from({ length: 1 + random.below(8) }, message) }))
  }
}
