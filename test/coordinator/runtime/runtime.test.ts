import t from 'tap'
import { EncodeError, ErrorCode } from '../../../protocol/errors.ts'
import { BatchView } from '../../../protocol/records/batch.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { parseMarker } from '../../../protocol/records/control.ts'
import { buildMessageSet } from '../../../protocol/records/legacy.ts'
import { readRecords } from '../../../protocol/records/record.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import type {
  CoordinatorState,
  Outcome,
  RecordOrigin,
  TransactionalProducer,
} from '../../../src/coordinator/runtime/ports.ts'
import { CoordinatorRuntime } from '../../../src/coordinator/runtime/runtime.ts'
import type { ShardContext } from '../../../src/coordinator/runtime/shard.ts'
import { TimelineMap } from '../../../src/coordinator/runtime/timeline.ts'
import { IN_FLIGHT_LIMITS } from '../../../src/coordinator/runtime/write-queue.ts'
import { ManualTime } from '../../../src/testing/manual-time.ts'
import { MemoryLog } from '../memory-log.ts'

interface Entry {
  key: string
  value: string | null
}

/** A minimal coordinator state: the last value of each key. */
class KeyValueState implements CoordinatorState<Entry> {
  readonly values: TimelineMap<string, string>
  readonly context: ShardContext<Entry>
  readonly events: string[]

  constructor(context: ShardContext<Entry>, events: string[]) {
    this.context = context
    this.values = new TimelineMap(context.timeline)
    this.events = events
  }

  replay({ key, value }: Entry, { position, producer }: RecordOrigin): void {
    this.events.push(`replay ${key}@${position}${producer ? ` of ${producer.producerId}` : ''}`)
    if (value === null) this.values.delete(key)
    else this.values.set(key, value)
  }

  endTransaction({ producerId }: TransactionalProducer, committed: boolean): void {
    this.events.push(`${committed ? 'commit' : 'abort'} ${producerId}`)
  }

  loaded(): void {
    this.events.push('loaded')
  }

  reverted(code: ErrorCode): void {
    this.events.push(`reverted ${code}`)
  }

  unloaded(code: ErrorCode): void {
    this.events.push(`unloaded ${code}`)
  }
}

const INVALID = 'invalid'
const MARKER = { producerId: 7, producerEpoch: 3, isCommit: true, coordinatorEpoch: 5, transactionVersion: 2 }

function setUp({ lingerMs = -1, maxBatchBytes = 1048588 } = {}) {
  const log = Object.assign(new MemoryLog(), { maxBatchBytes })
  const time = new ManualTime()
  const events: string[] = []
  const runtime = new CoordinatorRuntime<KeyValueState, Entry>({
    log,
    codec: {
      encode: ({ key, value }) => {
        if (key === INVALID) throw new EncodeError(`${key} cannot be encoded`)
        return { key: Buffer.from(key), value: value === null ? null : Buffer.from(value) }
      },
      decode: (key, value) => {
        if (key[0] === 0x3f) return undefined
        return { key: key.toString(), value: value?.toString() ?? null }
      },
    },
    createState: (context) => new KeyValueState(context, events),
    clock: time,
    timers: time,
    logger: silentLogger,
    lingerMs,
    compression: 0,
    writeTimeoutMs: 5000,
  })
  const write = (...pairs: string[]) =>
    runtime.write<string>(
      0,
      () => ({ records: pairs.map(toEntry), response: 'done' }),
      (code) => `failed ${code}`,
    )
  const view = () =>
    runtime.read<Record<string, string> | number>(
      0,
      ({ values }) => Object.fromEntries(values.entries()),
      (code) => code,
    )
  const committed = () =>
    runtime.read<Record<string, string> | number>(
      0,
      ({ values }) => Object.fromEntries(values.committedEntries()),
      (code) => code,
    )
  const batches = () => log.batches.get(0)!.map((batch) => BatchView.at(batch))
  return { log, time, events, runtime, write, view, committed, batches }
}

/** Parses 'key=value', or 'key' for a tombstone. */
function toEntry(pair: string): Entry {
  const [key, value] = pair.split('=')
  return { key: key!, value: value ?? null }
}

