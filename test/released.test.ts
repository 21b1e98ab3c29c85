import { execFileSync } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../protocol/api/index.ts'
import { ErrorCode } from '../protocol/errors.ts'
import { AbortedTransactions } from '../protocol/records/aborted-transactions.ts'
import { batches } from '../protocol/records/batch.ts'
import { type DecodedRecord, readRecords } from '../protocol/records/record.ts'
import { startBroker } from '../src/library/start-broker.ts'
import { startCluster } from '../src/library/start-cluster.ts'
import { Wire } from './api/harness.ts'
import { runCommand } from './cli/command.ts'
import { RELEASES, readReleaseFile } from './releases.ts'

// Data directories written by earlier releases, a folder of archives for each: the current broker must serve them all.

/** The contents of every data directory of a release. */
interface Expected {
  /** By `topic-partition`, in the order of offsets. */
  readonly topics: Readonly<
    Record<string, (readonly [key: string, value: string | null, n: string, timestamp: string])[]>
  >
  /** What a read_committed consumer gets from topics of one partition: transactional, compacted, truncated. */
  readonly committed?: Readonly<Record<string, (readonly [offset: number, key: string, value: string])[]>>
  /** Committed offsets of the partitions of `orders`. */
  readonly groups: Readonly<Record<string, readonly number[]>>
  /** Some of the configs of each topic. */
  readonly configs: Readonly<Record<string, Readonly<Record<string, string>>>>
}

const TOPIC = 2
const SET_FOR_TOPIC = 1
const EARLIEST = -2
const READ_COMMITTED = 1

/** A client that finds leaders and coordinators through one node. */
class Reader {
  readonly #port: number

  constructor(port: number) {
    this.#port = port
  }

  async #ask<T>(port: number, question: (wire: Wire) => Promise<T>): Promise<T> {
    const wire = await Wire.open(port)
    try {
      return await question(wire)
    } finally {
      wire.close()
    }
  }

  /** Repeats a request until it succeeds: leaders are elected, and coordinators load, after the start. */
  async #until<T>(question: () => Promise<T | undefined>): Promise<T> {
    for (;;) {
      const answer = await question()
      if (answer !== undefined) return answer
      await new Promise((resolve) => setTimeout(resolve, 20))
    }
  }

  #leaderPort(topic: string, partition: number): Promise<number> {
    return this.#until(async () => {
      const request = { topics: [{ name: topic }] }
      const { topics, brokers } = await this.#ask(this.#port, (wire) => wire.send(API_KEY.METADATA, 9, request))
      const { leaderId } = topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === partition)!
      return brokers.find(({ nodeId }) => nodeId === leaderId)?.port
    })
  }

  /** Returns all records of a partition as a read_committed consumer gets them. */
  async records(topic: string, partition: number): Promise<DecodedRecord[]> {
    const port = await this.#leaderPort(topic, partition)
    return this.#ask(port, async (wire) => {
      const earliest = {
        topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: BigInt(EARLIEST) }] }],
      }
      const { topics } = await wire.send(API_KEY.LIST_OFFSETS, 5, { replicaId: -1, ...earliest })
      const found: DecodedRecord[] = []
      for (let fetchOffset = Number(topics[0]!.partitions[0]!.offset); ; ) {
        const partitions = [{ partition, fetchOffset, partitionMaxBytes: 1 << 20 }]
        const request = { maxWaitMs: 0, minBytes: 0, topics: [{ topic, partitions }], forgottenTopicsData: [] }
        const { responses } = await wire.send(API_KEY.FETCH, 11, { ...request, isolationLevel: READ_COMMITTED })
        const { errorCode, records, lastStableOffset, abortedTransactions } = responses[0]!.partitions[0]!
        if (errorCode !== ErrorCode.NONE) throw new Error(`${topic}-${partition}: error ${errorCode}`)
        const aborted = new AbortedTransactions(abortedTransactions ?? [])
        for (const batch of batches(records ?? Buffer.alloc(0))) {
          if (!aborted.has(batch) && !batch.isControl)
            found.push(...[...readRecords(batch)].filter(({ offset }) => offset >= fetchOffset))
          fetchOffset = batch.nextOffset
        }
        if (fetchOffset >= Number(lastStableOffset)) return found
      }
    })
  }

  #coordinatorPort(groupId: string): Promise<number> {
    return this.#until(async () => {
      const request = { keyType: 0, coordinatorKeys: [groupId] }
      const { coordinators } = await this.#ask(this.#port, (wire) => wire.send(API_KEY.FIND_COORDINATOR, 4, request))
      return coordinators[0]!.errorCode === ErrorCode.NONE ? coordinators[0]!.port : undefined
    })
  }

  /** Joins a group with the protocol of KIP-848 and leaves it. Returns the error code of the join. */
  async visit(groupId: string): Promise<number> {
    const member = { groupId, memberId: 'visitor' }
    const join = { memberEpoch: 0, rebalanceTimeoutMs: 60_000, subscribedTopicNames: ['orders'], topicPartitions: [] }
    return this.#ask(await this.#coordinatorPort(groupId), async (wire) => {
      const { errorCode } = await wire.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, { ...member, ...join })
      await wire.send(API_KEY.CONSUMER_GROUP_HEARTBEAT, 1, { ...member, memberEpoch: -1 })
      return errorCode
    })
  }

  async offsets(groupId: string, partitionIndexes: number[]): Promise<number[]> {
    const port = await this.#coordinatorPort(groupId)
    return this.#until(async () => {
      const request = { groups: [{ groupId, topics: [{ name: 'orders', partitionIndexes }] }] }
      const { groups } = await this.#ask(port, (wire) => wire.send(API_KEY.OFFSET_FETCH, 8, request))
      const { errorCode, topics } = groups[0]!
      if (errorCode !== ErrorCode.NONE) return undefined
      return topics[0]!.partitions.map(({ committedOffset }) => Number(committedOffset))
    })
  }

  async configs(topic: string): Promise<Record<string, string | null>> {
    const request = { resources: [{ resourceType: TOPIC, resourceName: topic, configurationKeys: null }] }
    const { results } = await this.#ask(this.#port, (wire) => wire.send(API_KEY.DESCRIBE_CONFIGS, 4, request))
    const set = results[0]!.configs.filter(({ configSource }) => configSource === SET_FOR_TOPIC)
    return Object.fromEntries(set.map(({ name, value }) => [name, value]))
  }
}

