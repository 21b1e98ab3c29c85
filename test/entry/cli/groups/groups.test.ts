import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../../../../protocol/api/index.ts'
import { ConsumerProtocolAssignment } from '../../../../protocol/group/consumer-protocol-assignment.ts'
import { Writer } from '../../../../protocol/wire/writer.ts'
import { coordinator, JOIN } from '../../../api/group-harness.ts'
import { batchOf, TestBroker } from '../../../api/harness.ts'
import { runCommand } from '../command.ts'

/** Joins the group with both partitions of `orders` assigned, and commits nothing. */
async function member(broker: TestBroker, groupId: string): Promise<{ leave: () => Promise<void> }> {
  await coordinator(broker, groupId)
  let first = await broker.send(API_KEY.JOIN_GROUP, 5, { ...JOIN, groupId })
  // A coordinator that is still loading its groups assigns no member id, so the JoinGroup request is repeated until the
  // response has a member id.
  while (first.memberId === '') first = await broker.send(API_KEY.JOIN_GROUP, 5, { ...JOIN, groupId })
  const { memberId, generationId } = await broker.send(API_KEY.JOIN_GROUP, 5, {
    ...JOIN,
    groupId,
    memberId: first.memberId,
  })
  const writer = new Writer()
  ConsumerProtocolAssignment.encode(writer, 0, { assignedPartitions: [{ topic: 'orders', partitions: [0, 1] }] })
  const assignment = Buffer.concat([Buffer.alloc(2), ...writer.finish()])
  await broker.send(API_KEY.SYNC_GROUP, 3, { groupId, generationId, memberId, assignments: [{ memberId, assignment }] })
  return {
    leave: async () => {
      await broker.send(API_KEY.LEAVE_GROUP, 3, { groupId, members: [{ memberId }] })
    },
  }
}

t.test('groups', async (t) => {
  const home = mkdtempSync(join(tmpdir(), 'odradek-groups-'))
  t.teardown(() => rmSync(home, { recursive: true, force: true }))
  const broker = await TestBroker.start(t, { topics: { orders: { partitions: 2 }, other: {} } })
  for (const [index, at] of ['2026-01-01', '2026-01-02', '2026-01-03'].entries())
    await broker.produce('orders', 1, batchOf([`record ${index}`], { timestamp: Date.parse(at) }))
  const odradek = (...args: string[]) =>
    runCommand(['groups', ...args, '--bootstrap-server', broker.broker.bootstrapServers])
  const printed = async (t: Test, ...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await odradek(...args)
    t.equal(code, 0, `${args.join(' ')}: ${stderr}`)
    return stdout
  }

  t.test('groups describe shows assigned partitions even if they have no committed offsets', async (t) => {
    const { leave } = await member(broker, 'new')
    const described = await printed(t, 'describe', 'new')
    t.match(described, /^Group new: Stable, 1 members\nGROUP +TOPIC +PARTITION /)
    t.match(described, /\nnew +orders +0 +- +0 +- +test-\S+ +\/127\.0\.0\.1 +test\nnew +orders +1 +- +3 +- +test-/)
    const [json] = JSON.parse(await printed(t, 'describe', '--group', 'new', '--json')) as { partitions: object[] }[]
    t.match(json, { group: 'new', state: 'Stable', members: 1 })
    t.match(json!.partitions[1], { topic: 'orders', partition: 1, currentOffset: null, logEndOffset: 3, lag: null })
    t.match(await odradek('reset-offsets', 'new', '--topic', 'orders', '--to-earliest', '--execute'), {
      code: 1,
      stdout: '',
      stderr: 'odradek: Group new has members (Stable): stop its consumers, then reset its offsets.\n',
    })
    await leave()
  })

  t.test('reset-offsets supports every way in which kafka-consumer-groups can specify the new offsets', async (t) => {
    const newOffset = async (...args: string[]) => {
      const rows = JSON.parse(await printed(t, 'reset-offsets', 'billing', ...args, '--json')) as { offset: number }[]
      return rows.map(({ offset }) => offset)
    }
    const ofOrders = ['--topic', 'orders:1']
    t.strictSame(await newOffset(...ofOrders, '--to-current'), [3], 'the end where nothing was committed')
    const executed = await odradek('reset-offsets', 'billing', ...ofOrders, '--to-offset', '2', '--execute')
    t.match(executed, {
      code: 0,
      stdout: 'GROUP    TOPIC   PARTITION  CURRENT-OFFSET  NEW-OFFSET\nbilling  orders  1          -               2\n',
      stderr: '',
    })
    t.strictSame(await newOffset(...ofOrders, '--to-current'), [2])
    t.strictSame(await newOffset(...ofOrders, '--to-earliest'), [0])
    t.strictSame(await newOffset(...ofOrders, '--to-latest'), [3])
    t.strictSame(await newOffset(...ofOrders, '--shift-by', '-1'), [1])
    t.strictSame(await newOffset(...ofOrders, '--shift-by=-7'), [0], 'not before the first record')
    t.strictSame(await newOffset(...ofOrders, '--to-offset', '99'), [3], 'not beyond the end')
    t.strictSame(await newOffset(...ofOrders, '--to-datetime', '2026-01-01T12:00:00.000'), [1])
    t.strictSame(await newOffset(...ofOrders, '--to-datetime', '2099-01-01'), [3])
    t.strictSame(await newOffset(...ofOrders, '--by-duration', 'P36500D'), [0])
    t.strictSame(await newOffset('--topic', 'orders', '--topic', 'other', '--to-latest'), [0, 3, 0])
    t.strictSame(await newOffset('--all-topics', '--to-earliest'), [0], 'only partitions with an offset')
    const file = join(home, 'offsets.csv')
    writeFileSync(
      file,
      `\ufeff${await printed(t, 'reset-offsets', 'billing', ...ofOrders, '--to-offset', '1', '--export')}`,
    )
    t.strictSame(await newOffset('--from-file', file), [1])
    writeFileSync(file, 'other,orders,1,0\n')
    const unnamed = await odradek('reset-offsets', 'billing', '--from-file', file)
    t.match(unnamed, { code: 1, stdout: '', stderr: /has offsets of group other: name it as well/ })
    t.match(
      await printed(t, 'describe', 'billing'),
      /\nbilling +orders +1 +2 +3 +1 /,
      'none of these resets was executed',
    )
  })

  t.test('reset-offsets refuses ambiguous options and impossible target offsets', async (t) => {
    const wrong: [string[], RegExp][] = [
      [['--topic', 'orders'], /exactly one target: --to-earliest/],
      [['--topic', 'orders', '--to-earliest', '--to-latest'], /exactly one target/],
      [['--to-earliest'], /--topic NAME or --all-topics/],
      [['--topic', 'orders', '--to-earliest', '--dry-run', '--execute'], /--dry-run or --execute/],
      [['--topic', 'orders:9', '--to-earliest'], /no partition 9/],
      [['--topic', 'missing', '--to-earliest'], /missing/],
      [['--topic', 'other', '--shift-by', '1'], /no committed offset to shift/],
      [['--topic', 'orders', '--by-duration', 'soon'], /--by-duration soon: write a duration/],
    ]
    for (const [args, stderr] of wrong)
      t.match(await odradek('reset-offsets', 'billing', ...args), { code: 1, stdout: '', stderr }, args.join(' '))
  })
})