/** Returns an object whose `value` is set when the promise resolves. */
function watch<T>(promise: Promise<T>): { value: T | undefined } {
  const seen: { value: T | undefined } = { value: undefined }
  void promise.then((value) => {
    seen.value = value
  })
  return seen
}

t.test(
  'writes in the same event loop iteration form one batch, and their responses wait until it is committed',
  async (t) => {
    const { log, time, runtime, write, view, committed, batches } = setUp()
    await runtime.onElection(0, 1)
    log.isHeld = true
    const replies = [watch(write('a=1')), watch(write('b=2', 'a=3'))]
    t.same(view(), { a: '3', b: '2' })
    t.same(committed(), {})
    await time.settle()
    t.equal(log.waiting, 1)
    const [batch] = batches()
    t.match(batch, {
      producerId: -1,
      producerEpoch: -1,
      baseSequence: 0,
      recordCount: 3,
      isTransactional: false,
      codec: 0,
    })
    t.equal(batch!.verifyCrc(), true)
    t.same(
      [...readRecords(batch!)].map(({ key, value, timestamp }) => [key?.toString(), value?.toString(), timestamp]),
      [
        ['a', '1', time.wallMs()],
        ['b', '2', time.wallMs()],
        ['a', '3', time.wallMs()],
      ],
    )
    t.same(replies, [{ value: undefined }, { value: undefined }])
    log.commitNext()
    await time.settle()
    t.same(replies, [{ value: 'done' }, { value: 'done' }])
    t.same(committed(), { a: '3', b: '2' })
  },
)

t.test(
  'writes that arrive while one batch is uncommitted go into a second batch, which is appended without waiting for the first batch to commit',
  async (t) => {
    const { log, time, runtime, write, committed, batches } = setUp()
    await runtime.onElection(0, 1)
    log.isHeld = true
    const first = watch(write('a=1'))
    await time.settle()
    const second = watch(write('b=1'))
    const third = watch(write('c=1'))
    await time.settle()
    t.equal(log.waiting, 2)
    log.commitNext()
    await time.settle()
    t.same([first.value, second.value], ['done', undefined])
    t.same(committed(), { a: '1' })
    t.equal(log.waiting, 1)
    log.commitNext()
    await time.settle()
    t.same([second.value, third.value], ['done', 'done'])
    t.same(
      batches().map(({ recordCount }) => recordCount),
      [1, 2],
    )
  },
)

t.test('writes are collected into one batch until the linger time has passed', async (t) => {
  const { log, time, runtime, write, batches } = setUp({ lingerMs: 10 })
  await runtime.onElection(0, 1)
  void write('a=1')
  await time.run(9)
  t.equal(log.batches.has(0), false)
  void write('b=1')
  await time.run(1)
  t.same(
    batches().map(({ recordCount }) => recordCount),
    [2],
  )
})

t.test('a failed append reverts the state changes of all uncommitted records', async (t) => {
  const { log, time, events, runtime, write, view } = setUp()
  await runtime.onElection(0, 1)
  await Promise.all([write('a=1'), time.settle()])
  log.isHeld = true
  const inFlight = watch(write('a=2', 'b=2'))
  await time.settle()
  const gathering = watch(write('c=3'))
  t.same(view(), { a: '2', b: '2', c: '3' })
  log.rejectNext(ErrorCode.NOT_ENOUGH_REPLICAS)
  await time.settle()
  t.same(view(), { a: '1' })
  t.same([inFlight.value, gathering.value], ['failed 19', 'failed 19'])
  t.equal(events.at(-1), 'reverted 19')
  log.isHeld = false
  t.equal((await Promise.all([write('d=4'), time.settle()]))[0], 'done')
  t.same(view(), { a: '1', d: '4' })
})

