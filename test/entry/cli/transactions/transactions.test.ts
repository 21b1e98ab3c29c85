import t, { type Test } from 'tap'
import { batchOf, TestBroker } from '../../../api/harness.ts'
import { TestProducer } from '../../../api/test-producer.ts'
import { runCommand } from '../command.ts'

t.test('transactions', async (t) => {
  // Partition verification is turned off, so that a producer can write transactional records without the transaction
  // coordinator knowing of them.
  const config = { 'transaction.partition.verification.enable': 'false' }
  const broker = await TestBroker.start(t, { topics: { orders: { partitions: 2 } }, config })
  const odradek = (...args: string[]) =>
    runCommand(['transactions', ...args, '--bootstrap-server', broker.broker.bootstrapServers])
  /** Runs a command, and returns the cells of the table that it prints. */
  const printed = async (t: Test, ...args: string[]): Promise<string[][]> => {
    const { code, stdout, stderr } = await odradek(...args)
    t.equal(code, 0, `${args.join(' ')}: ${stderr}`)
    // Every line ends with a newline and every cell ends with a tab, so `split` returns an empty last element in both
    // cases.
    const lines = stdout.split('\n').slice(0, -1)
    return lines.map((line) =>
      line
        .split('\t')
        .slice(0, -1)
        .map((cell) => cell.trim()),
    )
  }
  const nodeId = String(broker.broker.nodeId)
  const idle = await TestProducer.start(broker, 'idle')
  const busy = await TestProducer.start(broker, 'busy')
  await busy.add('orders')

  await t.test('the list subcommand shows the transactional ids that match the given filters', async (t) => {
    const header = ['TransactionalId', 'Coordinator', 'ProducerId', 'TransactionState']
    const rows = [
      ['busy', nodeId, String(busy.producerId), 'Ongoing'],
      ['idle', nodeId, String(idle.producerId), 'Empty'],
    ]
    t.strictSame(await printed(t, 'list'), [header, ...rows])
    t.strictSame(await printed(t, 'list', '--transactional-id-pattern', 'b.*'), [header, rows[0]])
    // A transactional id without a transaction matches every duration filter, as in Apache Kafka.
    t.strictSame(await printed(t, 'list', '--duration-filter', '3600000'), [header, rows[1]])
  })

  await t.test('the describe subcommand shows the state of each transactional id', async (t) => {
    const [header, ...rows] = await printed(t, 'describe', 'idle', 'busy')
    t.match(header!.slice(0, 5), [
      'CoordinatorId',
      'TransactionalId',
      'ProducerId',
      'ProducerEpoch',
      'TransactionState',
    ])
    const common = (producer: TestProducer) => [
      nodeId,
      producer.transactionalId,
      String(producer.producerId),
      String(producer.producerEpoch),
    ]
    t.strictSame(rows[0], [...common(idle), 'Empty', '60000', 'None', 'None', ''])
    t.match(rows[1], [...common(busy), 'Ongoing', '60000', /^\d+$/, /^\d+$/, 'orders-0'])
    t.strictSame(await printed(t, 'describe', '--transactional-id', 'idle'), [header, rows[0]])
    t.match(await odradek('describe', 'nope'), {
      code: 1,
      stderr: 'odradek: Transactional id nope does not exist.\n',
    })
    t.match(await odradek('describe'), { code: 1, stderr: /Missing: a transactional id/ })
  })

  await t.test(
    'find-hanging shows the transactions that no coordinator will end, and that must be aborted by hand',
    async (t) => {
      const produce = async (partition: number, baseSequence: number) => {
        const { transactionalId, producerId, producerEpoch } = busy
        const timestamp = Date.now() - 3_600_000
        const records = batchOf(['v'], {
          producerId: Number(producerId),
          producerEpoch,
          baseSequence,
          isTransactional: true,
          timestamp,
        })
        const answer = await broker.produce('orders', partition, records, { transactionalId })
        t.equal(answer.errorCode, 0)
      }
      await produce(0, 0)
      await produce(1, 0)
      const [header, ...rows] = await printed(t, 'find-hanging')
      t.strictSame(header, [
        'Topic',
        'Partition',
        'ProducerId',
        'ProducerEpoch',
        'CoordinatorEpoch',
        'StartOffset',
        'LastTimestamp',
        'Duration(min)',
      ])
      const id = String(busy.producerId)
      t.match(
        rows,
        [['orders', '1', id, String(busy.producerEpoch), '-1', '0', /^\d+$/, '60']],
        'partition 0 was added',
      )
      t.equal(rows.length, 1)
      t.strictSame(await printed(t, 'find-hanging', '--topic', 'orders', '--partition', '0'), [header])
      t.strictSame(await printed(t, 'find-hanging', '--max-transaction-timeout', '90'), [header])
      t.strictSame(await printed(t, 'find-hanging', '--broker-id', nodeId), [header, ...rows])

      const partition = ['--topic', 'orders', '--partition', '1']
      t.match(await odradek('abort', ...partition), { code: 1, stderr: /--start-offset, or --producer-id/ })
      t.match(await odradek('abort', ...partition, '--start-offset', '7'), { code: 1, stderr: /starts at offset 7/ })
      t.match(await odradek('abort', ...partition, '--start-offset', '0'), { code: 0, stdout: '', stderr: '' })
      t.strictSame(await printed(t, 'find-hanging'), [header])

      const byProducer = ['--producer-id', id, '--producer-epoch', String(busy.producerEpoch), '--coordinator-epoch=-1']
      await produce(1, 1)
      t.match(await odradek('abort', ...partition, ...byProducer), { code: 0, stdout: '', stderr: '' })
      t.strictSame(await printed(t, 'find-hanging'), [header])
    },
  )
})
