import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import { batch, World } from '../world.ts'

async function leading(policy: string, isr: number[]) {
  const w = await World.start()
  w.createTopic('t', { replicas: [1, 2], isr, config: { 'cleanup.policy': policy } })
  for (const value of 'abc') await w.produce(batch([value]))
  w.evictTails()
  /** The first Fetch may only make the leader verify its own copy. */
  const fetchTwice = async (logStartOffset: number) => {
    const fetch = () => w.fetchOne({ fetchOffset: 2, lastFetchedEpoch: 0, logStartOffset }, { replicaId: 2 })
    const first = await fetch()
    await w.time.run(100)
    return [first, await fetch()].map(({ errorCode, divergingEpoch }) => divergingEpoch ?? errorCode)
  }
  return { w, fetchTwice }
}

t.test('only a follower outside the ISR that lacks the start of a compacted log must copy it anew', async (t) => {
  const served = [ErrorCode.NONE, ErrorCode.NONE]
  const cases: [policy: string, isr: number[], logStartOffset: number, answers: unknown[]][] = [
    ['compact', [1], 1, [ErrorCode.NOT_LEADER_OR_FOLLOWER, { epoch: 0, endOffset: 0 }]],
    ['compact', [1], 0, served],
    ['compact', [1, 2], 1, served],
    ['compact,delete', [1], 1, served],
  ]
  for (const [policy, isr, logStartOffset, answers] of cases)
    t.strictSame(await (await leading(policy, isr)).fetchTwice(logStartOffset), answers)
})

t.test('a leader makes no follower give up records that are damaged in its own log', async (t) => {
  for (const [damaged, answer] of [
    [1, ErrorCode.CORRUPT_MESSAGE],
    [2, { epoch: 0, endOffset: 0 }],
  ] as const) {
    const { w, fetchTwice } = await leading('compact', [1])
    const { path, sizeBytes } = w.partition('t').log.segments[0]!
    w.disk.open(path).write((damaged * sizeBytes) / 3 + 30, [Buffer.of(9)])
    t.strictSame((await fetchTwice(1))[1], answer)
  }
})

t.test('a follower gets no file range if tombstones were removed during the read', async (t) => {
  const { w } = await leading('compact', [1])
  const { log } = w.partition('t')
  const segment = log.segments[0]!
  const read = log.readToSend.bind(log)
  log.readToSend = async (options) => {
    const slice = await read(options, undefined)
    Object.defineProperty(log, 'purge', { value: { ...log.purge, to: 3 }, configurable: true })
    return { ...slice, records: [segment.range(0, segment.sizeBytes, () => 3)!] }
  }
  const { errorCode, records, divergingEpoch } = await w.fetchOne(
    { fetchOffset: 1, lastFetchedEpoch: 0 },
    { replicaId: 2 },
  )
  t.strictSame([errorCode, records, divergingEpoch], [ErrorCode.NONE, [], undefined])
})
