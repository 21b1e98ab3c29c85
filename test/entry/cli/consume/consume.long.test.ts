import { Kafka, logLevel } from 'kafkajs'
import t, { type Test } from 'tap'
import { batchOf, TestBroker } from '../../../api/harness.ts'
import { Program } from '../../../node/broker-process.ts'
import { runCommand } from '../command.ts'

t.test('consume', async (t) => {
  const topics = { orders: { partitions: 2 }, bytes: {}, shared: { partitions: 4 } }
  const broker = await TestBroker.start(t, { topics })
  const server = ['--bootstrap-server', broker.broker.bootstrapServers]
  for (const value of ['a1', 'a2', 'a3', 'a4']) await broker.produce('orders', 0, batchOf([value]))
  for (const value of ['b1', 'b2']) await broker.produce('orders', 1, batchOf([value]))
  const consumed = async (t: Test, ...args: string[]): Promise<string[]> => {
    const { code, stdout, stderr } = await runCommand(['consume', ...args, ...server])
    t.equal(code, 0, `${args.join(' ')}: ${stderr}`)
    return stdout.split('\n').slice(0, -1).sort()
  }

  t.test('--offset sets the offset at which reading starts in each partition', async (t) => {
    t.strictSame(await consumed(t, 'orders', '-o', '-2', '-e'), ['a3', 'a4', 'b1', 'b2'])
    t.strictSame(await consumed(t, 'orders', '--offset=-3', '-e'), ['a2', 'a3', 'a4', 'b1', 'b2'])
    t.strictSame(await consumed(t, 'orders', '-o', 'beginning', '-e', '-n', '6'), ['a1', 'a2', 'a3', 'a4', 'b1', 'b2'])
    t.strictSame(await consumed(t, 'orders', '-o', 'end', '-e'), [])
    t.strictSame(
      await consumed(t, 'orders', '-o', '3', '-e'),
      ['a4'],
      'a partition that ends before the offset prints nothing',
    )
    t.strictSame(await consumed(t, 'orders:1', '-o', '1', '-e'), ['b2'])
    const wrong = await runCommand(['consume', 'orders', '-o', 'middle', ...server])
    t.match(wrong, { code: 1, stderr: /--offset middle: write beginning, end, an offset, or -5/ })
  })

  t.test(
    'bytes that are not text are printed unchanged, except with --json, which prints them in base64 and marks them as encoded',
    async (t) => {
      const latin1 = Buffer.from('gr\u00fc\u00dfe', 'latin1')
      const produce = new Program({ args: ['produce', 'bytes', '-K', '|', ...server] })
      produce.child.stdin!.end(Buffer.concat([latin1, Buffer.from('|'), latin1, Buffer.from('\nk|Gr\u00fc\u00dfe\n')]))
      t.equal((await produce.exited).code, 0)
      const consume = new Program({ args: ['consume', 'bytes', '-e', '-K', '|', ...server] })
      const chunks: Buffer[] = []
      consume.child.stdout!.setEncoding('latin1').on('data', (text: string) => chunks.push(Buffer.from(text, 'latin1')))
      t.equal((await consume.exited).code, 0)
      const expected = Buffer.concat([latin1, Buffer.from('|'), latin1, Buffer.from('\nk|Gr\u00fc\u00dfe\n')])
      t.strictSame(Buffer.concat(chunks), expected)
      const [first, second] = (await consumed(t, 'bytes', '-e', '--json')).map((line) => JSON.parse(line) as object)
      const base64 = latin1.toString('base64')
      t.match(first, {
        topic: 'bytes',
        offset: 0,
        key: base64,
        keyEncoding: 'base64',
        value: base64,
        valueEncoding: 'base64',
      })
      t.match(second, { topic: 'bytes', offset: 1, key: 'k', value: 'Gr\u00fc\u00dfe' })
      t.notOk('valueEncoding' in second!, 'text is not marked')
    },
  )

  t.test('--group continues at the committed offsets', async (t) => {
    t.strictSame(await consumed(t, 'orders', '--group', 'g', '-o', 'beginning', '-n', '3'), ['a1', 'a2', 'a3'])
    t.strictSame(await consumed(t, 'orders', '--group', 'g', '-e'), ['a4', 'b1', 'b2'])
    t.strictSame(await consumed(t, 'orders', '--group', 'g', '-e'), [])
    const again = await runCommand(['consume', 'orders', '--group', 'g', '--from-beginning', '-e', ...server])
    t.match(again, {
      code: 0,
      stdout: '',
      stderr: /^Group g has offsets in orders and continues from them\..*reset-offsets g/,
    })
    const described = await runCommand(['groups', 'describe', 'g', ...server])
    t.match(described.stdout, /^Group g: Empty, 0 members\n.*\ng +orders +0 +4 +4 +0 .*\ng +orders +1 +2 +2 +0 /)
    const chosen = await runCommand(['consume', 'orders', '--group', 'g', '--partition', '1', ...server])
    t.match(chosen, { code: 1, stderr: /--group cannot be combined with partitions/ })
  })

  t.test(
    'with --group, `odradek consume` shares a topic with a kafkajs consumer, and leaves the group on SIGTERM',
    async (t) => {
      const kafka = new Kafka({ brokers: [broker.broker.bootstrapServers], logLevel: logLevel.NOTHING })
      const other = kafka.consumer({ groupId: 'shared', heartbeatInterval: 100, sessionTimeout: 10_000 })
      t.teardown(() => other.disconnect())
      const assigned = (count: number) =>
        new Promise<void>((resolve) => {
          other.on('consumer.group_join', ({ payload }) => {
            if (payload.memberAssignment.shared?.length === count) resolve()
          })
        })
      const received: string[] = []
      await other.connect()
      await other.subscribe({ topic: 'shared', fromBeginning: true })
      const alone = assigned(4)
      const bothReceived = new Promise<void>((resolve) => {
        void other.run({
          eachMessage: async ({ message }) => {
            if (received.push(String(message.value)) === 2) resolve()
          },
        })
      })
      await alone
      const half = assigned(2)
      const consumer = new Program({ args: ['consume', 'shared', '--group', 'shared', '-o', 'beginning', ...server] })
      await half
      for (const partition of [0, 1, 2, 3]) await broker.produce('shared', partition, batchOf([`record ${partition}`]))
      await consumer.waitFor('two records', ({ stdout }) => stdout.split('\n').length === 3)
      await bothReceived
      const printed = consumer.stdout.trimEnd().split('\n')
      t.strictSame([...printed, ...received].sort(), ['record 0', 'record 1', 'record 2', 'record 3'])
      const all = assigned(4)
      consumer.signal('SIGTERM')
      const { code, signal } = await consumer.exited
      t.ok(signal === 'SIGTERM' || code === 143, 'the exit status names the signal')
      t.equal(consumer.stderr, '')
      await all
    },
  )
})
