import t from 'tap'
import { BrokerHeartbeatRequest } from '../../protocol/api/63-broker-heartbeat.ts'
import { Reader } from '../../protocol/wire/reader.ts'
import { silentLogger } from '../../src/base/logger.ts'
import type { LogEnd } from '../../src/controller/most-complete.ts'
import { UncleanRecovery } from '../../src/controller/unclean-recovery.ts'
import type { PartitionImage } from '../../src/metadata/image.ts'
import { brokerRecord } from '../../src/metadata/image-records.ts'
import { clusterOf, decisionConfigWith, directoryOf, replayed } from './harness.ts'
import { partitionIn, TOPIC, withTopic } from './partitions.ts'

/** A partition on the brokers 1 to 3 without a clean replica. Broker 1 was its last leader. */
function recovering(
  away: number[] = [],
  config: Parameters<typeof decisionConfigWith>[0] = {},
  state: Partial<PartitionImage> = {},
) {
  const brokers = [1, 2, 3].map((id) => ({ id, fenced: away.includes(id) }))
  let image = withTopic(clusterOf(...brokers), { leader: -1, isr: [], lastKnownElr: [1], ...state })
  const lines: string[] = []
  const recovery = new UncleanRecovery(decisionConfigWith(config), {
    ...silentLogger,
    warn: (line) => lines.push(line),
  })
  const usual = { topicId: TOPIC.topicId, partition: 0, leaderEpoch: 5, lastEpoch: 4, endOffset: 10, damagedOffsets: 0 }
  return {
    lines,
    report: (id: number, end: Partial<LogEnd> = {}, epoch = id) =>
      recovery.report(image, { id, epoch }, [{ ...usual, highWatermark: 0, earlierEpochs: [], ...end }]),
    elected: () => partitionIn(replayed(image, recovery.elections(image, 0))),
    leaderAt: (nowMs: number) => partitionIn(replayed(image, recovery.elections(image, nowMs))).leader,
    restart(id: number, epoch: number) {
      image = replayed(image, [brokerRecord({ ...image.cluster.brokers.get(id)!, epoch }, 30)])
    },
  }
}

/** Returns the broker that is elected when the brokers 1 to 3 report these logs. */
function leaderOf(...ends: Partial<LogEnd>[]): number {
  const { report, leaderAt } = recovering()
  for (const [index, end] of ends.entries()) report(index + 1, end)
  return leaderAt(0)
}

t.test('logs are compared by last epoch, length and damage, and the last leader wins a tie', async (t) => {
  t.equal(leaderOf({}, {}, {}), 1)
  t.equal(leaderOf({ lastEpoch: 1028, endOffset: 9 }, {}, {}), 2, 'a flipped bit in an epoch')
  t.equal(leaderOf({ damagedOffsets: 1 }, {}, {}), 2)
  t.equal(leaderOf({}, {}, { endOffset: 11, damagedOffsets: 5 }), 3)
  t.equal(leaderOf({ lastEpoch: 3, endOffset: 99 }, { lastEpoch: -1, endOffset: 0 }, {}), 3)
  t.equal(leaderOf({}, { lastEpoch: -1, endOffset: 20 }, {}), 2, 'retention has emptied the longest log')
})

t.test('a newer epoch loses if the last leader and another replica have other records in its place', async (t) => {
  const older = { lastEpoch: 2, endOffset: 14 }
  const newer = (epoch: number, endOffset: number, lastEpoch = 3) => ({
    lastEpoch,
    endOffset: 30,
    earlierEpochs: [{ epoch, endOffset }],
  })
  t.equal(leaderOf(older, newer(2, 13), older), 1)
  t.equal(leaderOf(older, newer(1, 20), older), 1, 'it lacks their epoch')
  t.equal(leaderOf(older, newer(-1, 0), older), 1, 'it has no older records')
  t.equal(leaderOf(older, newer(2, 13), { ...older, endOffset: 15 }), 3, 'the last leader has lost its end')

  t.equal(leaderOf(older, newer(2, 14), older), 2, 'both have only lost their ends')
  t.equal(leaderOf(older, newer(-1, 14), older), 2, 'it no longer has their offsets')
  t.equal(leaderOf(older, { ...newer(2, 13), highWatermark: 14 }, older), 2, 'its records are known to be committed')
  t.equal(leaderOf(older, { ...newer(2, 13), highWatermark: -1 }, older), 2, 'its broker reports no high watermark')
  t.equal(leaderOf(older, { lastEpoch: 3 }, older), 2, 'its broker reports no earlier epochs')
  t.equal(leaderOf(older, newer(2, 13, 4), older), 2, 'it has a record that the last leader has written')
  t.equal(leaderOf(older, newer(2, 13), { ...older, endOffset: 13 }), 2, 'the last leader may run on an earlier copy')
  t.equal(leaderOf({ lastEpoch: -1, endOffset: 0 }, newer(2, 13), older), 2, 'the last leader has an empty disk')
})

