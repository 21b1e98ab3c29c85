import t from 'tap'
import { batches } from '../../../protocol/records/batch.ts'
import { record } from '../../../src/metadata/record.ts'
import { DamagedMetadataError } from '../../../src/quorum/damage/metadata-damage.ts'
import { MetadataLog } from '../../../src/quorum/metadata-log.ts'
import type { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import { DIR, type QuorumCluster, type QuorumNode } from '../cluster.ts'
import {
  create,
  DAMAGE,
  diskWith,
  environmentOf,
  filesOf,
  flip,
  isKilledAt,
  killAll,
  running,
  SEGMENT,
} from './harness.ts'

const config = { 'metadata.log.max.record.bytes.between.snapshots': 600_000 }
const FILLER = record('ConfigRecord', 0, { resourceType: 2, resourceName: 'a', name: 'k', value: 'x'.repeat(3000) })

/** Commits about 310 kB in each of several epochs. */
async function grow(cluster: QuorumCluster, epochs: number, onElected = () => {}): Promise<void> {
  for (let epoch = 0; epoch < epochs; epoch++) {
    await (await cluster.elected()).quorum.resign()
    const { quorum } = await cluster.elected()
    await cluster.time.run(500)
    onElected()
    for (let count = 0; count < 100; count++) void quorum.append([FILLER])
    await cluster.time.run(500)
  }
}

/** Returns a killed quorum. Two voters have two covered segments, and the third has stopped within the first. */
async function aged() {
  const { cluster } = await running({ config })
  let third!: QuorumNode
  await grow(cluster, 1)
  await grow(cluster, 3, () => {
    third ??= cluster.nodes.find((node) => node !== cluster.leader)!
    third.kill()
  })
  await create(cluster, 'd')
  killAll(cluster)
  return { cluster, second: cluster.nodes.find((node) => node !== third)!, third }
}

const open = (cluster: QuorumCluster, disk: MemoryDisk): MetadataLog =>
  new MetadataLog({
    environment: environmentOf(cluster, disk),
    dir: DIR,
    isController: true,
    hasOtherControllers: true,
    config: cluster.config,
  })

function bytesReadAtStart(cluster: QuorumCluster, source: MemoryDisk): number {
  const disk = diskWith(filesOf(source))
  const openFile = disk.open.bind(disk)
  let bytes = 0
  disk.open = (path, options) => {
    const file = openFile(path, options)
    const read = file.read.bind(file)
    file.read = (position, into) => {
      if (path.endsWith('.log')) bytes += into.length
      return read(position, into)
    }
    return file
  }
  open(cluster, disk)
  return bytes
}

const { cluster, second } = await aged()
const files = filesOf(second.disk)
const whole = open(cluster, diskWith(new Map([...files].filter(([file]) => !file.endsWith('index')))))

t.test('a start only samples the segments that a snapshot covers, and finds the same epochs', async (t) => {
  t.ok(bytesReadAtStart(cluster, second.disk) < whole.log.sizeBytes / 8)
  t.same(open(cluster, diskWith(files)).log.epochs.entries, whole.log.epochs.entries)
  t.equal(whole.log.epochs.entries.length, 5)
})

t.test('a start reads a covered segment whole if its index names a wrong offset', async (t) => {
  const path = SEGMENT.replace('.log', '.index')
  const index = Buffer.from(files.get(path)!)
  index.writeInt32BE(index.readInt32BE(index.length - 8) + 1, index.length - 8)
  t.ok(bytesReadAtStart(cluster, diskWith(new Map(files).set(path, index))) >= files.get(SEGMENT)!.length)
})

t.test('a log that was not rolled at its snapshots is read whole only by the first start', async (t) => {
  const { restore } = t.capture(MetadataLog.prototype, 'maybeRoll', () => false)
  const { cluster, second } = await aged()
  restore()
  t.ok(bytesReadAtStart(cluster, second.disk) > whole.log.sizeBytes)
  cluster.startAll()
  await create(cluster, 'e', 'f')
  await cluster.time.run(1000)
  t.ok(bytesReadAtStart(cluster, second.disk) < whole.log.sizeBytes / 8)
})

/** Returns whether the log has its end and its epochs, and yields either the right batches or an error. */
function isRight(log: MetadataLog): boolean {
  const from = log.startOffset
  if (log.endOffset !== whole.endOffset || log.progress.abstention !== undefined) return false
  for (let at = from; at < log.endOffset; at++) if (log.log.epochOf(at) !== whole.log.epochOf(at)) return false
  try {
    const isComplete = [...log.batches(from)].at(-1)?.lastOffset === whole.endOffset - 1
    return isComplete && Buffer.concat([...log.log.batches(from)]).equals(Buffer.concat([...whole.log.batches(from)]))
  } catch (error) {
    return error instanceof DamagedMetadataError
  }
}

t.test(
  'damage in a covered segment or its side files is found at the start, or by the read that meets it',
  async (t) => {
    const all = [...batches(files.get(SEGMENT)!)]
    const atBorders = all.filter((batch, at) => batch.isControl || (all[at + 1]?.isControl ?? true) || at === 50)
    const places: (readonly [string, number])[] = [
      ...atBorders.map(({ start }) => [SEGMENT, start] as const),
      ...[...files]
        .filter(([file]) => /(0{20}\.\w*index|epoch-checkpoint)$/.test(file))
        .flatMap(([file, { length }]) => [[file, 0] as const, [file, Math.max(0, length - 8)] as const]),
    ]
    for (const [kind, damage] of Object.entries(DAMAGE)) {
      for (const [file, at] of places) {
        const disk = diskWith(files)
        damage(disk, file, at)
        t.ok(isRight(open(cluster, disk)), `${kind} at ${at} of ${file}`)
      }
    }
  },
)

t.test('a kill at any step of a start that skips segments loses nothing', async (t) => {
  for (let step = 0; ; step++) {
    const disk = diskWith(files)
    if (!isKilledAt(disk, step, () => open(cluster, disk))) break
    disk.crash('written')
    const { endOffset, log } = open(cluster, disk)
    t.same([endOffset, log.epochs.entries], [whole.endOffset, whole.log.epochs.entries])
  }
})

for (const [kind, damage] of Object.entries({ 'a flipped bit': flip, 'a read error': DAMAGE['a read error']! })) {
  t.test(`a new leader sends its snapshot if its only follower needs covered records with ${kind}`, async (t) => {
    const { cluster, second, third } = await aged()
    damage(second.disk, SEGMENT, 520_000)
    t.same(second.start().damage, [])
    third.start()
    await create(cluster, 'e')
    await cluster.settled()
    t.same(third.names, ['a', 'b', 'c', 'd', 'e'])
    t.match(second.quorum.damage, [{ file: SEGMENT }])
    t.equal(second.failure, undefined)
  })
}