t.test(
  'a batch that the log refuses is reverted with all later batches, while earlier batches are still committed',
  async (t) => {
    const { log, time, runtime, write, view, committed, batches } = setUp()
    await runtime.onElection(0, 1)
    log.isHeld = true
    const inFlight = watch(write('a=1'))
    await time.settle()
    log.failNext = ErrorCode.NOT_ENOUGH_REPLICAS
    const refused = watch(write('a=2'))
    const later = watch(runtime.endTransaction(0, MARKER))
    await time.settle()
    t.same([inFlight.value, refused.value, later.value], [undefined, 'failed 19', 19])
    t.same([view(), committed()], [{ a: '1' }, {}])
    log.commitNext()
    await time.settle()
    t.same([inFlight.value, committed(), batches().length], ['done', { a: '1' }, 1])
  },
)

t.test(
  'the batches and markers of many transactions are appended without waiting for earlier batches to commit',
  async (t) => {
    const { log, time, runtime } = setUp()
    await runtime.onElection(0, 1)
    log.isHeld = true
    for (let producerId = 0; producerId < 150; producerId++) {
      const producer = { producerId, producerEpoch: 0, proof: {} }
      void runtime.write(0, () => ({ records: [toEntry('a=1')], response: '', producer }), String)
      void runtime.endTransaction(0, { ...MARKER, producerId })
    }
    await time.settle()
    t.equal(log.waiting, 300)
  },
)

t.test(
  'a new batch is not appended while too many earlier batches are uncommitted, and is dropped if it times out during that wait',
  async (t) => {
    const { log, time, runtime, write, view, batches } = setUp()
    await runtime.onElection(0, 1)
    log.isHeld = true
    for (let count = 0; count < IN_FLIGHT_LIMITS.batches; count++) void runtime.endTransaction(0, MARKER)
    const refused = watch(write('a=1'))
    await time.run(5000)
    t.same([refused.value, view()], ['failed 7', {}])
    void write('b=1')
    await time.settle()
    t.equal(batches().length, IN_FLIGHT_LIMITS.batches)
    log.commitNext()
    await time.settle()
    const last = batches().slice(IN_FLIGHT_LIMITS.batches)
    t.same(
      last.flatMap((batch) => [...readRecords(batch)].map(({ key }) => String(key))),
      ['b'],
    )
  },
)

t.test('a batch does not time out while it only waits for the linger time to end', async (t) => {
  const { time, runtime, write } = setUp({ lingerMs: 6000 })
  await runtime.onElection(0, 1)
  const reply = watch(write('a=1'))
  await time.run(6000)
  t.equal(reply.value, 'done')
})

t.test(
  'a write without records waits for earlier writes to be committed, and times out if they are stuck in replication',
  async (t) => {
    const { log, time, runtime, write } = setUp()
    await runtime.onElection(0, 1)
    log.isHeld = true
    void write('a=1')
    await time.run(6000)
    const behind = watch(write())
    await time.run(5000)
    t.equal(behind.value, 'failed 7')
  },
)

t.test(
  'after an append with an unknown outcome, the coordinator reloads the state of the partition from the log',
  async (t) => {
    const { log, time, events, runtime, write, view } = setUp()
    await runtime.onElection(0, 1)
    log.isHeld = true
    const stays = watch(write('a=1'))
    await time.settle()
    log.rejectNext(ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, false)
    await time.settle()
    t.equal(stays.value, 'failed 20')
    t.same(view(), { a: '1' })
    const lost = watch(write('b=1'))
    await time.settle()
    log.rejectNext(ErrorCode.REQUEST_TIMED_OUT, true)
    await time.settle()
    t.equal(lost.value, 'failed 7')
    t.same(view(), { a: '1' })
    t.same(
      events.filter((event) => event.includes('load')),
      ['loaded', 'unloaded 20', 'loaded', 'unloaded 7', 'loaded'],
    )
  },
)

t.test(
  'the records of a write can still be committed after the write has been answered with a timeout error',
  async (t) => {
    const { log, time, runtime, write, committed } = setUp()
    await runtime.onElection(0, 1)
    log.isHeld = true
    const reply = watch(write('a=1'))
    await time.run(4999)
    t.equal(reply.value, undefined)
    await time.run(1)
    t.equal(reply.value, 'failed 7')
    log.commitNext()
    await time.settle()
    t.same(committed(), { a: '1' })
  },
)

