import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { startBroker } from '../../../src/index.ts'
import { Wire } from '../../api/harness.ts'
import { joinOf } from '../../api/streams-commands.ts'
import { runCommand } from '../../entry/cli/command.ts'

t.test(
  'the state of a Kafka Streams group is reported by broker.waitForGroup(), by the command `odradek groups` and in the metrics',
  async (t) => {
    const topics = { orders: { partitions: 2 }, rates: { partitions: 1, seed: ['a', 'b'] } }
    const broker = await startBroker({ topics, controls: 0 })
    const wire = await Wire.open(broker.port)
    t.teardown(() => {
      wire.close()
      return broker.stop()
    })
    const odradek = async (...args: string[]) => {
      const { stdout, stderr } = await runCommand([...args, '-b', broker.bootstrapServers])
      return stdout + stderr
    }
    const [groupId, memberId] = ['app', 'thread-1']
    const request = { groupId, ...joinOf(memberId, '0:orders,rates,>by-key;1:<by-key,@counts') }
    const heartbeat = () => wire.send(API_KEY.STREAMS_GROUP_HEARTBEAT, 1, request)
    const join = async () => {
      await wire.send(API_KEY.FIND_COORDINATOR, 4, { keyType: 0, coordinatorKeys: [groupId] })
      let joined = await heartbeat()
      while (!joined.activeTasks?.length) joined = await heartbeat()
      return joined.memberEpoch
    }
    const offsets = [{ name: 'rates', partitions: [{ partitionIndex: 0, committedOffset: 2, committedMetadata: '' }] }]
    const generationIdOrMemberEpoch = await join()
    await wire.send(API_KEY.OFFSET_COMMIT, 9, { groupId, memberId, generationIdOrMemberEpoch, topics: offsets })

    t.match(await broker.waitForGroup(groupId), { state: 'Stable', members: [{ memberId }] })
    t.same(await broker.waitForNoLag(groupId), [{ topic: 'rates', partition: 0, offset: 2 }])
    await broker.produce('by-key', [{ value: 'c', partition: 1 }])
    await t.rejects(broker.waitForNoLag(groupId, { timeoutMs: 20 }), { message: /by-key-1/ })
    const reasons = () => broker.activity.groupEvents(groupId).map(({ reason }) => reason)
    t.ok(reasons().includes('member thread-1 joined') && reasons().includes('all topics of the topology are ready'))

    const metrics = await (await fetch(`${broker.controlsUrl}/metrics`)).text()
    t.match(metrics, /_group_count\{protocol="streams"\} 1\n/)
    t.match(metrics, /_streams_group_count\{state="Stable"\} 1\n/)
    t.match(metrics, new RegExp(`_streams_group_rebalance_count\\w* ${generationIdOrMemberEpoch - 1}\n`))

    t.match(await odradek('groups', 'list'), /app +Stable +streams/)
    const { partitions } = JSON.parse(await odradek('groups', 'describe', groupId, '--json'))[0]
    t.same(
      partitions.map((row: Record<string, unknown>) => `${row.topic}-${row.partition} ${row.consumerId}`),
      ['by-key-0', 'by-key-1', 'orders-0', 'orders-1', 'rates-0'].map((name) => `${name} ${memberId}`),
    )
    const resetOffsets = () => odradek('groups', 'reset-offsets', groupId, '--all-topics', '--to-earliest', '--execute')
    t.match(await resetOffsets(), /has members \(Stable\)/)
    t.match(await odradek('consume', 'rates', '--group', groupId), /streams group takes no consumers/)

    await odradek('configs', 'alter', 'group', groupId, '--add-config', 'streams.num.standby.replicas=1')
    t.match(
      await odradek('configs', 'describe', '--group', groupId),
      /are:\n {2}streams.num.standby.replicas=1 .*GROUP_CONFIG.*\n$/,
    )
    await heartbeat()
    t.equal(reasons().at(-1), "the group's configs changed: num.standby.replicas=1")

    const fault = broker.faults.error('StreamsGroupHeartbeat', 'NOT_COORDINATOR', { times: 1 })
    t.match(
      [await heartbeat(), await heartbeat(), fault.hits],
      [{ errorCode: ErrorCode.NOT_COORDINATOR }, { errorCode: 0 }, 1],
    )

    await wire.send(API_KEY.STREAMS_GROUP_HEARTBEAT, 1, { groupId: 'typo', ...joinOf(memberId, '0:order') })
    const hint = { message: /there is no topic order; did you mean orders\?/ }
    await t.rejects(broker.waitForGroup('typo', { timeoutMs: 20 }), hint)
    await t.rejects(broker.waitForNoLag('typo', { timeoutMs: 20 }), hint)

    await broker.snapshot()
    await broker.reset()
    t.same((await wire.send(API_KEY.LIST_GROUPS, 5, { statesFilter: [], typesFilter: [] })).groups, [])
    await broker.restore()
    await join()
    t.match(await odradek('groups', 'describe', groupId), /rates +0 +2 +2 +0 +thread-1/)

    await broker.clock.advance('46s')
    t.equal(reasons().at(-1), 'member thread-1 sent no heartbeat for 45000 ms')
    t.match(await resetOffsets(), /app +rates +0 +2 +0/)
    t.match(await odradek('groups', 'list'), /app +Empty +streams/)
    t.equal(await odradek('groups', 'delete', groupId), '')
    t.notMatch(await odradek('groups', 'list'), /app/)
  },
)

t.test(
  'a broker offers only those versions of the streams group APIs that exist in the Kafka release named by asVersion',
  async (t) => {
    for (const [asVersion, newest] of [
      ['4.1', undefined],
      ['4.2', 0],
    ] as const) {
      const broker = await startBroker({ asVersion })
      const wire = await Wire.open(broker.port)
      const software = { clientSoftwareName: 'test', clientSoftwareVersion: '1' }
      const { apiKeys, finalizedFeatures } = await wire.send(API_KEY.API_VERSIONS, 4, software)
      wire.close()
      await broker.stop()
      const offered = apiKeys.filter(({ apiKey }) => [88, 89, 93].includes(apiKey)).map(({ maxVersion }) => maxVersion)
      t.same(offered, newest === undefined ? [] : [newest, newest], asVersion)
      t.equal(
        finalizedFeatures.some(({ name }) => name === 'streams.version'),
        newest !== undefined,
      )
    }
  },
)
