import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { batchOf, TestBroker, versionsOf } from './harness.ts'

const LATEST = -1
const EARLIEST = -2
const MAX_TIMESTAMP = -3
const EARLIEST_LOCAL = -4
const LATEST_TIERED = -5
const EARLIEST_PENDING_UPLOAD = -6

t.test('ListOffsets', async (t) => {
  const broker = await TestBroker.start(t, { topics: { t: {}, empty: {} } })
  const base = Date.now() - 10_000
  for (const after of [0, 2000, 1000]) {
    await broker.produce('t', 0, batchOf([`at ${after}`], { timestamp: base + after }))
  }
  const ask = async (
    version: number,
    timestamp: number,
    { topic = 't', partition = 0, isolationLevel = 0, currentLeaderEpoch = -1 } = {},
  ) => {
    const partitions = [{ partitionIndex: partition, timestamp: BigInt(timestamp), currentLeaderEpoch }]
    const { topics } = await broker.send(API_KEY.LIST_OFFSETS, version, {
      replicaId: -1,
      topics: [{ name: topic, partitions }],
      ...(version >= 2 ? { isolationLevel } : {}),
    })
    const found = topics[0]!.partitions[0]!
    return { ...found, timestamp: Number(found.timestamp) }
  }

  t.test('every version returns the earliest and the latest offset of a partition', async (t) => {
    for (const version of versionsOf(API_KEY.LIST_OFFSETS)) {
      const latest = await ask(version, LATEST)
      const earliest = await ask(version, EARLIEST)
      if (version === 0) {
        t.strictSame([latest.oldStyleOffsets, earliest.oldStyleOffsets], [[3], [0]])
        continue
      }
      t.match(latest, { errorCode: 0, offset: 3, timestamp: -1, leaderEpoch: version < 4 ? -1 : 0 }, `v${version}`)
      t.match(earliest, { errorCode: 0, offset: 0, timestamp: -1, leaderEpoch: version < 4 ? -1 : 0 }, `v${version}`)
    }
  })

  t.test('with READ_COMMITTED, a request for the latest offset returns the last stable offset', async (t) => {
    t.equal((await ask(5, LATEST, { isolationLevel: 1 })).offset, 3)
  })

  t.test(
    'without tiered storage, EARLIEST_LOCAL returns the log start offset, while LATEST_TIERED and EARLIEST_PENDING_UPLOAD return -1',
    async (t) => {
      t.match(await ask(8, EARLIEST_LOCAL), { errorCode: 0, offset: 0 })
      t.match(await ask(9, LATEST_TIERED), { errorCode: 0, offset: -1, timestamp: -1, leaderEpoch: -1 })
      t.match(await ask(11, EARLIEST_PENDING_UPLOAD), { errorCode: 0, offset: -1, timestamp: -1 }, 'KIP-1023')
    },
  )

  t.test('MAX_TIMESTAMP returns the offset of the record with the largest timestamp', async (t) => {
    t.match(await ask(7, MAX_TIMESTAMP), { errorCode: 0, offset: 1, timestamp: base + 2000 })
    t.match(await ask(7, MAX_TIMESTAMP, { topic: 'empty' }), { errorCode: 0, offset: -1, timestamp: -1 })
  })

  t.test(
    'a special timestamp, such as MAX_TIMESTAMP, is refused in API versions that do not define that timestamp',
    async (t) => {
      const { UNSUPPORTED_VERSION } = ErrorCode
      t.equal((await ask(6, MAX_TIMESTAMP)).errorCode, UNSUPPORTED_VERSION)
      t.equal((await ask(7, EARLIEST_LOCAL)).errorCode, UNSUPPORTED_VERSION)
      t.equal((await ask(8, LATEST_TIERED)).errorCode, UNSUPPORTED_VERSION)
      t.equal((await ask(10, EARLIEST_PENDING_UPLOAD)).errorCode, UNSUPPORTED_VERSION)
      t.equal((await ask(11, -7)).errorCode, UNSUPPORTED_VERSION)
    },
  )

  t.test('a lookup by timestamp finds the first record at or after that timestamp', async (t) => {
    t.match(await ask(1, 0), { errorCode: 0, offset: 0, timestamp: base })
    t.match(await ask(5, base + 1), { errorCode: 0, offset: 1, timestamp: base + 2000, leaderEpoch: 0 })
    t.match(await ask(5, base + 2001), { errorCode: 0, offset: -1, timestamp: -1 })
  })

  t.test(
    'a request fails for an unknown topic, for an unknown partition, and for a leader epoch newer than that of the broker',
    async (t) => {
      t.equal((await ask(5, LATEST, { topic: 'none' })).errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      t.equal((await ask(5, LATEST, { partition: 9 })).errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      t.equal((await ask(5, LATEST, { currentLeaderEpoch: 3 })).errorCode, ErrorCode.UNKNOWN_LEADER_EPOCH)
    },
  )
})