t.test('if a record cannot be encoded, all records of the operation are refused', async (t) => {
  const { time, runtime, write, view, events, batches } = setUp()
  await runtime.onElection(0, 1)
  t.equal(await write('a=1', `${INVALID}=2`), `failed ${ErrorCode.UNKNOWN_SERVER_ERROR}`)
  t.ok(events.includes(`reverted ${ErrorCode.UNKNOWN_SERVER_ERROR}`))
  const next = watch(write('b=3'))
  await time.settle()
  t.equal(next.value, 'done')
  t.same(view(), { b: '3' })
  t.equal(batches().length, 1)
})

t.test(
  'an operation whose records exceed the maximum batch size is refused, and a new batch is started when the current one is full',
  async (t) => {
    const { time, runtime, write, view, events, batches } = setUp({ maxBatchBytes: 61 + 3 * 40 })
    await runtime.onElection(0, 1)
    const replies = [write('a=1', `b=${'1'.repeat(110)}`), write('e=1', 'f=1'), write('g=1', 'h=1')].map(watch)
    await time.settle()
    t.same(
      replies.map(({ value }) => value),
      ['failed 10', 'done', 'done'],
    )
    t.same(Object.keys(view() as object), ['e', 'f', 'g', 'h'])
    t.ok(events.includes(`reverted ${ErrorCode.MESSAGE_TOO_LARGE}`), 'state that depends on the records is removed')
    t.same(
      batches().map(({ recordCount }) => recordCount),
      [2, 2],
    )
  },
)

t.test('records that need not be atomic are split into several batches', async (t) => {
  const { time, runtime, batches } = setUp({ maxBatchBytes: 61 + 3 * 40 })
  await runtime.onElection(0, 1)
  const records = Array.from({ length: 8 }, (_, i) => ({ key: `k${i}`, value: 'v' }))
  const reply = watch(runtime.write(0, () => ({ records, response: 'done', isDivisible: true }), String))
  await time.settle()
  t.equal(reply.value, 'done')
  t.same(
    batches().map(({ recordCount }) => recordCount),
    [3, 3, 2],
  )
})

t.test('the records of a transactional producer are written in a batch of their own', async (t) => {
  const { log, time, runtime, write, batches, events } = setUp()
  await runtime.onElection(0, 1)
  const producer = { producerId: 7, producerEpoch: 2, proof: { verification: 'yes' } }
  void write('a=1')
  void runtime.write(0, () => ({ records: [toEntry('b=1')], response: '', producer }), String)
  void write('c=1')
  await time.settle()
  t.match(batches(), [
    { producerId: -1, isTransactional: false },
    { producerId: 7, producerEpoch: 2, baseSequence: 0, isTransactional: true },
    { producerId: -1, isTransactional: false },
  ])
  t.ok(events.includes('replay b@1 of 7'))
  t.same(log.proofs, [{ verification: 'yes' }])
})

