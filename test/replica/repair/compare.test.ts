import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { Digest } from '../../../src/log/operations/scrub/digest.ts'
import { compareReplicas } from '../../../src/replica/repair/compare.ts'
import { Comparisons } from '../../../src/replica/repair/comparisons.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { storedAt } from '../world.ts'
import { replicasWith } from './replicas.ts'

type Replicas = Awaited<ReturnType<typeof replicasWith>>

/** Returns the offsets that the replica gives up, those that differ without a majority, and what was left out. */
async function compare({ partition, peers }: Replicas) {
  const text = ({ start, end }: { start: number; end: number }) => `${start}-${end - 1}`
  const outvoted: string[] = []
  partition.log.repair.disown = (_segment, odd) => void outvoted.push(...odd.map(text))
  await compareReplicas(partition, peers, { advance: async () => {}, pause: async () => {} } as never)
  const { differences = [], omissions = [] } = partition.log.damage.comparison ?? {}
  return { outvoted, open: differences.map(text), omissions }
}

const UNSETTLED = 'ranges that were damaged or changing'

t.test('a replica gives up only the batches that a majority of all replicas contradicts', async (t) => {
  const cases = [
    { others: ['aBCdE', 'aBCdE'], outvoted: ['1-2', '4-4'] },
    { others: ['aBCdE', 'abcde'] },
    { others: ['aBCdE'], open: ['1-2', '4-4'] },
    { others: ['aBcde', 'aXcde'], open: ['1-1'] },
    { others: ['aBcde', 'aBcde', 'abcde'], open: ['1-1'] },
    { others: ['abcdE', 'abc'], open: ['4-4'], omissions: [UNSETTLED] },
  ]
  for (const { others, outvoted = [], open = [], omissions = [] } of cases)
    t.strictSame(await compare(await replicasWith('abcde', ...others)), { outvoted, open, omissions }, others.join())
})

t.test('a replica that sends no digest has no vote', async (t) => {
  const cases = [
    [undefined, 'broker 3 is absent'],
    [ErrorCode.UNSUPPORTED_VERSION, 'broker 3 runs Apache Kafka or an earlier release'],
    [ErrorCode.NOT_LEADER_OR_FOLLOWER, 'broker 3 is not in sync'],
    [ErrorCode.CORRUPT_MESSAGE, UNSETTLED],
  ] as const
  for (const [code, omission] of cases) {
    const all = await replicasWith('a', 'A', 'A')
    all.w.change('t', 0, { isr: [1, 2] })
    const { digest } = all.peers
    all.peers.digest = async (id, ...rest) => (id === 3 ? code : digest(id, ...rest))
    t.strictSame(await compare(all), { outvoted: [], open: ['0-0'], omissions: [omission] })
  }
})

t.test('digests alone outvote no batch', async (t) => {
  const all = await replicasWith('a', 'A', 'A')
  all.peers.read = async () => undefined
  t.strictSame(await compare(all), { outvoted: [], open: [], omissions: [UNSETTLED] })
})

t.test('ranges that another replica has compacted are left out', async (t) => {
  const all = await replicasWith('a', 'A', 'A')
  const { digest } = all.peers
  all.peers.digest = async (...args) => ({ ...((await digest(...args)) as Digest), isCompacted: true })
  t.strictSame(await compare(all), { outvoted: [], open: [], omissions: ['compacted ranges'] })
})

t.test('records above the high watermark are not compared', async (t) => {
  const all = await replicasWith('ab', 'AB', 'AB')
  all.partition.log.highWatermark = 1
  t.strictSame((await compare(all)).outvoted, ['0-0'])
})

t.test('a vote does not outlast its leader epoch, and is not repeated outside the ISR', async (t) => {
  const all = await replicasWith('a', 'A', 'A')
  const { read } = all.peers
  all.peers.read = (...args) => {
    if (all.partition.isInSync) all.w.change('t', 0, { leader: 3, isr: [2, 3] })
    return read(...args)
  }
  t.strictSame(await compare(all), { outvoted: [], open: [], omissions: [UNSETTLED, 'replicas outside the ISR'] })
})

t.test('a replica compares only the offsets that it has not compacted', async (t) => {
  for (const [compactedTo, outvoted] of [
    [1, ['1-1']],
    [2, []],
  ] as const) {
    const all = await replicasWith('ab', 'AB', 'AB')
    Object.defineProperty(all.partition.log, 'compactedTo', { value: compactedTo })
    t.strictSame(await compare(all), { outvoted, open: [], omissions: ['compacted ranges'] })
  }
})

t.test('a large segment is compared in ranges that leave out no batch', async (t) => {
  const all = await replicasWith('abcde', 'aBCdE', 'aBCdE')
  const entries = [1, 1, 3].map((offset) => ({ offset, position: 0 }))
  all.partition.log.segments[0]!.offsetIndex.firstAtPosition = () => entries.shift()
  const { digest } = all.peers
  const asked = new Set<string>()
  all.peers.digest = (id, partition, range) => {
    asked.add(`${range.start}-${range.end}`)
    return digest(id, partition, range)
  }
  t.strictSame(
    [(await compare(all)).outvoted, [...asked]],
    [
      ['1-2', '4-4'],
      ['0-2', '2-4', '4-5'],
    ],
  )
})

t.test('a segment that is compared again keeps the differences of earlier ones, and repeats none', async (t) => {
  const all = await replicasWith('ab', 'ABcD')
  const { log } = all.partition
  log.roll()
  for (const [at, value] of [...'cd'].entries())
    log.appendAsFollower(storedAt(2 + at, 0, value).bytes, { leaderEpoch: 0 })
  await log.write()
  log.highWatermark = 4
  const { digest } = all.peers
  let tries = 0
  all.peers.digest = async (id, partition, range) =>
    range.start === 2 && tries++ === 0 ? ErrorCode.CORRUPT_MESSAGE : digest(id, partition, range)
  t.strictSame([await compare(all), tries], [{ outvoted: [], open: ['0-1', '3-3'], omissions: [] }, 2])
})

t.test('an incomplete comparison is forgotten with its partition', async (t) => {
  const { w, partition, peers } = await replicasWith('a', 'a')
  peers.digest = async () => undefined
  const time = new ManualTime()
  await new Comparisons(peers, { clock: time, timers: time }).run(partition, { advance: async () => {} } as never)
  await time.run(10_000)
  t.equal(time.pending, 1, 'it waits for a change of the ISR')
  w.apply(w.deleteRecord('t'))
  await time.run(10_000)
  t.equal(time.pending, 0)
})
