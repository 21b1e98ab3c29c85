import fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { API_KEY } from '../../protocol/api/index.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { type RunningCluster, startCluster } from '../../src/index.ts'
import { Peer } from '../../src/net/peer.ts'
import { Checks, type Outcome, say } from './outcome.ts'
import { spread, until, within } from './waiting.ts'

const LIMIT_MS = 120_000

/** Starts clusters in this process on a disk with slow syncs, and kills the active controller of each. */
export async function slowSyncsSoak(count: number, syncMs: number): Promise<Outcome> {
  delaySyncs(syncMs)
  const checks = new Checks()
  const startsMs: number[] = []
  const electionsMs: number[] = []
  // A cluster that has failed keeps running, and would slow the next one.
  while (checks.passed < count && checks.failed === 0) {
    const dataDir = fs.mkdtempSync(join(tmpdir(), 'odradek-soak-'))
    await checks.run(`cluster ${checks.passed + 1} starts, and elects another controller`, async () => {
      const begunMs = performance.now()
      const cluster = await within(LIMIT_MS, 'it did not start', startCluster({ dataDir, logLevel: 'error' }))
      startsMs.push(performance.now() - begunMs)
      const killed = await controllerOf(cluster, 1)
      await cluster.node(killed).kill()
      const killedMs = performance.now()
      await controllerOf(cluster, 1 + (killed % 3))
      electionsMs.push(performance.now() - killedMs)
      for (const id of [1, 2, 3]) if (id !== killed) await cluster.node(id).kill()
      await cluster.stop()
      fs.rmSync(dataDir, { recursive: true })
    })
  }
  say(`with syncs of ${syncMs} ms, start: ${spread(startsMs)}; election: ${spread(electionsMs)}`)
  return checks
}

function delaySyncs(delayMs: number): void {
  const block = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs)
  const wait = (_fd: number, done: fs.NoParamCallback) => setTimeout(done, delayMs, null)
  Object.assign(fs, { fsyncSync: block, fdatasyncSync: block, fsync: wait, fdatasync: wait })
}

/** Asks a node until a leader of the quorum answers that has committed a record of its epoch. */
async function controllerOf(cluster: RunningCluster, nodeId: number): Promise<number> {
  const { hostname: host, port } = new URL(`kafka://${cluster.node(nodeId).bootstrapServers}`)
  const peer = await Peer.connect({ system: createSystem(), address: { host, port: Number(port) }, clientId: 'soak' })
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  const ask = async () => (await peer.send(API_KEY.DESCRIBE_QUORUM, { topics })).topics[0]?.partitions[0]
  const quorum = await until(
    LIMIT_MS,
    'no controller was elected',
    ask,
    (one) => one?.errorCode === 0 && one.highWatermark > 0,
  )
  peer.close()
  return quorum!.leaderId
}
