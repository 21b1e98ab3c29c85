import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { Peer } from '../../src/net/peer.ts'
import { coordinator, JOIN, joined } from './group-harness.ts'
import { rawRequest, TestBroker, versionsOf } from './harness.ts'

t.test('JoinGroup', async (t) => {
  const broker = await TestBroker.start(t, { topics: { t: {} } })
  await coordinator(broker, 'g')

  t.test('in every version the only member of a group becomes its leader at once', async (t) => {
    for (const version of versionsOf(API_KEY.JOIN_GROUP)) {
      const groupId = `group-${version}`
      let answer = await broker.send(API_KEY.JOIN_GROUP, version, { ...JOIN, groupId })
      if (version >= 4) {
        t.equal(answer.errorCode, ErrorCode.MEMBER_ID_REQUIRED, `KIP-394: v${version}`)
        t.match(answer.memberId, /^test-[\w-]+$/)
        answer = await broker.send(API_KEY.JOIN_GROUP, version, { ...JOIN, groupId, memberId: answer.memberId })
      }
      t.match(answer, { errorCode: 0, generationId: 1, protocolName: 'range', leader: answer.memberId }, `v${version}`)
      t.match(answer.members, [{ memberId: answer.memberId, metadata: Buffer.from('subscription') }])
      if (version >= 7) t.equal(answer.protocolType, 'consumer')
      if (version >= 9) t.equal(answer.skipAssignment, false)
    }
  })

  t.test('a group id, instance id or client id that is too long to be stored is refused', async (t) => {
    const written = t.capture(process.stderr, 'write', () => true)
    const tooLong = await broker.connect()
    // The request has a group id of 32768 bytes. It is built by hand, because Writer refuses to write such a long
    // string.
    tooLong.write(rawRequest(API_KEY.JOIN_GROUP, 9, 1, Buffer.from(`00818002${'78'.repeat(32768)}`, 'hex')))
    await tooLong.closed
    // The broker builds a member id by appending a UUID to the instance id. With this instance id, the member id is
    // too long for a string field, both in the group's metadata record and in a response.
    const body = { ...JOIN, groupId: 'long', groupInstanceId: 'x'.repeat(32767) }
    const refusal = { errorCode: ErrorCode.INVALID_REQUEST }
    t.match(await broker.send(API_KEY.JOIN_GROUP, 9, body), refusal)
    const address = { host: '127.0.0.1', port: broker.port }
    const peer = await Peer.connect({ system: createSystem(), address, clientId: 'é'.repeat(16_380) })
    t.teardown(() => peer.close())
    t.match(await peer.send(API_KEY.JOIN_GROUP, { ...JOIN, groupId: 'long' }), refusal)
    t.notMatch(
      written()
        .map(({ args }) => args[0])
        .join(''),
      /is not a valid string length/,
    )
  })

  t.test('a request with an invalid group id, session timeout, member id or protocol is refused', async (t) => {
    const code = async (body: Partial<typeof JOIN> & { groupId?: string; groupInstanceId?: string }, version = 5) =>
      (await broker.send(API_KEY.JOIN_GROUP, version, { ...JOIN, groupId: 'refused', ...body })).errorCode
    t.equal(await code({ groupId: '' }), ErrorCode.INVALID_GROUP_ID)
    t.equal(await code({ sessionTimeoutMs: 5999 }), ErrorCode.INVALID_SESSION_TIMEOUT)
    t.equal(await code({ sessionTimeoutMs: 1_800_001 }), ErrorCode.INVALID_SESSION_TIMEOUT)
    t.equal(await code({ memberId: 'unknown' }), ErrorCode.UNKNOWN_MEMBER_ID)
    t.equal(await code({ protocols: [] }), ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    await joined(broker, 'taken')
    t.equal(await code({ groupId: 'taken', protocolType: 'connect' }, 3), ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
    t.equal(
      await code({ groupId: 'taken', protocols: [{ name: 'other', metadata: Buffer.alloc(0) }] }, 3),
      ErrorCode.INCONSISTENT_GROUP_PROTOCOL,
    )
  })

  t.test('the protocol name in an error response is empty before v7, and null from v7 on', async (t) => {
    const ask = (version: number) => broker.send(API_KEY.JOIN_GROUP, version, { ...JOIN, groupId: '' })
    t.equal((await ask(6)).protocolName, '')
    t.equal((await ask(7)).protocolName, null)
  })

  t.test(
    'when a second member joins, the first member must rejoin, and then both members get their assignments',
    async (t) => {
      const [one, two] = await Promise.all([broker.connect(), broker.connect()])
      const first = await joined(broker, 'pair', one)
      const pending = await two.send(API_KEY.JOIN_GROUP, 5, { ...JOIN, groupId: 'pair' })
      const waiting = two.send(API_KEY.JOIN_GROUP, 5, { ...JOIN, groupId: 'pair', memberId: pending.memberId })
      let heartbeat = 0
      while (heartbeat === 0)
        heartbeat = (await one.send(API_KEY.HEARTBEAT, 3, { groupId: 'pair', ...first })).errorCode
      t.equal(heartbeat, ErrorCode.REBALANCE_IN_PROGRESS)
      const leader = await one.send(API_KEY.JOIN_GROUP, 5, { ...JOIN, groupId: 'pair', memberId: first.memberId })
      const follower = await waiting
      t.strictSame([leader.generationId, follower.generationId], [2, 2])
      t.equal(leader.leader, first.memberId)
      t.equal(leader.members.length, 2)
      t.strictSame(follower.members, [])
      const parked = two.send(API_KEY.SYNC_GROUP, 3, {
        groupId: 'pair',
        generationId: 2,
        memberId: follower.memberId,
        assignments: [],
      })
      const assignments = leader.members.map(({ memberId }) => ({
        memberId,
        assignment: Buffer.from(`of ${memberId}`),
      }))
      const synced = await one.send(API_KEY.SYNC_GROUP, 3, {
        groupId: 'pair',
        generationId: 2,
        memberId: leader.memberId,
        assignments,
      })
      t.equal(synced.assignment.toString(), `of ${leader.memberId}`)
      t.equal((await parked).assignment.toString(), `of ${follower.memberId}`)
    },
  )

  t.test('a static member rejoins without a rebalance (KIP-345)', async (t) => {
    const body = { ...JOIN, groupId: 'static', groupInstanceId: 'instance' }
    const before = await broker.send(API_KEY.JOIN_GROUP, 9, body)
    t.equal(before.errorCode, 0)
    t.match(before.memberId, /^instance-/)
    await broker.send(API_KEY.SYNC_GROUP, 5, {
      groupId: 'static',
      generationId: before.generationId,
      memberId: before.memberId,
      groupInstanceId: 'instance',
      protocolType: 'consumer',
      protocolName: 'range',
      assignments: [{ memberId: before.memberId, assignment: Buffer.from('mine') }],
    })
    const after = await broker.send(API_KEY.JOIN_GROUP, 9, body)
    t.match(after, { errorCode: 0, generationId: before.generationId, skipAssignment: true })
    t.not(after.memberId, before.memberId)
    const { errorCode } = await broker.send(API_KEY.HEARTBEAT, 4, {
      groupId: 'static',
      generationId: before.generationId,
      memberId: before.memberId,
      groupInstanceId: 'instance',
    })
    t.equal(errorCode, ErrorCode.FENCED_INSTANCE_ID, 'the earlier member id is fenced')
  })
})
