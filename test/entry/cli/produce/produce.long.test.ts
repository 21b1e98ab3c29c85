import t from 'tap'
import { TestBroker } from '../../../api/harness.ts'
import { start } from '../../../tools/controls/setup.ts'
import { runCommand } from '../command.ts'

t.test('command-line tools against a running broker', async (t) => {
  // The records are from 1970, and a slow run lasts until the first pass of retention.
  const config = { 'log.retention.ms': -1 }
  const broker = await TestBroker.start(t, {
    config,
    topics: { a: { partitions: 2 }, b: { partitions: 2 }, small: {} },
  })
  const odradek = (line: string, input?: string | Buffer) =>
    runCommand([...line.split(' '), '-b', broker.broker.bootstrapServers], input)
  const printed = async (line: string) => (await odradek(line)).stdout
  const headers = [
    { key: 'h', value: '/w==', valueEncoding: 'base64' },
    { key: 'h', value: null },
  ]
  const first = { topic: 'a', partition: 1, offset: 0, timestamp: 1000 }
  const exported = [
    { ...first, key: 'AP/+', keyEncoding: 'base64', value: null, headers },
    { ...first, offset: 1, timestamp: 3000, key: null, value: 'x\ny', headers: [] },
  ]
    .map((record) => `${JSON.stringify(record)}\n`)
    .join('')

  t.test('records exported by consume are imported by produce byte for byte', async (t) => {
    t.match(await odradek('produce --json', exported), { code: 0 })
    t.equal(await printed('consume a -e --json --read-committed'), exported)
    await odradek('produce b --json', Buffer.from(`\ufeff${exported}\n`.replaceAll('\n', '\r\n'), 'utf16le'))
    t.equal(await printed('consume b -e --json'), exported.replaceAll('"topic":"a"', '"topic":"b"'))
  })

  t.test(
    'if an input line is malformed or names a partition that does not exist, produce reports that line and writes no record',
    async (t) => {
      t.match(await odradek('produce small -J', '{"value":1}\n\n{"value"'), { code: 1, stderr: /line 3 is not JSON/ })
      t.match(await odradek('produce small -J', exported), {
        code: 1,
        stderr: /line 1: .*no partition 1.*--repartition/,
      })
      t.equal(await printed('consume small -e -f %o'), '')
      await odradek('produce small -J --repartition', exported)
      t.equal(await printed('consume small -e -f %o'), '01')
    },
  )

  t.test('consume accepts several topics, an output format, and relative times such as -2h', async (t) => {
    t.equal(await printed('consume a b -e -f %t/%p@%o:%K,%S\\t'), 'a/1@0:3,-1\ta/1@1:-1,3\tb/1@0:3,-1\tb/1@1:-1,3\t')
    t.equal(await printed('consume a b -e -G g -f %t'), 'aabb')
    t.equal(await printed('consume a b -e -G g -f %t'), '')
    t.equal(await printed('consume a --until 2000 -f %T'), '1000')
    t.match(await odradek('consume a -e -f %z'), { code: 1, stderr: /unknown token %z/ })
    await odradek('produce a', 'new\n')
    t.equal(await printed('consume a -e -t -2h'), 'new\n')
  })

  t.test(
    'consume --until does not rewind the offsets of a group that has already read past the given time',
    async (t) => {
      await odradek('topics create past:2')
      const lines = (partition: number) =>
        [1000, 3000].map((timestamp) => JSON.stringify({ partition, timestamp, value: '' })).join('\n')
      await odradek('produce past -J', lines(0))
      t.equal(await printed('consume past -G late -e -f %p@%o,'), '0@0,0@1,')
      await odradek('produce past -J', `${lines(1)}\n{"partition":0,"value":""}`)
      t.equal(await printed('consume past -G late --until 2000 -f %p@%o,'), '1@0,')
      t.equal(await printed('consume past -G late -e -f %p@%o,'), '0@2,1@1,')
    },
  )

  t.test('an empty key separator gives each line an empty key', async (t) => {
    const args = ['produce', 'empty-keys', '-K', '', '-b', broker.broker.bootstrapServers]
    t.strictSame(await runCommand(args, 'a:b\n'), { code: 0, stdout: '', stderr: '' })
    t.equal(await printed('consume empty-keys -e -f %K,%s'), '0,a:b')
  })

  t.test('input with a byte-order mark, in UTF-16 or with CRLF gives the same records as plain UTF-8', async (t) => {
    const clean = 'k\tä\nl\tb\n'
    const utf16 = Buffer.from(`\ufeff${clean}`, 'utf16le')
    const saved = [
      clean,
      `\ufeff${clean}`,
      utf16,
      Buffer.from(utf16).swap16(),
      clean.replaceAll('\n', '\r'),
      `${clean}\r\n`,
    ]
    for (const [index, input] of saved.entries()) {
      t.strictSame(await odradek(`produce text-${index} -K \\t`, input), { code: 0, stdout: '', stderr: '' })
      t.equal(await printed(`consume text-${index} -e -K =`), 'k=ä\nl=b\n')
    }
    t.match(await odradek('produce unmarked', utf16.subarray(2)), {
      stderr: /If it is text in UTF-16, save it as UTF-8/,
    })
    t.match(await odradek('produce small', utf16.subarray(0, -1)), {
      code: 1,
      stderr: /not text in UTF-8, or in UTF-16/,
    })
  })

  t.test(
    '`odradek topics` honours --if-exists and --if-not-exists, and refuses to delete or resize __consumer_offsets without --allow-internal',
    async (t) => {
      t.match(await odradek('topics create a --if-not-exists'), { code: 0 })
      t.match(await odradek('topics delete missing --if-exists'), { code: 0 })
      for (const line of ['delete __consumer_offsets', 'alter __consumer_offsets --partitions 99'])
        t.match(await odradek(`topics ${line}`), { code: 1, stderr: /loses all consumer groups.*--allow-internal/ })
      t.match(await odradek('consume a -o 1 -o 2'), { code: 1, stderr: /--offset is given more than once/ })
    },
  )

  t.test('the error for an invalid reassignment plan says which entry of the plan is invalid', async (t) => {
    const partitions = [0, '1'].map((partition) => ({ topic: 'a', partition, replicas: [1] }))
    const dir = t.testdir({ 'plan.json': JSON.stringify({ partitions }) })
    const args = ['reassign', 'start', '--file', `${dir}/plan.json`, '-b', broker.broker.bootstrapServers]
    t.match(await runCommand(args), { code: 1, stderr: /entry 2 .*"partition" must be a whole number/ })
  })
})