t.test('a transaction marker is written and applied in order with the writes before and after it', async (t) => {
  const { log, time, runtime, write, batches, events } = setUp()
  await runtime.onElection(0, 1)
  log.isHeld = true
  void write('a=1')
  const marked = watch(runtime.endTransaction(0, MARKER))
  void write('c=1')
  t.same(events, ['loaded', 'replay a@0', 'commit 7', 'replay c@1'])
  await time.settle()
  log.commitNext()
  await time.settle()
  t.equal(marked.value, undefined, 'not committed yet')
  log.commitNext()
  await time.settle()
  t.equal(marked.value, ErrorCode.NONE)
  t.match(batches(), [{ isControl: false }, { isControl: true, producerId: 7, producerEpoch: 3 }, { isControl: false }])
  t.same(log.proofs, [{ transactionVersion: 2 }])
  const [record] = readRecords(batches()[1]!)
  t.same(parseMarker(record!), { isCommit: true, coordinatorEpoch: 5 })

  const other = setUp()
  t.equal(await other.runtime.endTransaction(0, MARKER), ErrorCode.NOT_COORDINATOR)
  void other.runtime.onElection(0, 1)
  t.equal(await other.runtime.endTransaction(0, MARKER), ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
})

t.test(
  "a transactional write that the log rejects with a fencing error leaves the coordinator's state unchanged, and an earlier pending write still succeeds",
  async (t) => {
    const { log, time, runtime, write, events } = setUp()
    await runtime.onElection(0, 1)
    const before = watch(write('a=1'))
    log.refusal = ErrorCode.TRANSACTION_COORDINATOR_FENCED
    t.equal(await runtime.endTransaction(0, MARKER), ErrorCode.TRANSACTION_COORDINATOR_FENCED)
    const producer = { producerId: 7, producerEpoch: 2, proof: {} }
    const refused = runtime.write(0, () => ({ records: [toEntry('b=1')], response: 'done', producer }), String)
    t.equal(await refused, String(ErrorCode.TRANSACTION_COORDINATOR_FENCED))
    await time.settle()
    t.equal(before.value, 'done')
    t.same(events, ['loaded', 'replay a@0'])
  },
)

t.test(
  'if appending a transactional batch fails unexpectedly, the writes queued behind that batch fail with a retriable error',
  async (t) => {
    const { log, time, runtime, write, view } = setUp()
    await runtime.onElection(0, 1)
    log.failNext = ErrorCode.INVALID_PRODUCER_EPOCH
    const marked = watch(runtime.endTransaction(0, MARKER))
    const other = watch(write('a=1'))
    await time.settle()
    t.equal(marked.value, ErrorCode.INVALID_PRODUCER_EPOCH)
    t.equal(other.value, `failed ${ErrorCode.COORDINATOR_LOAD_IN_PROGRESS}`)
    t.same(view(), {})
  },
)

t.test('a write operation that produces no records is answered only when earlier writes are committed', async (t) => {
  const { log, time, runtime, write } = setUp()
  await runtime.onElection(0, 1)
  const alone = watch(write())
  await time.settle()
  t.equal(alone.value, 'done')
  log.isHeld = true
  void write('a=1')
  const behind = watch(write())
  await time.settle()
  t.equal(behind.value, undefined)
  log.commitNext()
  await time.settle()
  t.equal(behind.value, 'done')
})

t.test(
  'the completion callback of an operation gets the error code of the write, and can write more records',
  async (t) => {
    const { log, time, runtime, view } = setUp()
    await runtime.onElection(0, 1)
    const codes: ErrorCode[] = []
    const operation = (): Outcome<Entry, string> => ({
      records: [toEntry('a=1')],
      response: 'done',
      settled: (code) => {
        codes.push(code)
        return { records: [toEntry(`b=${code}`)], response: undefined }
      },
    })
    void runtime.write(0, operation, String)
    await time.settle()
    t.same(view(), { a: '1', b: '0' })
    log.failNext = ErrorCode.NOT_LEADER_OR_FOLLOWER
    void runtime.write(0, operation, String)
    await time.settle()
    t.same(view(), { a: '1', b: '6' })
    t.same(codes, [0, 6])
  },
)

t.test(
  'operations fail while their partition is loading, and also on a broker that does not lead the partition',
  async (t) => {
    const { log, time, runtime, write, view, events } = setUp()
    t.equal(await write('a=1'), 'failed 16')
    t.equal(view(), 16)
    log.batches.set(0, [buildBatch({ records: [{ timestamp: 0, key: Buffer.from('x'), value: Buffer.from('1') }] })])
    const loading = runtime.onElection(0, 1)
    t.equal(await write('a=1'), 'failed 14')
    t.equal(view(), 14)
    t.same([...runtime.shards()], [{ partition: 0, availability: 14 }])
    await loading
    t.same(view(), { x: '1' })
    t.same([...runtime.shards()], [{ partition: 0, availability: 0 }])
    log.isHeld = true
    const parked = watch(write('a=1'))
    await time.settle()
    runtime.onResignation(0, 2)
    await time.settle()
    t.equal(parked.value, 'failed 16')
    t.equal(view(), 16)
    t.equal(events.at(-1), 'unloaded 16')
    t.equal(time.pending, 0)
  },
)

t.test('the runtime ignores a call of onElection or onResignation that has an outdated leader epoch', async (t) => {
  const { runtime, view, events } = setUp()
  await runtime.onElection(0, 5)
  runtime.onResignation(0, 4)
  t.same(view(), {})
  await runtime.onElection(0, 6)
  t.same(events, ['loaded'])
  runtime.onResignation(0, 7)
  t.equal(view(), 16)
  await runtime.onElection(0, 6)
  t.equal(view(), 16)
  await runtime.onElection(0, 8)
  t.same(view(), {})
  runtime.onResignation(0)
  t.equal(view(), 16)
})

t.test('onElection for a partition that is already loading resolves when the load has finished', async (t) => {
  const { log, runtime, view } = setUp()
  log.batches.set(0, [buildBatch({ records: [{ timestamp: 0, key: Buffer.from('x'), value: Buffer.from('1') }] })])
  void runtime.onElection(0, 1)
  await runtime.onElection(0, 2)
  t.same(view(), { x: '1' })
})

t.test('a coordinator stops loading a partition when it loses the leadership of that partition', async (t) => {
  const { log, runtime, view, events } = setUp()
  log.batches.set(0, [buildBatch({ records: [{ timestamp: 0, key: Buffer.from('x'), value: Buffer.from('1') }] })])
  const loading = runtime.onElection(0, 1)
  runtime.onResignation(0, 2)
  const again = runtime.onElection(0, 3)
  await Promise.all([loading, again])
  t.same(view(), { x: '1' })
  t.same(
    events.filter((event) => event === 'loaded'),
    ['loaded'],
  )
})

t.test(
  'loading replays plain records, transactional records and transaction markers, and skips unknown records',
  async (t) => {
    const { log, runtime, view, events } = setUp()
    const record = (key: string, value: string | null) => ({
      timestamp: 0,
      key: Buffer.from(key),
      value: value === null ? null : Buffer.from(value),
    })
    const marker = Buffer.from([0, 0, 0, 1])
    const producer = { producerId: 9, producerEpoch: 0, baseSequence: 0, isTransactional: true }
    log.batches.set(0, [
      Buffer.concat([
        buildBatch({ baseOffset: 3, records: [record('a', '1'), record('?', '1')] }),
        buildBatch({ baseOffset: 7, records: [record('b', '1'), record('a', null)], ...producer }),
      ]),
      buildBatch({
        baseOffset: 9,
        ...producer,
        baseSequence: -1,
        isControl: true,
        records: [{ timestamp: 0, key: marker, value: marker }],
      }),
    ])
    await runtime.onElection(0, 1)
    t.same(view(), { b: '1' })
    t.same(events, ['replay a@3', 'replay b@7 of 9', 'replay a@8 of 9', 'commit 9', 'loaded'])
  },
)

t.test('a partition whose log cannot be read is unavailable, and is loaded at the next election', async (t) => {
  const { log, runtime, view } = setUp()
  const batch = buildBatch({ records: [{ timestamp: 0, key: Buffer.from('x'), value: Buffer.from('1') }] })
  const damaged = Buffer.from(batch)
  damaged.writeInt32BE(9, 57)
  log.batches.set(0, [damaged])
  await runtime.onElection(0, 1)
  t.equal(view(), ErrorCode.COORDINATOR_NOT_AVAILABLE)
  log.batches.set(0, [batch])
  await runtime.onElection(0, 2)
  t.same(view(), { x: '1' })
})

/** Writes two batches, ends the leadership, and returns a function that flips a bit in the second batch's value. */
async function writeAndResign({ log, time, runtime, write }: ReturnType<typeof setUp>): Promise<() => void> {
  await runtime.onElection(0, 1)
  for (const pair of ['a=1', 'b=2']) await Promise.all([write(pair), time.run(1)])
  runtime.onResignation(0, 2)
  const batch = log.batches.get(0)![1]!
  return () => void batch.writeUInt8(batch.at(-2)! ^ 1, batch.length - 2)
}

t.test('a partition with a wrong checksum serves nothing, and is loaded once its log is repaired', async (t) => {
  const parts = setUp()
  const { time, runtime, write, view } = parts
  const flip = await writeAndResign(parts)
  flip()
  await runtime.onElection(0, 3)
  await time.run(60_000)
  const availability = ErrorCode.COORDINATOR_NOT_AVAILABLE
  t.equal(view(), availability)
  t.equal(await write('c=3'), `failed ${availability}`)
  t.strictSame([...runtime.shards()], [{ partition: 0, availability }], 'listings know that they are incomplete')
  flip()
  await time.run(5000)
  t.strictSame(view(), { a: '1', b: '2' })
})

t.test('a failed load is not repeated after the leadership has ended', async (t) => {
  const parts = setUp()
  const { time, runtime, view } = parts
  const flip = await writeAndResign(parts)
  flip()
  await runtime.onElection(0, 3)
  await runtime.onElection(0, 4)
  runtime.onResignation(0, 5)
  flip()
  await time.run(60_000)
  t.equal(view(), ErrorCode.NOT_COORDINATOR)
})

t.test(
  'a timer runs its operation when due, can be rescheduled or cancelled, and is cancelled when the runtime closes',
  async (t) => {
    const { time, runtime, view } = setUp()
    await runtime.onElection(0, 1)
    const timers = runtime.read(
      0,
      ({ context }) => context.timers,
      () => undefined,
    )!
    const put = (pair: string) => () => ({ records: [toEntry(pair)], response: undefined })
    timers.schedule('a', 100, put('a=1'))
    timers.schedule('b', 100, put('b=1'))
    timers.schedule('c', 100, put('c=1'))
    await time.run(50)
    timers.schedule('a', 100, put('a=2'))
    timers.cancel('b')
    timers.schedule('c', 10, put('c=2'))
    await time.run(10)
    t.same(view(), { c: '2' })
    await time.run(89)
    t.same(view(), { c: '2' })
    await time.run(1)
    t.same(view(), { c: '2', a: '2' })
    timers.schedule('d', 10, put('d=1'))
    runtime.close()
    t.equal(time.pending, 0)
    t.equal(view(), 16)
  },
)

const stored = (key: string, value = '1') => ({ timestamp: 0, key: Buffer.from(key), value: Buffer.from(value) })

t.test('of the control records in a log, only commit and abort markers end a transaction', async (t) => {
  const { log, runtime, events } = setUp()
  const keys = [[0, 0, 0, 0], [0, 0, 0, 1], [0, 0, 0, 2], [0, 0, 0], null]
  log.batches.set(
    0,
    keys.map((key, producerId) => {
      const records = [{ ...stored(''), key: key && Buffer.from(key) }]
      return buildBatch({ producerId, producerEpoch: 0, isTransactional: true, isControl: true, records })
    }),
  )
  await runtime.onElection(0, 1)
  t.same(events, ['abort 0', 'commit 1', 'loaded'])
})

t.test('loading skips a record without a key, and new records have positions after the loaded ones', async (t) => {
  const { log, runtime, events, write } = setUp()
  log.batches.set(0, [buildBatch({ baseOffset: 7, records: [{ ...stored(''), key: null }, stored('a')] })])
  await runtime.onElection(0, 1)
  void write('b=1')
  t.same(events, ['replay a@8', 'loaded', 'replay b@9'])
})

t.test('a partition with an old message format is not served', async (t) => {
  const { log, runtime, view } = setUp()
  log.batches.set(0, [buildMessageSet({ magic: 1, records: [{ ...stored('a'), offset: 0 }] })])
  await runtime.onElection(0, 1)
  t.equal(view(), ErrorCode.COORDINATOR_NOT_AVAILABLE)
})

t.test('a long load yields to the event loop, and goes on only if the node still leads', async (t) => {
  const batches = [stored('a', 'x'.repeat(1 << 20)), stored('b')].map((record, baseOffset) =>
    buildBatch({ baseOffset, records: [record] }),
  )
  for (const resigns of [false, true]) {
    const { log, time, runtime, events } = setUp()
    log.read = async function* () {
      time.soon(() => (resigns ? runtime.onResignation(0, 2) : events.push('other work')))
      yield* batches
    }
    void runtime.onElection(0, 1)
    await new Promise(setImmediate)
    await time.settle()
    t.same(events, ['replay a@0', ...(resigns ? ['unloaded 16'] : ['other work', 'replay b@1', 'loaded'])])
  }
})

t.test('a node that resigns during the last read of a load does not become the coordinator', async (t) => {
  for (const fails of [false, true]) {
    const { log, time, runtime, view } = setUp()
    log.read = async function* () {
      yield buildBatch({ records: [stored('a')] })
      runtime.onResignation(0, 2)
      if (fails) throw new Error('the log is closed')
    }
    await runtime.onElection(0, 1)
    t.same([view(), runtime.isElected(0), time.pending], [ErrorCode.NOT_COORDINATOR, false, 0])
  }
})

t.test('a closed runtime ignores an election', async (t) => {
  const { runtime, view } = setUp()
  runtime.close()
  await runtime.onElection(0, 1)
  t.equal(view(), ErrorCode.NOT_COORDINATOR)
})

t.test(
  'a resignation counts in the epoch of the election, and a recreated partition starts at any epoch',
  async (t) => {
    const { runtime, view } = setUp()
    await runtime.onElection(0, 5)
    runtime.onResignation(0, 5)
    t.equal(view(), ErrorCode.NOT_COORDINATOR)
    runtime.onResignation(0)
    await runtime.onElection(0, 0)
    t.strictSame(view(), {})
  },
)

t.test('transactional records that do not fit into one batch are refused together', async (t) => {
  const { time, runtime, view, batches } = setUp({ maxBatchBytes: 61 + 2 * 34 })
  await runtime.onElection(0, 1)
  const producer = { producerId: 7, producerEpoch: 2, proof: {} }
  const replies = [
    ['a=1', `b=${'1'.repeat(60)}`],
    ['c=1', 'd=1'],
  ].map((pairs) => runtime.write(0, () => ({ records: pairs.map(toEntry), response: 'done', producer }), String))
  await time.settle()
  t.same(await Promise.all(replies), [String(ErrorCode.MESSAGE_TOO_LARGE), 'done'])
  t.same([view(), batches().length], [{ c: '1', d: '1' }, 1])
})

t.test('records in several batches are acknowledged only when the last batch is committed', async (t) => {
  const { log, time, runtime } = setUp({ maxBatchBytes: 61 + 34 })
  await runtime.onElection(0, 1)
  log.isHeld = true
  const records = ['a=1', 'b=1'].map(toEntry)
  const reply = watch(runtime.write(0, () => ({ records, response: 'done', isDivisible: true }), String))
  await time.settle()
  for (const expected of [undefined, 'done']) {
    log.commitNext()
    await time.settle()
    t.equal(reply.value, expected)
  }
})

t.test('after an unexpected error of an append, the write fails and the state is that of the log', async (t) => {
  const { log, time, runtime, write, view } = setUp()
  await runtime.onElection(0, 1)
  const append = log.append.bind(log)
  log.append = (...args) => append(...args).then(() => Promise.reject(new TypeError('a bug')))
  const reply = watch(write('a=1'))
  await time.settle()
  t.same([reply.value, view()], [`failed ${ErrorCode.UNKNOWN_SERVER_ERROR}`, { a: '1' }])
})

t.test('the work of an earlier leadership does not touch the state of a later one', async (t) => {
  const { log, time, runtime, write, view, events } = setUp()
  await runtime.onElection(0, 1)
  const [former] = runtime.states()
  log.isHeld = true
  void write('a=1')
  await time.settle()
  void write('queued=1')
  runtime.onResignation(0, 2)
  await runtime.onElection(0, 3)
  events.length = 0
  former!.context.run(() => ({ records: [toEntry('late=1')], response: undefined }))
  log.rejectNext(ErrorCode.REQUEST_TIMED_OUT, false)
  await time.settle()
  t.same([view(), events, log.waiting], [{ a: '1' }, [], 0])
})
