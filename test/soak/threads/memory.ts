import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { API_KEY } from '../../../protocol/api/index.ts'
import { Codec } from '../../../protocol/compression/index.ts'
import { errorName } from '../../../protocol/errors.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { CODEC_THREAD_BYTES } from '../../../src/base/budgets/table.ts'
import { MIB } from '../../../src/base/byte-size.ts'
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { expect } from '../content.ts'
import { freePorts } from '../nodes.ts'
import { type Outcome, say, total } from '../outcome.ts'
import { Container } from '../small/container.ts'
import { type SmallNode, upTo, withSmallNode } from '../small/small-node.ts'
import { until } from '../waiting.ts'
import { ADMIN_KEY, metricOf, THREAD_BATCHES } from './common.ts'

const PARTITIONS = 4
const ROUNDS = 12
const THREAD_BYTES = 'odradek_memory_budget_used_bytes\\S*"codecThreads"'
/** The codec that is sent, the topic's compression.type, and the kilobytes of a batch before compression. */
const LOADS = [
  [Codec.NONE, 'gzip', 200],
  [Codec.GZIP, 'producer', 900],
  [Codec.GZIP, 'producer', 7000],
  [Codec.ZSTD, 'producer', 7000],
  [Codec.NONE, 'zstd', 900],
  [Codec.NONE, 'lz4', 900],
  [Codec.ZSTD, 'snappy', 900],
  [Codec.LZ4, 'zstd', 3000],
] as const

async function sendAll(node: SmallNode): Promise<void> {
  const random = new SeededRandom(1)
  for (const [at, [codec, type, kilobytes]] of LOADS.entries()) {
    const name = `load-${at}`
    await node.create(name, PARTITIONS, { 'compression.type': type, 'max.message.bytes': String(4 * MIB) })
    const value = () => Buffer.alloc(1000, random.bytes(100).toString('hex'))
    const records = buildBatch({
      codec,
      records: upTo(kilobytes).map(() => ({ timestamp: Date.now(), key: null, value: value() })),
    })
    const send = async (index: number) => {
      const request = { acks: 1, timeoutMs: 60_000, topicData: [{ name, partitionData: [{ index, records }] }] }
      const { responses } = await node.peer.send(API_KEY.PRODUCE, request, { version: 11 })
      const { errorCode } = responses[0]!.partitionResponses[0]!
      expect(errorCode === 0, () => `${name}: ${errorName(errorCode)}`)
    }
    for (let round = 0; round < ROUNDS; round++) await Promise.all(upTo(PARTITIONS).map(send))
    const stored = await node.recordsIn(name, upTo(PARTITIONS))
    expect(stored === ROUNDS * PARTITIONS * kilobytes, () => `${name} has ${stored} records`)
  }
}

function loadIn(mib: number, flags: readonly string[], hasThreads: boolean): Promise<Outcome> {
  const title = `large batches of each codec, ${flags.join(' ') || 'by default'}`
  return withSmallNode(title, new Container(mib), async (node, checks) => {
    const [port] = (await freePorts(new SeededRandom(process.pid), 1)) as [number]
    node.args = [...node.args, '-c', `${ADMIN_KEY}=${port}`, ...flags.flatMap((flag) => ['-c', flag])]
    await node.start()
    await sendAll(node)
    const batches = await metricOf(port, THREAD_BATCHES)
    const threads = (await metricOf(port, THREAD_BYTES)) / CODEC_THREAD_BYTES
    checks.check(`${threads} threads have checked ${batches} batches`, batches > 0 === hasThreads)
    node.container.check(checks, 'under load')
    if (!hasThreads) return
    const ask = () => metricOf(port, THREAD_BYTES)
    await checks.run(
      'idle threads end',
      async () => void (await until(60_000, 'they ran on', ask, (bytes) => bytes === 0, 1000)),
    )
    const status = readFileSync(`/proc/${node.program.child.pid}/status`, 'utf8')
    say(`the process then has ${Math.round(Number(/^RssAnon:\s+(\d+)/m.exec(status)![1]) / 1024)} MiB`)
    await checks.run('the node still takes writes', () =>
      node.produce('load-4', [0], { records: [{ timestamp: Date.now(), key: null, value: null }] }),
    )
  })
}

/** The same load with and without threads. The difference of the peaks is what the threads take. */
export async function inLimitedMemory(): Promise<Outcome> {
  if (availableParallelism() < 2 || !(await Container.canBeMade())) {
    say('skipped: this needs two cores, root, and the memory controller of cgroup v1 or v2')
    return { passed: 0, failed: 0 }
  }
  return total([
    await loadIn(512, [], true),
    await loadIn(512, ['odradek.codec.threads=0'], false),
    await loadIn(384, [], false),
  ])
}