t.test('the log of a broker of an earlier release is not overruled', async (t) => {
  // Encoded by 56033c7: epoch 2 ends at offset 13, and epoch 3 at offset 30.
  const heartbeat =
    '0000000200000000000000020000000000000000000001904e3f0200000000000000000000000000000001000000000000000500000003' +
    '000000000000001e000000000000000001904e0e0200000002000000000000000d00'
  const [reported] = BrokerHeartbeatRequest.decode(new Reader(Buffer.from(heartbeat, 'hex')), 2).logEnds
  const newer = { ...reported!, topicId: TOPIC.topicId }
  const older = { lastEpoch: 2, endOffset: 14 }
  t.equal(leaderOf(older, newer, older), 2)
  t.equal(leaderOf(older, { ...newer, highWatermark: 0 }, older), 1)
})

t.test('an election risks no records of a log that is a prefix of the elected one', async (t) => {
  for (const [lastEpoch, endOffset, mayHaveMore] of [
    [-1, 0, false],
    [2, 8, false],
    [2, 9, true],
    [3, 8, true],
  ] as const) {
    const { report, elected } = recovering()
    for (const id of [1, 2]) report(id, { earlierEpochs: [{ epoch: 2, endOffset: 8 }] })
    report(3, { lastEpoch, endOffset })
    t.strictSame(elected().lastKnownElr, mayHaveMore ? [1, 3] : [], `epoch ${lastEpoch} up to ${endOffset}`)
  }
})

t.test('a report counts only for its broker epoch and leader epoch', async (t) => {
  const { report, restart, leaderAt } = recovering()
  report(3, { endOffset: 99 })
  restart(3, 7)
  report(1)
  report(2)
  t.equal(leaderAt(0), -1)
  report(3, { endOffset: 99 })
  report(3, { endOffset: 99, leaderEpoch: 4 }, 7)
  t.equal(leaderAt(0), -1)
  report(3, { endOffset: 0 }, 7)
  t.equal(leaderAt(0), 1)
})

t.test('the wait is long if the live replicas may never have had all committed records', async (t) => {
  for (const [away, config, waitMs, leader] of [
    [3, {}, 30_000, 1],
    [1, { 'min.insync.replicas': 2 }, 30_000, 2],
    [1, {}, 300_000, 2],
    [1, { 'unclean.leader.election.enable': true }, 5000, 2],
  ] as const) {
    const { report, leaderAt, lines } = recovering([away], config)
    for (const id of [1, 2, 3]) report(id)
    t.strictSame([0, 1000, waitMs - 1, waitMs].map(leaderAt), [-1, -1, -1, leader])
    t.match(lines, [`waiting up to ${waitMs} ms for the log of broker ${away}`, `elected broker ${leader} without`])
  }
})

t.test('the last leader leads after the wait if no broker can be asked', async (t) => {
  t.strictSame([0, 29_999, 30_000].map(recovering().leaderAt), [-1, -1, 1])
})

t.test('brokers that run on new disks are awaited only if one of them was the last leader', async (t) => {
  const leaderAfter = (...lastKnownElr: number[]) => {
    const { report, leaderAt } = recovering([], {}, { lastKnownElr, directories: [8, 2, 9].map(directoryOf) })
    report(2)
    return leaderAt(0)
  }
  t.strictSame([leaderAfter(), leaderAfter(2), leaderAfter(1)], [2, 2, -1])
})

t.test('an empty log does not shorten the wait for an absent replica', async (t) => {
  const leaders = (away: number[], lastKnownElr: number[]) => {
    const { report, leaderAt } = recovering(away, { 'min.insync.replicas': 2 }, { lastKnownElr })
    report(1, { lastEpoch: -1, endOffset: 0 })
    for (const id of [2, 3]) report(id)
    return [0, 30_000, 300_000].map(leaderAt)
  }
  t.strictSame(leaders([3], [1]), [-1, -1, 2])
  t.strictSame(leaders([3], [3]), [-1, -1, 2])
  t.strictSame(leaders([], [1]), [2, 2, 2], 'no replica is absent')
  t.strictSame(leaders([3], []), [-1, 2, 2], 'after storage recover')
})

t.test('a limit of 0 on the wait gives up absent replicas at once, but lets running ones report', async (t) => {
  const { report, leaderAt } = recovering([1], { 'odradek.unclean.recovery.max.wait.ms': 0 })
  report(2)
  t.strictSame([0, 4999, 5000].map(leaderAt), [-1, -1, 2])
  report(3, { endOffset: 11 })
  t.equal(leaderAt(0), 3)
})
