import { join } from 'node:path'
import t, { type Test } from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { createSystem } from '../../src/base/system/create-system.ts'
import { createLogger } from '../../src/base/system/logger.ts'
import { setUp } from '../../src/node/config/options.ts'
import { Node } from '../../src/node/node.ts'
import { runCommand, wordsOf } from '../entry/cli/command.ts'
import { scenario } from '../scenarios/cluster.ts'
import { logIn, withPassword } from '../security/logins.ts'
import { saslCluster } from '../security/sasl-cluster.ts'
import { temporaryDir } from '../temporary-dir.ts'
import { withClientOf } from '../tools/findings/simulated.ts'
import { aclOf, onTopic, STANDARD_AUTHORIZER } from './authorization.ts'
import { Wire } from './harness.ts'

const GUARDED = { 'authorizer.class.name': STANDARD_AUTHORIZER, 'super.users': 'User:ANONYMOUS' }

async function startNode(t: Test, config: Readonly<Record<string, string>> = GUARDED) {
  const log: string[] = []
  const dataDir = temporaryDir()
  const topics = [{ name: 'orders', partitions: 1, replicationFactor: 1, configs: {} }]
  const flags = { ...config, 'offsets.topic.num.partitions': '1' }
  const setup = setUp({ port: 0, host: '127.0.0.1', dataDir, topics, flags })
  const node = new Node(createSystem(), setup, createLogger({ sink: { write: (line) => log.push(line) } }), t.error)
  await node.start()
  t.teardown(() => node.stop())
  const { port } = node.listeners[0]!.advertised
  let taken = 0
  /** Returns the new lines that name a sender. */
  const changes = () => {
    const lines = log.slice(taken).filter((line) => / user=User:\w+ host=127.0.0.1 clientId=/.test(line))
    taken = log.length
    return lines.map((line) => line.replace(/^\S+ \w+ +/, '').replace(/ user=.*\n/, ')'))
  }
  const command = (line: string) => runCommand([...wordsOf(line), '-b', `127.0.0.1:${port}`])
  return { log, dataDir, port, changes, command }
}

t.test('each change gets one line with its sender, and a repeat gets none', async (t) => {
  const { changes, command } = await startNode(t)
  const acl = '--allow-principal User:alice --operation Read --topic orders'
  const ofAcl =
    '(permission=ALLOW principal=User:alice fromHost=* operation=READ resource=topic orders pattern=LITERAL)'
  const reset = 'groups reset-offsets billing --topic orders --to-earliest --execute'
  const offsets = (change: string) => `(group=billing topic=orders offsets=0:${change})`
  for (const [line, expected] of [
    [`acls add ${acl}`, `added an ACL ${ofAcl}`],
    [`acls remove ${acl}`, `removed an ACL ${ofAcl}`],
    ['quotas set --user alice producer_byte_rate=5', 'set a quota (entity=user alice key=producer_byte_rate value=5)'],
    [
      'configs alter topic orders --add-config retention.ms=1000',
      'set a config (resource=topic orders key=retention.ms value=1000)',
    ],
    [
      'configs alter topic orders --delete-config retention.ms',
      'removed a config (resource=topic orders key=retention.ms was=1000)',
    ],
    [
      'configs alter broker --add-config log.retention.ms=9000',
      'set a config (resource=broker <default> key=log.retention.ms value=9000)',
    ],
    [reset, `set offsets from outside a group ${offsets('none->0')}`],
    ['groups delete billing', 'deleted a group (group=billing)'],
  ] as const) {
    t.match(await command(line), { code: 0, stderr: String }, line)
    await command(line)
    t.same(changes(), [expected])
  }
})

t.test('passwords reach neither the log nor dump-log', async (t) => {
  const { log, dataDir, changes, command } = await startNode(t)
  const user = 'alice --mechanism SCRAM-SHA-256'
  t.equal((await command(`users set ${user} --password s3cret`)).stderr, '')
  for (const line of [`users set ${user} --password s3cret2`, `users remove ${user}`])
    t.match((await command(line)).stderr, /Open connections stay logged in/)
  await command('configs alter broker 1 --add-config listener.name.other.ssl.key.password=s3cret')
  const { code, stderr } = await command('configs alter broker --add-config min.insync.replica=s3cret')
  t.same(
    [code, stderr],
    [0, 'Warning: unknown configuration key min.insync.replica: did you mean min.insync.replicas?\n'],
  )
  t.match(changes(), [
    'added a password (principal=User:alice mechanism=SCRAM-SHA-256)',
    /^changed a password/,
    /^removed a password/,
    /ssl.key.password value=\[hidden\]/,
    /min.insync.replica value=\[hidden\]/,
  ])
  t.notMatch(log.join(''), 's3cret')
  const dump = (...more: string[]) =>
    runCommand(['dump-log', '--records', ...more, join(dataDir, '__cluster_metadata-0')])
  t.match((await dump()).stdout, '"storedKey":"[hidden]"')
  t.notMatch((await dump()).stdout, 's3cret')
  t.match((await dump('--show-secrets')).stdout, 's3cret')
})

t.test('a consumer that commits from outside its group gets one line for its connection', async (t) => {
  const { port, changes } = await startNode(t)
  const wire = await Wire.open(port)
  t.teardown(() => wire.close())
  await wire.send(API_KEY.FIND_COORDINATOR, 3, { key: 'g', keyType: 0 })
  for (const committedOffset of [1, 2, 3]) {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }]
    await wire.send(API_KEY.OFFSET_COMMIT, 8, { groupId: 'g', memberId: '', topics })
  }
  t.match(changes(), [/offsets=0:none->1/])
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0 }] }]
  for (const _ of [1, 2]) await wire.send(API_KEY.OFFSET_DELETE, 0, { groupId: 'g', topics })
  t.same(changes(), ['deleted offsets of a group (group=g topic=orders offsets=0:3->none)'])
})

