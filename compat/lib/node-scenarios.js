// The scenarios that kafkajs and @platformatic/kafka have in common. The test suite of each library passes in an
// adapter object, `client`, with these members:
// - `codecs` lists the compression codecs to test.
// - `missing` is a message that says why the other codecs cannot be loaded.
// - `createTopic(bootstrap, topic, partitions, config)` creates a topic.
// - `endOffset(bootstrap, topic)` returns the end offset of partition 0.
// - `offsetAt(bootstrap, topic, timestamp)` looks up an offset by timestamp.
// - `committed(bootstrap, groupId, topic)` returns the committed offsets, in the order of the partitions.
// - `producer(bootstrap, { idempotent, retries, autoCreate })` returns a producer with `send` and `close` methods. Its
//   `send({ topic, messages, codec, acks })` resolves with the base offsets.
// - `read({ bootstrap, topic, count, settleMs, groupId, fromEnd, onReady, seek })` returns records. Their offsets and
//   timestamps are numbers, and their keys and values are Buffers or null.
// - `member(bootstrap, groupId, topic, sink, options)` returns a group member with `assigned` and `leave` methods.
// - `errorNames(error)` returns the names of the Kafka error codes in an error.
// - `checkStableGroup({ bootstrap, groupId, members })` checks how the admin client describes a stable group.
// - `checkEmptyGroup({ bootstrap, groupId })` does the same for an empty group, and then deletes the group.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually, Skip, scenario } from './runner.js'
import { batchesOnDisk } from './segments.js'

const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd']
const LONG = { deadlineMs: 120_000 }

const times = (count, make) => Array.from({ length: count }, (_, i) => make(i))
export const values = (received) => received.map(({ value }) => value?.toString() ?? null)
export const numbered = (count, prefix = 'm') => times(count, (i) => ({ value: `${prefix}${i}`, partition: 0 }))

/**
 * Returns a function that checks that each partition has one owner, and that all members own the same number of
 * partitions.
 */
export const sharedEvenly = (members, partitions) => () => {
  const all = members.flatMap((each) => each.assigned())
  return (
    all.length === partitions &&
    new Set(all).size === partitions &&
    members.every((each) => each.assigned().length === partitions / members.length)
  )
}

export function commonScenarios(client) {
  const produce = async ({ bootstrap, options, ...request }) => {
    const producer = await client.producer(bootstrap, options)
    try {
      return await producer.send(request)
    } finally {
      await producer.close()
    }
  }
  for (const add of [producing, consuming, records, groups]) add({ ...client, produce })
}

function producing({ codecs, missing, createTopic, endOffset, producer, produce, read, errorNames }) {
  scenario('topics: the first use creates the topic (auto.create.topics.enable)', async ({ bootstrap, unique }) => {
    const topic = unique('auto')
    await produce({ bootstrap, topic, messages: numbered(3), options: { autoCreate: true } })
    assert.deepEqual(values(await read({ bootstrap, topic, count: 3 })), ['m0', 'm1', 'm2'])
  })

  for (const codec of CODECS) {
    scenario(`produce: ${codec}, with acks 0, 1 and all`, async ({ bootstrap, broker, unique }) => {
      if (!codecs.includes(codec)) throw new Skip(missing)
      const topic = unique(`codec-${codec}`)
      await createTopic(bootstrap, topic)
      const filler = 'abcdefghij'.repeat(50)
      const sent = []
      for (const acks of [0, 1, -1]) {
        const messages = times(40, (i) => ({ key: `k${i}`, value: `${acks}:${i}:${filler}`, partition: 0 }))
        const offsets = await produce({ bootstrap, topic, messages, codec, acks })
        if (acks !== 0) assert.deepEqual(offsets, [sent.length])
        sent.push(...messages)
        await eventually('the records are in the log', async () => (await endOffset(bootstrap, topic)) === sent.length)
      }
      const received = await read({ bootstrap, topic, count: sent.length, settleMs: 200 })
      assert.deepEqual(
        received.map(({ offset, key, value }) => [offset, key.toString(), value.toString()]),
        sent.map(({ key, value }, offset) => [offset, key, value]),
      )
      if (!broker.dataDir) return
      assert.deepEqual(
        batchesOnDisk(broker.dataDir, topic).map((batch) => [
          batch.baseOffset,
          batch.magic,
          batch.codec,
          batch.records,
        ]),
        [0, 40, 80].map((base) => [base, 2, codec, 40]),
      )
    })
  }

  scenario('produce: a message that is too large is refused, and the next is taken', async ({ bootstrap, unique }) => {
    const topic = unique('refused')
    await createTopic(bootstrap, topic, 1, { 'max.message.bytes': '2000' })
    const { send, close } = await producer(bootstrap, { retries: 0 })
    const sendBytes = (bytes) => send({ topic, messages: [{ value: randomBytes(bytes), partition: 0 }] })
    try {
      await assert.rejects(sendBytes(4000), (error) => errorNames(error).includes('MESSAGE_TOO_LARGE'))
      assert.deepEqual(await sendBytes(1000), [0])
    } finally {
      await close()
    }
  })
}

