import { ELECTION_TYPE } from '../../../protocol/api/43-elect-leaders.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { REPLICATED } from '../cluster.ts'
import { ClusterClient } from '../cluster-client.ts'
import { expect } from '../content.ts'
import { COMBINED, Nodes, ODRADEK, type SoakNode } from '../nodes.ts'
import { type Checks, type Outcome, type SoakRun, say, withNodes } from '../outcome.ts'
import { earlierProgram } from '../upgrade.ts'
import { sleep, until } from '../waiting.ts'
import { createManySegments, deleteManySegments } from './many-segments.ts'
import { readBack } from './read-back.ts'
import { Silences } from './silences.ts'
import { PARTITIONS, PATIENCE_MS, succeeded, TOPIC, VALUE, Writer } from './writer.ts'

const CONFIG = {
  ...REPLICATED,
  'transaction.state.log.num.partitions': '3',
  'auto.leader.rebalance.enable': 'false',
  'log.segment.delete.delay.ms': '1000',
}
const FILL_BATCH_RECORDS = 100
const WRITE_PAUSE_MS = 100
/** Whether a change of leader cuts records is a race, so there may be this many changes for each one that counts. */
const TRIES_PER_CUT = 10
const BROKER_LOGGER = 8
const WAIT = { timeoutMs: PATIENCE_MS }

interface FullSize {
  /** The size of each partition. */
  readonly megabytes: number
  /** The segments of the topic that is deleted. */
  readonly segments: number
  /** The changes of leader that must cut records. */
  readonly count: number
}

/**
 * Changes leaders, kills and restarts nodes, and deletes a topic, on three nodes with large active segments and default
 * timeouts. Producers fill the segments: files written by the test would need a start, whose producer snapshot makes a
 * truncation cheaper than it is in a real cluster.
 */
export async function fullSoak(run: SoakRun, size: FullSize, commit: string | undefined): Promise<Outcome> {
  const other = commit === undefined ? undefined : earlierProgram(commit)
  const options = { random: run.random, roles: COMBINED, config: CONFIG, program: () => other?.program ?? ODRADEK }
  const name = `${size.megabytes} MB in each of ${PARTITIONS.length} partitions`
  try {
    return await withNodes(
      run,
      name,
      () => Nodes.start(options),
      (nodes, checks) => new FullCluster(nodes, checks).run(size),
    )
  } finally {
    other?.remove()
  }
}

class FullCluster {
  readonly #nodes: Nodes
  readonly #checks: Checks
  readonly #client: ClusterClient
  readonly #silences: Silences
  /** One for each partition. */
  readonly #idempotent: readonly Writer[]
  readonly #transactional: Writer
  #pace: 'slow' | 'fast' | 'stopped' = 'slow'

  constructor(nodes: Nodes, checks: Checks) {
    this.#nodes = nodes
    this.#checks = checks
    this.#client = new ClusterClient(nodes)
    this.#silences = new Silences(nodes)
    this.#idempotent = PARTITIONS.map(() => new Writer(nodes))
    this.#transactional = new Writer(nodes, 'soak')
  }

