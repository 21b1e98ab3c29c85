import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../../protocol/api/index.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { SeededRandom } from '../../src/testing/seeded-random.ts'
import { FakeS3 } from '../../test/base/system/object-stores/fake-s3.ts'
import { Program } from '../../test/node/broker-process.ts'
import { Nodes } from '../../test/soak/nodes.ts'
import { directoryStoreConfig, QUICK_TIERING } from '../../test/soak/tiering.ts'
import { until } from '../../test/soak/waiting.ts'
import { withBoth } from '../both-brokers.ts'
import { residentMiB } from '../child.ts'
import { Connection } from '../connection.ts'
import { createTopic } from '../workload.ts'
import { inTurns } from './contender.ts'
import { javaConsume } from './java-workloads.ts'
import { CONFIG, type Row } from './testbed.ts'
import { fill, measureWith, type Run, untilServed, type Workload } from './workload.ts'

/** Fills one segment of the default 1 GiB, whatever `--megabytes` says. */
const BYTES = 1.1e9
/** Eight times the broker's cache. */
const READ_BYTES = 4e8
const DELAY_MS = 50
const WIDE = { partitions: 100, bytes: 3e8 }
const EARLIEST_LOCAL = -4n
const TIERED_WITHIN_MS = 600_000

/** A Java consumer reads records that are only in the store. The peak of memory includes their writing and upload. */
const remoteRead: Workload = {
  partitions: 1,
  share: 0,
  prepare: async (run) => moveToStore(run, await fill({ ...run, bytes: BYTES }, 1)),
  measure: async (run) => ({
    ...(await javaConsume(1, 0).measure({ ...run, bytes: READ_BYTES })),
    'peak MiB': residentMiB(run.contender.all[0]!.pid, { peak: true }) ?? Number.NaN,
  }),
}

/** Tiering begins only now, because this local retention would have closed the segments early. */
async function moveToStore({ contender, topic }: Run, records: number, length = 1): Promise<void> {
  const connection = await Connection.open(contender.bootstrap[0]!)
  try {
    const settings = { 'remote.storage.enable': 'true', 'retention.ms': '-1', 'local.retention.ms': '1' }
    const configs = Object.entries(settings).map(([name, value]) => ({ name, value }))
    const resources = [{ resourceType: RESOURCE.TOPIC, resourceName: topic, configs }]
    const { responses } = await connection.call(API_KEY.ALTER_CONFIGS, 2, { resources, validateOnly: false })
    if (responses[0]!.errorCode !== 0) throw new Error(`${topic} is not tiered: ${responses[0]!.errorMessage}`)
    const topics = [
      {
        name: topic,
        partitions: Array.from({ length }, (_, partitionIndex) => ({ partitionIndex, timestamp: EARLIEST_LOCAL })),
      },
    ]
    const localStart = async () =>
      (await connection.call(API_KEY.LIST_OFFSETS, 8, { replicaId: -1, topics })).topics[0]!.partitions.reduce(
        (sum, { offset }) => sum + offset,
        0,
      )
    await until(TIERED_WITHIN_MS, `${topic} did not leave the disk`, localStart, (start) => start === records, 500)
  } finally {
    connection.close()
  }
}

const fromDirectory: Row = {
  name: 'Tiered storage, Java consumer, a directory',
  async measure({ clients }) {
    const dir = mkdtempSync(join(tmpdir(), 'odradek-store-'))
    const config = { ...CONFIG, ...QUICK_TIERING, ...directoryStoreConfig(dir, 1) }
    const measuring = withBoth({ count: 1, config }, (both) => measureWith(remoteRead, both, clients))
    return measuring.finally(() => rmSync(dir, { recursive: true, force: true }))
  },
}

/** The server answers from memory: a real one would take processor time, and so lower the speed to compare with. */
const fromSlowBucket: Row = {
  name: `Tiered storage, S3 with ${DELAY_MS} ms, beside Odradek without the delay`,
  async measure({ clients }) {
    const s3 = await FakeS3.start()
    let contender: Nodes | undefined
    try {
      const config = { ...CONFIG, ...QUICK_TIERING, ...s3.config }
      contender = await Nodes.start({ random: new SeededRandom(Date.now()), roles: [['broker', 'controller']], config })
      const run = { ...clients, contender, topic: 'tiered', group: 'tiered', bytes: BYTES, javaConfig: [] }
      await createTopic(contender.bootstrap[0]!, run.topic, 1)
      await remoteRead.prepare!(run)
      if (!clients.settings.isTrial) await remoteRead.measure(run)
      return await inTurns([() => sleep(DELAY_MS), undefined], clients.settings.rounds, (delay) => {
        s3.intercept = delay
        return remoteRead.measure(run)
      })
    } finally {
      contender?.end()
      contender?.remove()
      s3.stop()
    }
  },
}

/** Counts what the store sends, which does not depend on the speed of the machine. */
const ofManyPartitions: Row = {
  name: `Tiered storage, ${WIDE.partitions} partitions: a dump, beside kcat with small Fetch limits`,
  async measure({ clients }) {
    const s3 = await FakeS3.start()
    const config = { ...CONFIG, ...QUICK_TIERING, ...s3.config }
    const contender = await Nodes.start({
      random: new SeededRandom(Date.now()),
      roles: [['broker', 'controller']],
      config,
    })
    try {
      const run = { ...clients, contender, topic: 'wide', group: 'wide', bytes: WIDE.bytes, javaConfig: [] }
      const address = contender.bootstrap[0]!
      await createTopic(address, run.topic, WIDE.partitions)
      await untilServed(contender, run.topic, WIDE.partitions)
      await moveToStore(run, await fill(run, WIDE.partitions), WIDE.partitions)
      const stored = [...s3.objects].reduce((sum, [key, { length }]) => sum + (key.endsWith('.log') ? length : 0), 0)
      const dump = join(contender.dir, 'dump')
      const limits = ['-X', 'max.partition.fetch.bytes=131072', '-X', 'fetch.max.bytes=1048576']
      const readers = [
        { args: ['dump', '-b', address, '-o', dump] },
        { command: ['kcat'], args: ['-b', address, '-C', '-t', run.topic, '-e', '-q', '-f', '', ...limits] },
      ]
      return await inTurns(readers, clients.settings.rounds, async (reader) => {
        s3.sentBytes = 0
        const program = new Program(reader)
        if ((await program.exited).code !== 0) throw new Error(program.stderr)
        rmSync(dump, { recursive: true, force: true })
        return { 'downloaded/read': s3.sentBytes / stored }
      })
    } finally {
      contender.end()
      contender.remove()
      s3.stop()
    }
  },
}

export const TIERED_ROWS: readonly Row[] = [fromDirectory, fromSlowBucket, ofManyPartitions]