/** Starts one broker, or a cluster if there is a folder for each node. */
async function start(dataDir: string): Promise<{ port: number; stop: () => Promise<void> }> {
  const nodes = readdirSync(dataDir).filter((name) => /^node-\d+$/.test(name)).length
  if (nodes === 0) return startBroker({ dataDir })
  const cluster = await startCluster({ dataDir, brokers: nodes })
  return { port: cluster.node(1).port, stop: () => cluster.stop() }
}

async function checkContents(t: Test, reader: Reader, expected: Expected, run: string): Promise<void> {
  for (const [name, records] of Object.entries(expected.topics)) {
    const dash = name.lastIndexOf('-')
    const found = await reader.records(name.slice(0, dash), Number(name.slice(dash + 1)))
    const rows = found.map(({ key, value, headers, timestamp }) => [
      String(key),
      value && String(value),
      String(headers[0]?.value),
      String(timestamp),
    ])
    t.strictSame(rows, records, `${name}, ${run}`)
  }
  for (const [topic, records] of Object.entries(expected.committed ?? {})) {
    const rows = (await reader.records(topic, 0)).map(({ offset, key, value }) => [offset, String(key), String(value)])
    t.strictSame(rows, records, `committed records of ${topic}, ${run}`)
  }
  for (const [group, offsets] of Object.entries(expected.groups))
    t.strictSame(await reader.offsets(group, [...offsets.keys()]), offsets, `${group}, ${run}`)
  for (const [topic, configs] of Object.entries(expected.configs))
    t.match(await reader.configs(topic), configs, `configuration of ${topic}, ${run}`)
}

/** Takes the step of docs/groups.md, and turns a classic group of the release into a consumer group. */
async function switchConsumerProtocolOn(t: Test, port: number, groupId: string): Promise<void> {
  const reader = new Reader(port)
  const features = (...args: string[]) => runCommand(['features', ...args, '-b', `localhost:${port}`])
  const { stdout: levels } = await features('list')
  t.match(levels, /^metadata\.version +30 /m, 'the cluster keeps its level')
  if (/^group\.version +0 /m.test(levels)) t.equal(await reader.visit(groupId), ErrorCode.UNSUPPORTED_VERSION)
  t.match(await features('set', 'group.version=1'), { code: 0, stdout: 'Feature group.version is at level 1.\n' })
  let code = await reader.visit(groupId)
  // In a cluster the coordinator learns of the level a moment later.
  while (code === ErrorCode.UNSUPPORTED_VERSION) code = await reader.visit(groupId)
  t.equal(code, ErrorCode.NONE)
}

t.ok(RELEASES.size > 0, 'there are data directories of a release')

for (const [release, folder] of RELEASES) {
  for (const archive of readdirSync(folder).filter((name) => name.endsWith('.tar.gz'))) {
    t.test(`all data of ${archive} of release ${release} is served`, async (t) => {
      const expected = JSON.parse(readReleaseFile(folder, 'expected.json')) as Expected
      const home = mkdtempSync(join(tmpdir(), 'odradek-released-'))
      t.teardown(() => rmSync(home, { recursive: true, force: true }))
      execFileSync('tar', ['-xzf', join(folder, archive), '-C', home])
      const dataDir = join(home, archive.replace('.tar.gz', ''))
      for (const run of ['first start', 'second start']) {
        const { port, stop } = await start(dataDir)
        t.teardown(stop)
        await checkContents(t, new Reader(port), expected, run)
        if (run === 'first start') await switchConsumerProtocolOn(t, port, Object.keys(expected.groups)[0]!)
        await stop()
      }
    })
  }
}