  async run(size: FullSize): Promise<void> {
    const writers = [...this.#idempotent, this.#transactional]
    await this.#client.createTopic(TOPIC, PARTITIONS.length, 3)
    for (const writer of writers) await writer.init()
    await this.#step(`writing ${size.segments} segments`, () => createManySegments(this.#client, size.segments))
    await this.#step('filling the partitions', () => this.#fill(size.megabytes))
    await Promise.all([
      this.#disturb(size),
      this.#repeat((round) => this.#transactional.transact(round % 3 > 0)),
      ...this.#idempotent.map((writer, index) => this.#repeat(() => writer.write(index, 4))),
    ])
    say(`longest silence of the run: ${this.#silences.stop()}`)
    const records = writers.flatMap(({ counts }) => counts).reduce((sum, count) => sum + count)
    const commits = this.#transactional.counts[0]!
    await this.#checks.run(
      `${records} records, with ${commits} committed transactions: none is lost or duplicated`,
      async () => {
        expect(commits > 0, () => 'no transaction was committed')
        for (const index of PARTITIONS) await readBack(this.#client, index, writers)
      },
    )
  }

  #fill(megabytes: number): Promise<unknown> {
    return Promise.all(
      this.#idempotent.map(async (writer, index) => {
        while (writer.counts[index]! * VALUE.length < megabytes * 1e6) await writer.write(index, FILL_BATCH_RECORDS)
      }),
    )
  }

  async #repeat(write: (round: number) => Promise<void>): Promise<void> {
    for (let round = 0; this.#pace !== 'stopped'; round++) {
      await write(round)
      if (this.#pace === 'slow') await sleep(WRITE_PAUSE_MS)
    }
  }

  async #disturb({ count, segments }: FullSize): Promise<void> {
    await this.#step(`${count} changes of leader that cut records`, () => this.#cut(count))
    const victim = this.#nodes.node((await this.#client.partition(TOPIC)).leader)
    await this.#step(`a kill of node ${victim.id}`, () => victim.kill().then(() => victim.start()), victim)
    for (const node of this.#nodes.all)
      await this.#step(`a restart of node ${node.id}`, () => node.stop().then(() => node.start()), node)
    await this.#step(`the deletion of ${segments} segments`, () =>
      deleteManySegments(this.#nodes, this.#client, segments),
    )
    this.#pace = 'stopped'
  }

  /** Runs `action`, and checks that the quorum holds no election unless its leader is the `stopped` node. */
  async #step(name: string, action: () => Promise<unknown>, stopped?: SoakNode): Promise<void> {
    const quorum = () =>
      until(
        PATIENCE_MS,
        'the quorum had no leader',
        () => this.#client.controller(),
        ({ leader }) => leader > 0,
      )
    const before = await quorum()
    await action()
    await this.#client.waitForIsr(null)
    const { epoch } = await quorum()
    if (stopped?.id === before.leader) say(`${name}, which led the quorum`)
    else
      this.#checks.check(
        `${name}: the quorum keeps its leader`,
        epoch === before.epoch,
        () => `epoch ${before.epoch} to ${epoch}`,
      )
    say(`  longest silence: ${await this.#silences.endStep()}`)
  }

  async #cut(count: number): Promise<void> {
    for (const { id } of this.#nodes.all) await this.#logTruncations(id)
    let changes = 0
    for (let cutting = 0; cutting < count; changes++) {
      expect(changes < count * TRIES_PER_CUT, () => `only ${cutting} of ${changes} changes of leader have cut records`)
      const before = this.#truncations
      await this.#changeLeaders()
      if (this.#truncations > before) cutting++
    }
    say(`${changes} changes of all leaders have cut ${this.#truncations} logs`)
  }

  async #logTruncations(id: number): Promise<void> {
    const configs = [{ name: 'odradek.replica', configOperation: 0, value: 'DEBUG' }]
    const body = {
      resources: [{ resourceType: BROKER_LOGGER, resourceName: String(id), configs }],
      validateOnly: false,
    }
    await succeeded(
      'IncrementalAlterConfigs',
      async () => (await (await this.#client.peer(id)).send(API_KEY.INCREMENTAL_ALTER_CONFIGS, body)).responses[0]!,
    )
  }

  get #truncations(): number {
    const lines = this.#nodes.all.flatMap(({ log }) => [
      ...log.matchAll(/log truncated.*\btopic\W+full\b.*\bfrom\W+(\d+).*\bto\W+(\d+)/g),
    ])
    return lines.filter(([, from, to]) => Number(to) < Number(from)).length
  }

  /** Moves each leadership to the next node by a preferred election, while the producers write without a pause. */
  async #changeLeaders(): Promise<void> {
    const client = this.#client
    const current = () => client.partitions([TOPIC])
    const before = await until(PATIENCE_MS, 'a leader was missing', current, (all) =>
      all.every(({ leader }) => leader > 0),
    )
    const partitions = before.map(({ index, leader }) => ({
      partitionIndex: index,
      replicas: [0, 1, 2].map((step) => 1 + ((leader + step) % 3)),
    }))
    const reassignment = { ...WAIT, topics: [{ name: TOPIC, partitions }] }
    await succeeded('AlterPartitionReassignments', () =>
      client.any((peer) => peer.send(API_KEY.ALTER_PARTITION_REASSIGNMENTS, reassignment, WAIT)),
    )
    this.#pace = 'fast'
    await this.#written()
    const election = { ...WAIT, electionType: ELECTION_TYPE.PREFERRED, topicPartitions: null }
    await succeeded('ElectLeaders', () => client.any((peer) => peer.send(API_KEY.ELECT_LEADERS, election, WAIT)))
    await this.#written()
    this.#pace = 'slow'
    await this.#written()
    await client.waitForIsr([TOPIC])
  }

  /** Resolves when each partition has acknowledged a further write. */
  async #written(): Promise<void> {
    const counts = async () => this.#idempotent.map((writer, index) => writer.counts[index]!)
    const before = await counts()
    await until(PATIENCE_MS, 'a partition took no write', counts, (now) =>
      now.every((count, at) => count > before[at]!),
    )
  }
}
