import { statSync } from 'node:fs'
import { Kafka, logLevel, type Producer } from 'kafkajs'
import { parseMarker } from '../../../../protocol/records/control.ts'
import { readRecords } from '../../../../protocol/records/record.ts'
import type { SeededRandom } from '../../../../src/testing/seeded-random.ts'
import { Program, run } from '../../../node/broker-process.ts'
import type { SoakNode } from '../../nodes.ts'
import { until } from '../../waiting.ts'
import { type DamageCase, type DamagedCluster, WITHIN_MS } from '../damaged-cluster.ts'
import { batchesIn, damage, filesOf, first, flippedLength, flippedValue, middle, remove } from '../files.ts'
import { checkLogged } from '../reports.ts'

const TOPIC = 'accounts'
const VALUE_BYTES = 20_000
const MIN_SEGMENT_BYTES = 25_000_000
const TOPIC_CONFIG = {
  'cleanup.policy': 'compact',
  'segment.bytes': String(40_000_000),
  'delete.retention.ms': '1000',
  'min.cleanable.dirty.ratio': '0.01',
}

/** The size and the beginning of each key's value. The beginning is unique, and checksums cover the rest. */
type State = Map<string, string>
type Change = readonly [key: string, value: string | null]

const labelOf = (value: Buffer | string): string => `${value.length}:${value.slice(0, 16)}`

function apply(state: State, changes: Iterable<Change>): State {
  for (const [key, label] of changes) {
    if (label === null) state.delete(key)
    else state.set(key, label)
  }
  return state
}

/** Commits and aborts transactions with new keys, new values and tombstones, and keeps what a reader must see. */
class Writer {
  readonly model: State = new Map()
  readonly #producer: Producer
  readonly #random: SeededRandom
  #written = 0

  constructor(producer: Producer, random: SeededRandom) {
    this.#producer = producer
    this.#random = random
  }