t.test('a line has only the offsets of its own request, and a client of many groups floods no log', async (t) => {
  const { port, changes, command, log } = await startNode(t)
  await command('topics create payroll')
  const wires = [await Wire.open(port), await Wire.open(port)]
  for (const wire of wires) t.teardown(() => wire.close())
  await wires[0]!.send(API_KEY.FIND_COORDINATOR, 3, { key: 'g', keyType: 0 })
  const commit = (wire: Wire, groupId: string, name: string, committedOffset: number) => {
    const topics = [{ name, partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }]
    return wire.send(API_KEY.OFFSET_COMMIT, 8, { groupId, memberId: '', topics })
  }
  await commit(wires[0]!, 'g', 'missing', 1)
  await Promise.all([commit(wires[0]!, 'g', 'orders', 1), commit(wires[1]!, 'g', 'payroll', 2)])
  t.match(changes().sort(), [/topic=orders offsets=0:none->1/, /topic=payroll offsets=0:none->2/])
  for (const offset of [1, 2])
    for (let group = 0; group < 110; group++) await commit(wires[0]!, `${group}`, 'orders', offset)
  t.equal(changes().length, 38)
  t.equal(log.filter((line) => line.includes('further commits from outside a group')).length, 1)
  await command('groups reset-offsets g --topic orders --to-earliest --execute')
  t.match(changes(), [/topic=orders offsets=0:1->0/], 'the reset of a tool is logged all the same')
})

t.test('a member that is removed gets a line, and one that leaves gets none', async (t) => {
  const { port, changes } = await startNode(t)
  const wire = await Wire.open(port)
  t.teardown(() => wire.close())
  await wire.send(API_KEY.FIND_COORDINATOR, 3, { key: 'g', keyType: 0 })
  for (const isRemoved of [false, true]) {
    const { memberId } = await wire.send(API_KEY.JOIN_GROUP, 5, {
      ...{ groupId: 'g', memberId: '', groupInstanceId: 'one', sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 1000 },
      ...{ protocolType: 'test', protocols: [{ name: 'p', metadata: Buffer.alloc(0) }] },
    })
    const members = [{ memberId: isRemoved ? '' : memberId, groupInstanceId: 'one' }]
    t.match(await wire.send(API_KEY.LEAVE_GROUP, 3, { groupId: 'g', members }), { members: [{ errorCode: 0 }] })
    t.same(changes(), isRemoved ? ['removed a member of a group (group=g member=one)'] : [])
  }
})

const LOGINS = { ...saslCluster('PLAIN,SCRAM-SHA-256', 'alice'), 'connection.failed.authentication.delay.ms': '0' }

t.test('the life of a delegation token is logged without its HMAC', async (t) => {
  const { log, port, changes } = await startNode(t, { ...LOGINS, 'delegation.token.secret.key': 'key' })
  const peer = await logIn(t, port, withPassword('PLAIN', 'alice', 'alice-secret'))
  const owner = { ownerPrincipalType: null, ownerPrincipalName: null }
  const { hmac } = await peer.send(API_KEY.CREATE_DELEGATION_TOKEN, { ...owner, renewers: [], maxLifetimeMs: -1 })
  await peer.send(API_KEY.RENEW_DELEGATION_TOKEN, { hmac, renewPeriodMs: 60_000 })
  await peer.send(API_KEY.EXPIRE_DELEGATION_TOKEN, { hmac, expiryTimePeriodMs: -1 })
  t.match(
    changes(),
    ['created', 'changed the expiry of', 'removed'].map((verb) => `${verb} a delegation token (tokenId=`),
  )
  t.notMatch(log.join(''), hmac.toString('base64'))
})

t.test('the log names the user of a failed login, and does not take a second login for one without SASL', async (t) => {
  const { log, port } = await startNode(t, LOGINS)
  for (const mechanism of ['PLAIN', 'SCRAM-SHA-256'])
    await t.rejects(logIn(t, port, withPassword(mechanism, `of-${mechanism}`, 'guess')))
  const wire = await Wire.open(port)
  t.teardown(() => wire.close())
  await wire.send(API_KEY.SASL_HANDSHAKE, 1, { mechanism: 'PLAIN' })
  await wire.send(API_KEY.SASL_AUTHENTICATE, 2, { authBytes: Buffer.from('\0alice\0alice-secret') })
  await wire.send(API_KEY.SASL_HANDSHAKE, 1, { mechanism: 'PLAIN' })
  t.match(log.join(''), /claimed user: "of-PLAIN".*claimed user: "of-SCRAM-SHA-256".*the client logs in again/s)
  t.notMatch(log.join(''), /guess|does not use SASL/)
})

t.test('the active controller logs a forwarded change, with the original sender', async (t) => {
  const c = await scenario(t, { brokers: 3, topics: {}, config: GUARDED })
  const senders: unknown[] = []
  c.world.onNodeLog = (_, message, fields) => message === 'added an ACL' && senders.push(fields)
  await withClientOf(c, async (client) => {
    await client.topics([])
    for (const id of [1, 2, 3])
      await (await client.broker(id)).send(API_KEY.CREATE_ACLS, { creations: [aclOf(onTopic('READ', `t${id}`))] })
  })
  t.match(
    senders,
    [1, 2, 3].map((id) => ({ resource: `topic t${id}`, user: 'User:ANONYMOUS', clientId: 'test' })),
  )
})