function consuming({ codecs, createTopic, offsetAt, produce, read }) {
  scenario('consume: from the beginning, from the end, from an offset', async ({ bootstrap, unique }) => {
    const topic = unique('positions')
    await createTopic(bootstrap, topic, 2)
    const messages = [0, 1].flatMap((partition) => times(50, (i) => ({ value: `p${partition}-${i}`, partition })))
    await produce({ bootstrap, topic, messages })
    assert.deepEqual(
      values(await read({ bootstrap, topic, count: 100, settleMs: 200 })).sort(),
      values(messages).sort(),
    )

    const onReady = () => produce({ bootstrap, topic, messages: numbered(5, 'new') })
    const late = await read({ bootstrap, topic, count: 5, fromEnd: true, settleMs: 200, onReady })
    assert.deepEqual(values(late), values(numbered(5, 'new')))

    const seek = [52, 47].map((offset, partition) => ({ partition, offset }))
    const received = await read({ bootstrap, topic, count: 6, seek, settleMs: 200 })
    assert.deepEqual(received.map(({ partition, offset, value }) => `${partition}/${offset}/${value}`).sort(), [
      '0/52/new2',
      '0/53/new3',
      '0/54/new4',
      '1/47/p1-47',
      '1/48/p1-48',
      '1/49/p1-49',
    ])
  })

  scenario('consume: from a timestamp', async ({ bootstrap, unique }) => {
    const topic = unique('time')
    await createTopic(bootstrap, topic)
    const start = Date.now() - 3_600_000
    const sent = numbered(100).map((message, i) => ({ ...message, timestamp: start + i * 1000 }))
    for (let batch = 0; batch < 5; batch++) {
      const messages = sent.slice(batch * 20, batch * 20 + 20)
      await produce({ bootstrap, topic, messages, codec: codecs[batch % codecs.length] })
    }
    const after = (ms) => offsetAt(bootstrap, topic, start + ms)
    assert.equal(await after(0), 0)
    assert.equal(await after(33_000), 33, 'inside a compressed batch')
    assert.equal(await after(46_500), 47, 'between two records: the later record')
    assert.equal(await after(-1_000_000), 0, 'before the first')
    const seek = [{ partition: 0, offset: await after(75_000) }]
    const received = await read({ bootstrap, topic, count: 25, seek, settleMs: 200 })
    assert.deepEqual(
      received.map(({ value, timestamp }) => [value.toString(), timestamp]),
      sent.slice(75).map(({ value, timestamp }) => [value, timestamp]),
    )
  })
}

function records({ codecs, createTopic, producer, produce, read }) {
  scenario('records: headers, null and empty keys and values, and all byte values', async ({ bootstrap, unique }) => {
    const topic = unique('records')
    await createTopic(bootstrap, topic)
    const everyByte = Buffer.from(times(256, (i) => i))
    const messages = [
      { key: null, value: null },
      { key: '', value: '' },
      { key: 'only key', value: null },
      { key: null, value: 'only value' },
      { key: everyByte, value: everyByte, headers: { bytes: everyByte, text: 'Grüße aus Prag', empty: '' } },
      { key: 'k'.repeat(300), value: 'v'.repeat(70_000), headers: { long: 'h'.repeat(40_000) } },
    ].map((message) => ({ headers: {}, ...message, partition: 0 }))
    for (const codec of codecs) await produce({ bootstrap, topic, messages, codec })
    const received = await read({ bootstrap, topic, count: messages.length * codecs.length, settleMs: 200 })
    assert.equal(received.length, messages.length * codecs.length)
    const bytes = (value) => (value === null ? null : Buffer.from(value))
    for (const [index, { key, value, headers }] of received.entries()) {
      const sent = messages[index % messages.length]
      const wanted = Object.fromEntries(Object.entries(sent.headers).map(([name, content]) => [name, bytes(content)]))
      assert.deepEqual([key, value, headers], [bytes(sent.key), bytes(sent.value), wanted], `message ${index}`)
    }
  })

  scenario(
    'records: messages of 10 MB, compressed and uncompressed, can be read with default limits',
    async ({ bootstrap, unique }) => {
      const topic = unique('large')
      await createTopic(bootstrap, topic, 1, { 'max.message.bytes': String(24 * 1024 * 1024) })
      const value = randomBytes(10 * 1024 * 1024)
      await produce({ bootstrap, topic, messages: [{ key: 'plain', value, partition: 0 }] })
      await produce({ bootstrap, topic, messages: [{ key: 'small', value: 'between', partition: 0 }] })
      await produce({ bootstrap, topic, messages: [{ key: 'gzip', value, partition: 0 }], codec: 'gzip' })
      const received = await read({ bootstrap, topic, count: 3 })
      assert.deepEqual(
        received.map(({ key }) => key.toString()),
        ['plain', 'small', 'gzip'],
      )
      assert(received[0].value.equals(value) && received[2].value.equals(value), 'the values are unchanged')
    },
    LONG,
  )

  for (const idempotent of [false, true]) {
    scenario(
      `records: 10,000 messages${idempotent ? ' of an idempotent producer' : ''} arrive once and in order`,
      async ({ bootstrap, broker, unique }) => {
        const topic = unique('ten-thousand')
        const partitions = 4
        await createTopic(bootstrap, topic, partitions)
        const sent = times(10_000, (i) => ({ key: `key-${i % 97}`, value: String(i), partition: i % partitions }))
        const { send, close } = await producer(bootstrap, { idempotent })
        let batches = 0
        for (let at = 0, n = 0; at < sent.length; n++) {
          const messages = sent.slice(at, at + 1 + ((n * 37) % 250))
          await send({ topic, messages, acks: n % 2 && !idempotent ? 1 : -1, codec: codecs[n % codecs.length] })
          at += messages.length
          if (messages.some(({ partition }) => partition === 0)) batches++
        }
        await close()
        const received = await read({ bootstrap, topic, count: sent.length, settleMs: 500 })
        const isIn = (index) => (each) => each.partition === index
        for (let partition = 0; partition < partitions; partition++) {
          assert.deepEqual(
            received.filter(isIn(partition)).map(({ offset, key, value }) => `${offset} ${key} ${value}`),
            sent.filter(isIn(partition)).map(({ key, value }, offset) => `${offset} ${key} ${value}`),
          )
        }
        if (broker.dataDir) assert.equal(batchesOnDisk(broker.dataDir, topic).length, batches)
      },
      LONG,
    )
  }
}