t.test('produce waits for a topic that its request creates, but not if the broker creates none', async (t) => {
  const { broker } = await start(t)
  // Apache Kafka gives this answer until the topic exists.
  const fault = broker.faults.error('Metadata', 'UNKNOWN_TOPIC_OR_PARTITION', { topic: 'new', times: 3 })
  t.match(await runCommand(['produce', 'new', '-b', broker.bootstrapServers], 'a\n'), { code: 0 })
  t.equal(fault.hits, 3)
  t.match(await broker.messages('new'), [{ value: 'a' }])

  const { broker: strict } = await start(t, {}, { config: { 'auto.create.topics.enable': false } })
  const counter = strict.faults.delay('Metadata', 1, { topic: 'new' })
  t.match(await runCommand(['produce', 'new', '-b', strict.bootstrapServers], 'a\n'), { code: 1 })
  t.equal(counter.hits, 1)
})

t.test('with acks=0, a record that is too large takes no other record with it', async (t) => {
  const topics = { small: { partitions: 10, config: { 'max.message.bytes': 2000 } } }
  const { broker } = await start(t, topics)
  const lines = Array.from({ length: 2000 }, (_, at) => 'x'.repeat(at % 500 === 3 ? 3000 : 100))
  t.match(await runCommand(['produce', 'small', '--acks', '0', '-b', broker.bootstrapServers], lines.join('\n')), {
    code: 1,
    stderr: /before this error: 1996\.\nStored: lines 1 to 2000, except lines 4, 504, 1004, 1504\./,
  })
  t.equal((await broker.messages('small')).length, 1996)
})
