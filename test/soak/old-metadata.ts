import { cpuSeconds } from '../../bench/child.ts'
import { writeInt64 } from '../../protocol/records/integers.ts'
import { defaultsOf } from '../../src/base/config.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { createLogEnvironment } from '../../src/log/shared/environment.ts'
import { imageRecords } from '../../src/metadata/image-records.ts'
import { record } from '../../src/metadata/record.ts'
import { encodeRecords } from '../../src/quorum/batches.ts'
import { CommittedBatches } from '../../src/quorum/committed-batches.ts'
import { quorumConfig } from '../../src/quorum/config.ts'
import { MetadataLog } from '../../src/quorum/metadata-log.ts'
import { snapshotBatches } from '../../src/quorum/snapshot.ts'
import { REPLICATED } from './cluster.ts'
import { COMBINED, Nodes, type SoakNode } from './nodes.ts'
import { type Outcome, type SoakRun, say, withNodes } from './outcome.ts'

/** The log rolls every second hour, so a start reads up to two hours of records. This leaves it one, the average. */
const HOURS = 7 * 24 + 1
const HOUR_MS = 3_600_000
const NO_OPS_PER_HOUR = 7200

/** Compares the CPU time of a start with a week of no-op records with that of a young node. It needs Linux. */
export function oldMetadataSoak(run: SoakRun): Promise<Outcome> {
  const start = () => Nodes.start({ random: run.random, roles: COMBINED, config: REPLICATED })
  return withNodes(run, 'a week of metadata', start, async (nodes, checks) => {
    const [own, upgraded] = [nodes.node(1), nodes.node(2)]
    const youngMs = await startCpuMs(own, 'stop')
    await Promise.all(nodes.all.map((node) => node.kill()))
    await age(nodes.all.map(openLog), nodes.all.indexOf(upgraded))
    await Promise.all(nodes.all.map((node) => node.start()))
    say(`CPU time of a young node's start: ${youngMs} ms`)
    say(`first start on one large segment, as of an earlier release: ${cpuMsOf(upgraded)} ms`)
    const starts = [
      ['later starts of that node', upgraded, 'stop'],
      ['after a stop', own, 'stop'],
      ['after a kill', own, 'kill'],
    ] as const
    for (const [name, node, end] of starts) {
      const ms = await startCpuMs(node, end)
      checks.check(`${name}: ${ms} ms, at most twice a young node's`, ms > 0 && ms <= 2 * youngMs)
    }
    const alarms = nodes.all.flatMap(({ log }) => log.match(/^.*(damaged|rebuilt|restored).*$/gm) ?? [])
    checks.check('no node has reported damage', alarms.length === 0, () => alarms.join('\n'))
  })
}

const cpuMsOf = ({ pid }: SoakNode): number => Math.round(1000 * (cpuSeconds(pid) ?? 0))

/** Returns the median of three starts. */
async function startCpuMs(node: SoakNode, end: 'stop' | 'kill'): Promise<number> {
  const times: number[] = []
  while (times.length < 3) {
    await node[end]()
    await node.start()
    times.push(cpuMsOf(node))
  }
  return times.sort((one, other) => one - other)[1]!
}

const openLog = (node: SoakNode): MetadataLog =>
  new MetadataLog({
    environment: createLogEnvironment(createSystem(), silentLogger),
    dir: node.property('log.dirs'),
    isController: true,
    hasOtherControllers: true,
    config: defaultsOf(quorumConfig),
  })

/** Appends what an idle cluster writes in a week, with a snapshot for each hour. The log at `unrolled` never rolls. */
async function age(logs: readonly MetadataLog[], unrolled: number): Promise<void> {
  const longest = logs.reduce((one, other) => (other.endOffset > one.endOffset ? other : one))
  const epoch = longest.lastEpoch
  for (const log of logs)
    for (const batch of [...longest.log.batches(log.endOffset)]) log.appendFromLeader(batch, epoch)
  const committed = new CommittedBatches(longest)
  committed.advance(longest.endOffset)
  const records = [...imageRecords(committed.loader.image)]
  for (let hoursAgo = HOURS - 1; hoursAgo >= 0; hoursAgo--) {
    const nowMs = Date.now() - hoursAgo * HOUR_MS
    const noOp = encodeRecords([record('NoOpRecord', 0, {})], { leaderEpoch: epoch, timestamp: nowMs })
    const hour = Buffer.alloc(NO_OPS_PER_HOUR * noOp.length, noOp)
    for (let at = 0; at < NO_OPS_PER_HOUR; at++) writeInt64(hour, longest.endOffset + at, at * noOp.length)
    for (const [index, log] of logs.entries()) {
      log.appendFromLeader(hour, epoch)
      if (index !== unrolled) log.maybeRoll()
      log.snapshots.put(
        { offset: log.endOffset, epoch },
        snapshotBatches({ records, voters: undefined, lastTimestamp: nowMs, nowMs, epoch }),
      )
    }
  }
  for (const log of logs) await log.close()
}