  async write(transactions: number): Promise<void> {
    for (let left = transactions; left > 0; left--) {
      const transaction = await this.#producer.transaction()
      const changes: Change[] = []
      for (let batch = 0; batch < 4; batch++) {
        const messages = Array.from({ length: 40 }, () => this.#draw())
        await transaction.send({ topic: TOPIC, messages })
        for (const { key, value } of messages) changes.push([key, value && labelOf(value)])
      }
      const isAborted = left % 8 === 2
      await (isAborted ? transaction.abort() : transaction.commit())
      if (!isAborted) apply(this.model, changes)
    }
  }

  #draw(): { key: string; value: string | null } {
    const [number, kind] = [++this.#written, this.#random.below(20)]
    const key = `key-${kind < 2 ? this.#random.below(number) : number}`
    return { key, value: kind === 0 ? null : `${number}.`.padEnd(VALUE_BYTES, '-') }
  }
}

/** Reads the files of a replica without its indexes: only a commit marker makes the records of a transaction count. */
function stateOn(node: SoakNode): State {
  const state: State = new Map()
  let open: Change[] = []
  for (const batch of filesOf(node, TOPIC).flatMap(batchesIn)) {
    batch.ensureValid()
    for (const record of readRecords(batch)) {
      if (!batch.isControl) open.push([String(record.key), record.value && labelOf(record.value)])
      else if (parseMarker(record)?.isCommit) apply(state, open)
    }
    if (batch.isControl) open = []
  }
  return state
}

async function stateByKcat({ nodes }: DamagedCluster): Promise<State> {
  const args = ['-C', '-e', '-q', '-b', nodes.bootstrap.join(','), '-t', TOPIC, '-X', 'check.crcs=true']
  const kcat = new Program({ command: ['kcat'], args: [...args, '-f', '%k %S %s\\n'] })
  const limit = setTimeout(() => kcat.signal('SIGKILL'), WITHIN_MS)
  await kcat.exited.finally(() => clearTimeout(limit))
  const lines = kcat.stdout.matchAll(/^(\S+) (\S+) (.{0,16})/gm)
  return apply(
    new Map(),
    lines.map(([, key, size, start]): Change => [key!, size === '-1' ? null : `${size}:${start}`]),
  )
}

const differing = (model: State, state: State): string[] =>
  [...new Set([...model.keys(), ...state.keys()])].filter((key) => model.get(key) !== state.get(key))

async function checkReplicas(cluster: DamagedCluster, model: State, when: string): Promise<void> {
  await cluster.client.waitForIsr(null)
  await cluster.checks.run(`each replica equals the model of ${model.size} keys ${when}`, async () => {
    for (const node of cluster.nodes.brokers) {
      const look = async () => differing(model, stateOn(node)).slice(0, 5)
      await until(2 * WITHIN_MS, `broker ${node.id} has other values`, look, ({ length }) => length === 0, 2000)
    }
  })
}

const hasTombstones = (file: string): boolean =>
  batchesIn(file).some((batch) => readRecords(batch).some(({ value }) => value === null))

async function survive(cluster: DamagedCluster, writer: Writer): Promise<void> {
  const { nodes, checks } = cluster
  const [one, two, three] = [nodes.node(1), nodes.node(2), nodes.node(3)]
  await writer.write(44)
  for (const node of nodes.brokers) {
    const look = async () => hasTombstones(filesOf(node, TOPIC)[0]!)
    await until(2 * WITHIN_MS, `broker ${node.id} removed no tombstones`, look, (has) => !has, 2000)
  }
  const sizes = nodes.brokers.flatMap((node) =>
    filesOf(node, TOPIC)
      .slice(0, 3)
      .map((file) => statSync(file).size),
  )
  checks.check(
    `the smallest compacted segment has ${Math.min(...sizes)} bytes`,
    Math.min(...sizes) >= MIN_SEGMENT_BYTES,
  )

  await one.stop()
  const flipped = damage(filesOf(one, TOPIC)[0]!, first, flippedValue)
  damage(filesOf(one, TOPIC)[2]!, middle, flippedLength)
  await one.start()
  await cluster.letFirstBrokerLead(TOPIC)
  await run(['scrub', '-b', nodes.bootstrap.join(',')])
  await checkLogged(cluster, one, flipped)
  await checkReplicas(cluster, writer.model, 'after flipped bits')

  await two.stop()
  for (const segment of filesOf(two, TOPIC).slice(1, 3))
    for (const file of filesOf(two, TOPIC, '')) if (file.startsWith(segment.slice(0, -'log'.length))) remove(file)
  await writer.write(10)
  await two.start()
  await checkReplicas(cluster, writer.model, 'after removed segments')

  await cluster.kill([three])
  await cluster.replaceDisk(three)
  await three.start()
  await writer.write(4)
  await checkReplicas(cluster, writer.model, 'after a wiped node')
  const wrong = differing(writer.model, await stateByKcat(cluster))
  checks.check('kcat reads the model', wrong.length === 0, () => wrong.slice(0, 5).join())
}

async function compacted(cluster: DamagedCluster, random: SeededRandom): Promise<void> {
  const kafka = new Kafka({ brokers: cluster.nodes.bootstrap, logLevel: logLevel.NOTHING, retry: { retries: 10 } })
  const producer = kafka.producer({ transactionalId: 'writer' })
  await cluster.fill('orders', 50)
  await cluster.create(TOPIC, TOPIC_CONFIG)
  try {
    await producer.connect()
    await survive(cluster, new Writer(producer, random))
  } finally {
    await producer.disconnect()
  }
}

export const COMPACTED_CASES: readonly DamageCase[] = [
  {
    name: 'compacted',
    about: 'a compacted topic with transactions and segments of 25 MB gets flipped bits, and loses segments and a disk',
    config: { 'log.cleaner.backoff.ms': '1000' },
    run: compacted,
  },
]