function groups({ createTopic, committed, producer, produce, read, member, checkStableGroup, checkEmptyGroup }) {
  scenario(
    'groups: members join and leave, each partition has one owner, and no message is lost',
    async ({ bootstrap, unique }) => {
      const topic = unique('members')
      const groupId = unique('group')
      const partitions = 6
      await createTopic(bootstrap, topic, partitions)
      const received = []
      let sent = 0
      let isProducing = true
      const { send, close } = await producer(bootstrap)
      const load = (async () => {
        for (; isProducing; await sleep(20)) {
          await send({ topic, messages: times(partitions, (i) => ({ value: String(sent + i), partition: i })) })
          sent += partitions
        }
      })()

      const members = []
      while (members.length < 3) {
        members.push(await member(bootstrap, groupId, topic, received, { commitAtLeave: true }))
        await eventually(`${members.length} members own equal shares`, sharedEvenly(members, partitions))
      }
      await checkStableGroup({ bootstrap, groupId, members })
      const [first, second, third] = members
      await second.leave()
      await eventually('the two remaining members own half each', sharedEvenly([first, third], partitions))
      await first.leave()
      await eventually('the last member owns all', sharedEvenly([third], partitions))

      isProducing = false
      await load
      await close()
      const distinct = () => new Set(values(received)).size
      await eventually(
        () => `every value is read: ${distinct()} of ${sent}`,
        () => distinct() === sent,
      )
      for (const { partition, offset, value } of received) assert.equal(Number(value), offset * partitions + partition)
      await third.leave()
      assert.deepEqual(await committed(bootstrap, groupId, topic), Array(partitions).fill(sent / partitions))
      await checkEmptyGroup({ bootstrap, groupId })
    },
    LONG,
  )

  for (const signal of ['SIGTERM', 'SIGKILL']) {
    scenario(
      `groups: committed offsets survive a restart (${signal}), and reading continues from them`,
      async ({ bootstrap, broker, unique }) => {
        const topic = unique('resume')
        const groupId = unique('group')
        await createTopic(bootstrap, topic, 2)
        const spread = (count, prefix) => times(count, (i) => ({ value: `${prefix}${i}`, partition: i % 2 }))
        const offsets = () => committed(bootstrap, groupId, topic)
        await produce({ bootstrap, topic, messages: spread(200, 'a') })
        const received = []
        const before = await member(bootstrap, groupId, topic, received)
        await eventually('all are committed', async () => (await offsets()).join() === '100,100')
        assert.equal(received.length, 200)
        await before.leave()

        await broker.restart({ signal })
        assert.deepEqual(await eventually('the coordinator has loaded', offsets), [100, 100])
        await produce({ bootstrap, topic, messages: spread(20, 'b') })
        const after = await read({ bootstrap, topic, groupId, count: 20, settleMs: 300 })
        assert.deepEqual(values(after).sort(), values(spread(20, 'b')).sort())
        const all = await read({ bootstrap, topic, count: 220, settleMs: 200 })
        assert.equal(all.length, 220, 'another group still reads all')
      },
      LONG,
    )
  }
}
