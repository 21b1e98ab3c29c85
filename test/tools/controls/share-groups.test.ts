import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { TestBroker } from '../../api/harness.ts'
import { GROUP, ShareConsumer, SMALL_STATE, setGroupConfigs, TOPIC } from '../../api/share-harness.ts'
import { runCommand } from '../../entry/cli/command.ts'

t.test('a share group', async (t) => {
  const topics = { [TOPIC]: { partitions: 1, seed: ['a', 'b', 'c', 'd'] } }
  const test = await TestBroker.start(t, { topics, controls: 0, config: SMALL_STATE })
  const { broker } = test
  const odradek = async (...args: string[]) => {
    const { stdout, stderr } = await runCommand([...args, '-b', broker.bootstrapServers])
    return stdout + stderr
  }
  const consumer = async (memberId: string) => new ShareConsumer(await test.connect('kgo'), memberId).join()
  const [one, two] = [await consumer('one'), await consumer('two')]

  await t.test('makes broker.waitForGroup() wait until the members are ready to receive records', async (t) => {
    const wait = () => broker.waitForGroup(GROUP, { members: 2, timeoutMs: 1 })
    await t.rejects(wait(), /member one has not got its partitions yet/)
    t.equal((await one.heartbeat()).heartbeatIntervalMs, 200)
    await t.rejects(wait(), /no member has fetched from jobs-0 yet/)
    await setGroupConfigs(test.wire, { 'share.auto.offset.reset': 'earliest' })
    t.match(await wait(), { state: 'Stable', members: [{ memberId: 'one' }, { memberId: 'two' }] })
  })

  await t.test('is described by the test control API, and counted in the metrics', async (t) => {
    t.equal(await one.fetch(), '0-3x1')
    await one.acknowledge('0-2:1,2,3')
    await t.rejects(broker.waitForNoLag(GROUP, { timeoutMs: 1 }), /offset 1 in jobs-0, which ends at 4/)
    t.match(await odradek('groups', 'list'), /workers +Stable +share/)
    t.match(await odradek('groups', 'describe', GROUP), /jobs +0 +0 +4 +2 +two .*\n.*jobs +0 +- +- +- +one /)
    const metrics = await (await fetch(`${broker.controlsUrl}/metrics`)).text()
    const lines = ['_group_count{protocol="share"} 1', '_share_group_count{state="Stable"} 1', 'sharesessionscount 1']
    for (const line of [...lines, '_total{ackType="Reject"} 1', 'inflightmessagecount 3']) t.match(metrics, `${line}\n`)
  })

  await t.test(
    "does not lose a member's share session if an error is injected into ShareAcknowledge or ShareFetch",
    async (t) => {
      broker.faults.error('ShareAcknowledge', 'INVALID_RECORD_STATE', { times: 1 })
      t.equal(await one.acknowledge('3-3:1'), 'INVALID_RECORD_STATE')
      broker.faults.error('ShareFetch', 'NOT_LEADER_OR_FOLLOWER', { topic: TOPIC, times: 1 })
      t.equal(
        await one.fetch({ topics: [] }),
        'NOT_LEADER_OR_FOLLOWER',
        'in a partition that the request does not name',
      )
      t.equal(await one.acknowledge('3-3:2'), 'NONE')
      broker.faults.error('ShareFetch', 'SHARE_SESSION_NOT_FOUND', { times: 1 })
      t.match(await one.send(), { errorCode: ErrorCode.SHARE_SESSION_NOT_FOUND })
    },
  )

  await t.test(
    "removes a member when the clock is advanced past the member's session timeout, and activity.groupEvents() gives the reason",
    async (t) => {
      await broker.clock.advance('30s')
      await one.heartbeat()
      await broker.clock.advance('16s')
      t.match(broker.activity.groupEvents(GROUP).at(-1), { reason: 'member two sent no heartbeat for 45000 ms' })
      t.equal((await two.heartbeat()).errorCode, ErrorCode.UNKNOWN_MEMBER_ID)
    },
  )

  await t.test(
    'is removed when the broker is reset, and gets its delivery state back when a snapshot is restored',
    async (t) => {
      await broker.snapshot()
      await broker.reset()
      t.same((await test.send(API_KEY.LIST_GROUPS, 5, {})).groups, [])
      await broker.restore()
      const three = await consumer('three')
      t.equal(await three.fetch(), '1-1x2 3-3x2')
      t.match(
        await odradek('groups', 'reset-offsets', GROUP, '--all-topics', '--to-earliest'),
        /has members \(Stable\)/,
      )
      await three.leave()
    },
  )

  await t.test('can be read with "odradek consume", and read again after an offset reset', async (t) => {
    const consume = (...args: string[]) => odradek('consume', TOPIC, '--group', GROUP, ...args)
    t.equal(await consume('--max-messages', '1'), 'b\n')
    t.equal(await consume('-e'), 'd\n')
    t.same(await broker.waitForNoLag(GROUP), [{ topic: TOPIC, partition: 0, offset: 4 }])
    await odradek('groups', 'reset-offsets', GROUP, '--topic', TOPIC, '--to-offset', '2', '--execute')
    t.equal(await consume('--max-messages', '2'), 'c\nd\n')
  })

  const consoleConsumer = (...args: string[]) =>
    runCommand([
      'kafka-console-consumer',
      '--topic',
      TOPIC,
      '--group',
      GROUP,
      '--bootstrap-server',
      broker.bootstrapServers,
      ...args,
    ])

  await t.test(
    'cannot be read with "odradek consume --until <past time>", nor with a kafka-console-consumer that has enable.auto.commit=false',
    async (t) => {
      await odradek('groups', 'reset-offsets', GROUP, '--topic', TOPIC, '--to-offset', '1', '--execute')
      t.match(
        await odradek('consume', TOPIC, '--group', GROUP, '--until', '2001-01-01', '-n', '1'),
        /^odradek: --until with a past time cannot be used with the share group workers/,
      )
      t.match(await consoleConsumer('--command-property', 'enable.auto.commit=false', '--max-messages', '1'), {
        code: 1,
        stdout: '',
        stderr: /enable\.auto\.commit=false cannot be used with the share group workers/,
      })
      t.equal(await odradek('consume', TOPIC, '--group', GROUP, '--until', '2999-01-01', '-n', '1'), 'b\n')
    },
  )

  await t.test(
    'can be read with "odradek consume --read-committed", but the command warns that share.isolation.level applies instead',
    async (t) => {
      t.match(
        await odradek('consume', TOPIC, '--group', GROUP, '--read-committed', '-e'),
        /^c\nd\n.*share\.isolation\.level/,
      )
    },
  )

  await t.test(
    'can be read with kafka-console-consumer, which exits with code 0 if no record arrives within --timeout-ms',
    async (t) => {
      t.match(await consoleConsumer('--timeout-ms', '1'), { code: 0, stderr: 'Processed a total of 0 messages' })
    },
  )

  await t.test('is idle after clear(), and then gets only the next record', async (t) => {
    await broker.produce(TOPIC, ['cleared'])
    await t.rejects(broker.waitForIdle({ groups: [GROUP], timeoutMs: 1 }), /group workers has not caught up/)
    await broker.clear()
    await broker.waitForIdle({ groups: [GROUP], quietMs: 0 })
    await broker.produce(TOPIC, ['next'])
    t.equal(await odradek('consume', TOPIC, '--group', GROUP, '-n', '1'), 'next\n')
  })

  await t.test('can be deleted with the command "odradek groups delete"', async (t) => {
    await odradek('groups', 'delete', GROUP)
    t.notMatch(await odradek('groups', 'list'), /workers/)
  })
})
