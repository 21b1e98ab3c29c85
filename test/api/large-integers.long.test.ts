import t from 'tap'
import { API_KEY, type ApiKey, apiByKey } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { extremeRequest, KNOWN } from './extreme-requests.ts'
import { batchOf, requestBytes, SERVED, TestBroker } from './harness.ts'

const LARGE = 2n ** 60n + 1n
const config = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 }

t.test(
  'every API sends a response, rather than closing the connection, when the int64 fields of a request exceed 2^53',
  async (t) => {
    const broker = await TestBroker.start(t, { config, topics: [KNOWN] })
    await broker.send(API_KEY.FIND_COORDINATOR, 4, { keyType: 0, coordinatorKeys: [KNOWN] })
    for (const [key, [oldest, newest]] of Object.entries(SERVED)) {
      const api = apiByKey(Number(key) as ApiKey)
      for (const version of new Set([oldest, Math.min(oldest + 2, newest), newest])) {
        const [large, negative] = [LARGE, -LARGE].map(
          (int64) => extremeRequest(api.request, version, { int64 }) as never,
        )
        if (requestBytes(api.key, version, large!).equals(requestBytes(api.key, version, negative!))) continue
        const wire = await broker.connect()
        for (const request of [large!, negative!]) await t.resolves(wire.send(api.key, version, request), api.name)
      }
    }
  },
)

t.test(
  'a fetch at an offset beyond 2^53 fails with OFFSET_OUT_OF_RANGE, but a commit of such an offset stores the exact value',
  async (t) => {
    const options = { config, topics: ['a'], dataDir: t.testdir() }
    const first = await TestBroker.start(t, options)
    await first.produce('a', 0, batchOf(['value']))
    t.equal((await first.fetch('a', 0, 2 ** 60)).errorCode, ErrorCode.OFFSET_OUT_OF_RANGE)
    const deleting = { topics: [{ name: 'a', partitions: [{ partitionIndex: 0, offset: 2 ** 60 }] }], timeoutMs: 1000 }
    const deleted = await first.send(API_KEY.DELETE_RECORDS, 2, deleting)
    t.equal(deleted.topics[0]!.partitions[0]!.errorCode, ErrorCode.OFFSET_OUT_OF_RANGE)

    await first.send(API_KEY.FIND_COORDINATOR, 4, { keyType: 0, coordinatorKeys: ['g'] })
    const partitions = [{ partitionIndex: 0, committedOffset: LARGE, committedMetadata: '' }]
    const commit = { groupId: 'g', topics: [{ name: 'a', partitions }] }
    t.equal((await first.send(API_KEY.OFFSET_COMMIT, 2, commit)).topics[0]!.partitions[0]!.errorCode, 0)
    await first.stop()

    const second = await TestBroker.start(t, options)
    const { wire } = second
    const asking = { groupId: 'g', topics: [{ name: 'a', partitionIndexes: [0] }] }
    let frame: Buffer
    do {
      wire.write(requestBytes(API_KEY.OFFSET_FETCH, 1, asking))
      frame = await wire.frame()
    } while (frame.readInt16BE(frame.length - 2) !== ErrorCode.NONE)
    // The last 12 bytes of the response are the offset (8 bytes), an empty metadata string (2) and the error code (2).
    t.equal(frame.readBigInt64BE(frame.length - 12), LARGE)
    await second.stop()
  },
)
