import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t from 'tap'
import { API_KEY } from '../../../../protocol/api/index.ts'
import { batchOf, TestBroker } from '../../../api/harness.ts'
import { runCommand } from '../command.ts'

t.test('topics', async (t) => {
  const home = mkdtempSync(join(tmpdir(), 'odradek-topics-'))
  t.teardown(() => rmSync(home, { recursive: true, force: true }))
  const broker = await TestBroker.start(t, { config: { 'log.retention.ms': '123456' } })
  const odradek = (...args: string[]) =>
    runCommand(['topics', ...args, '--bootstrap-server', broker.broker.bootstrapServers])
  const printed = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await odradek(...args)
    t.equal(stderr, '', args.join(' '))
    t.equal(code, 0, args.join(' '))
    return stdout
  }
  const refused = async (message: RegExp, ...args: string[]) =>
    t.match(await odradek(...args), { code: 1, stderr: message }, args.join(' '))

  t.test('topics create accepts the same topic syntax as odradek start --topic', async (t) => {
    t.equal(await printed('create', 'orders:3', 'payments:2:1'), 'Created topic orders.\nCreated topic payments.\n')
    t.equal(await printed('create', '--topic', 'refunds', '--partitions', '2'), 'Created topic refunds.\n')
    const described = await printed('describe')
    for (const topic of ['orders', 'payments', 'refunds'])
      t.match(described, new RegExp(`Topic: ${topic}\t.*PartitionCount: ${topic === 'orders' ? 3 : 2}\t`))
    t.equal(await printed('alter', 'refunds:4'), 'Topic refunds has 4 partitions.\n')
    await refused(/x:3 contradicts --partitions 2/, 'create', 'x:3', '--partitions', '2')
    await refused(/number of partitions "many" is not a whole number/, 'create', 'x:many')
    const mixed = await odradek('create', 'orders', 'fresh')
    t.match(mixed, { code: 1, stdout: 'Created topic fresh.\n', stderr: /Topic orders: .*TOPIC_ALREADY_EXISTS/ })
  })

  t.test(
    'topics describe includes configs inherited from the broker, and shows internal topics only on request',
    async (t) => {
      const { wire } = broker
      await wire.send(API_KEY.FIND_COORDINATOR, 4, { coordinatorKeys: ['g'] })
      t.match(await printed('describe', 'orders'), /\tConfigs: (?:.*,)?retention\.ms=123456(?:,.*)?\n/)
      t.notMatch(await printed('describe'), /__consumer_offsets/)
      t.match(await printed('describe', '--internal'), /\nTopic: __consumer_offsets\t|^Topic: __consumer_offsets\t/)
      t.match(await printed('describe', '__consumer_offsets'), /^Topic: __consumer_offsets\t/)
      t.match(
        await printed('describe', '--at-min-isr'),
        /\tTopic: __consumer_offsets\t/,
        'a filter includes internal topics',
      )
      t.notMatch(await printed('describe', '--at-min-isr', '--no-internal'), /__consumer_offsets/)
    },
  )

  t.test('`odradek topics offsets` shows the start and end offsets, or the offsets at a given time', async (t) => {
    for (const [index, at] of ['2026-01-01', '2026-01-02', '2026-01-03'].entries())
      await broker.produce('orders', 1, batchOf([`record ${index}`], { timestamp: Date.parse(at) }))
    t.equal(
      await printed('offsets', 'orders:0,1'),
      'TOPIC   PARTITION  START-OFFSET  END-OFFSET\norders  0          0             0\norders  1          0             3\n',
    )
    const second = { topic: 'orders', partition: 1, offset: 1, timestamp: '2026-01-02T00:00:00.000Z' }
    t.strictSame(JSON.parse(await printed('offsets', 'orders:1', '--time', '2026-01-01T12:00', '--json')), [second])
    t.match(await printed('offsets', 'orders:1', '--time', '2027-01-01'), /\norders +1 +- +-\n$/)
    t.match(await printed('offsets', 'orders:1', '--time', 'max-timestamp'), /\norders +1 +2 +2026-01-03T/)
    t.match(await printed('offsets', 'orders:1', '--time=-2'), /\norders +1 +0 +/)
    t.notMatch(await printed('offsets'), /__consumer_offsets/)
    await refused(/Topic orders has no partition 7; it has 3\./, 'offsets', 'orders:7')
    await refused(/--time constructor: write a time/, 'offsets', 'orders', '--time', 'constructor')
    await refused(/orders:x: write a topic, or some of its partitions/, 'offsets', 'orders:x')
    await refused(/missing.*UNKNOWN_TOPIC_OR_PARTITION/, 'offsets', 'missing')
  })

  t.test(
    '`odradek topics alter` warns that --throttle has no effect with --no-wait, and refuses a throttle of 0',
    async (t) => {
      const alter = ['alter', 'orders', '--replication-factor', '1']
      t.match(await odradek(...alter, '--throttle', '1000', '--no-wait'), {
        code: 0,
        stderr: /^--throttle has no effect with --no-wait/,
      })
      await refused(/--throttle must be at least 1 byte per second/, ...alter, '--throttle', '0')
    },
  )

  t.test('topics truncate deletes all records, or the records before a given time or offset', async (t) => {
    const truncated = (...args: string[]) => printed('truncate', ...args)
    const starts = (offset: number) => `TOPIC   PARTITION  START-OFFSET\norders  1          ${offset}\n`
    t.equal(await truncated('orders:1', '--to-datetime', '2026-01-01T12:00'), starts(1))
    t.equal(await truncated('orders:1', '--to-offset', '2'), starts(2))
    const file = join(home, 'offsets.json')
    const plan = { partitions: [{ topic: 'orders', partition: 1, offset: 2 }], version: 1 }
    writeFileSync(file, Buffer.from(`\ufeff${JSON.stringify(plan, undefined, 2).replaceAll('\n', '\r\n')}`, 'utf16le'))
    t.equal(await truncated('--offset-json-file', file), starts(2))
    t.match(await truncated('orders'), /\norders +0 +0\norders +1 +3\norders +2 +0\n$/)
    t.match(await printed('offsets', 'orders:1'), /\norders +1 +3 +3\n$/)
    t.equal(await truncated('orders:1', '--to-offset', '3'), starts(3), 'the end offset is allowed')
    await refused(/topics, or --offset-json-file/, 'truncate')
    await refused(/Give only one of/, 'truncate', 'orders', '--to-offset', '1', '--to-datetime', '2026-01-01')
    await refused(/INVALID_TOPIC_EXCEPTION/, 'truncate', '__consumer_offsets:0', '--allow-internal')
    writeFileSync(file, '{}')
    await refused(/offsets\.json has no offsets: write \{"partitions"/, 'truncate', '--offset-json-file', file)
    writeFileSync(file, '{')
    await refused(/offsets\.json is not JSON: /, 'truncate', '--offset-json-file', file)
  })

  t.test(
    'the truncate command deletes nothing if an offset or time option has no value, the offset is beyond the end of the log, or the time is in the future',
    async (t) => {
      await printed('create', 'slips:2')
      await broker.produce('slips', 0, batchOf(['a', 'b']))
      await refused(
        /partition 0: --to-offset 100 is beyond the end offset 2 /,
        'truncate',
        'slips:0',
        '--to-offset',
        '100',
      )
      await refused(/partition 1: --to-offset 1 is beyond the end offset 0 /, 'truncate', 'slips', '--to-offset', '1')
      await refused(/2999-01-01 is in the future/, 'truncate', 'slips', '--to-datetime', '2999-01-01')
      await refused(/--to-offset: expected a number/, 'truncate', 'slips', '--to-offset')
      await refused(/--to-datetime : write a time/, 'truncate', 'slips', '--to-datetime')
      t.match(await printed('offsets', 'slips:0'), /\nslips +0 +0 +2\n$/)
    },
  )

  t.test('if topics delete fails for one topic, the output still names the topics that were deleted', async (t) => {
    await printed('create', 'doomed')
    const result = await odradek('delete', 'misspelt', 'doomed')
    t.match(result, {
      code: 1,
      stdout: 'Deleted topic doomed.\n',
      stderr: /There is no topic misspelt\. .*UNKNOWN_TOPIC/,
    })
  })
})
