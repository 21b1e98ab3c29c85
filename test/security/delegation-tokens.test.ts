import { createHmac } from 'node:crypto'
import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { startBroker } from '../../src/entry/library/start-broker.ts'
import { startCluster } from '../../src/entry/library/start-cluster.ts'
import type { Peer } from '../../src/net/peer.ts'
import { logIn, withPassword } from './logins.ts'
import { saslCluster } from './sasl-cluster.ts'

const DAY_MS = 86_400_000
const users = saslCluster('PLAIN,SCRAM-SHA-256,SCRAM-SHA-512', 'alice')
const config = { ...users, 'delegation.token.secret.key': 'the secret', 'connection.failed.authentication.delay.ms': 0 }
const alice = withPassword('PLAIN', 'alice', 'alice-secret')
const node = withPassword('PLAIN', 'node', 'node-secret')

const create = (peer: Peer, more = {}) =>
  peer.send(API_KEY.CREATE_DELEGATION_TOKEN, {
    ownerPrincipalType: null,
    ownerPrincipalName: null,
    renewers: [],
    maxLifetimeMs: -1,
    ...more,
  })
const withToken = ({ tokenId, hmac }: { tokenId: string; hmac: Buffer }, mechanism = 'SCRAM-SHA-256') =>
  withPassword(mechanism, tokenId, hmac.toString('base64'), 'tokenauth="true"')

t.test('a delegation token is created, used, renewed and removed', async (t) => {
  const acls = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' }
  const broker = await startBroker({ config: { ...config, ...acls, 'super.users': 'User:node' } })
  t.teardown(() => broker.stop())
  const [owner, admin] = [await logIn(t, broker.port, alice), await logIn(t, broker.port, node)]
  const token = await create(owner)
  const { tokenId, hmac, issueTimestampMs } = token
  t.match(token, { principalName: 'alice', expiryTimestampMs: issueTimestampMs + DAY_MS })
  t.equal(token.maxTimestampMs, issueTimestampMs + 7 * DAY_MS)
  t.same(hmac, createHmac('sha512', 'the secret').update(tokenId).digest())

  for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512']) {
    const answer = await create(await logIn(t, broker.port, withToken(token, mechanism)))
    t.match(answer, { errorCode: ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, principalName: 'alice' })
  }
  await t.rejects(logIn(t, broker.port, withToken({ tokenId, hmac: Buffer.alloc(64) })), /invalid credentials/)

  const forNode = { ownerPrincipalType: 'User', ownerPrincipalName: 'node' }
  t.equal((await create(owner, forNode)).errorCode, ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED)
  const renewers = [{ principalType: 'Group', principalName: 'a' }]
  t.equal((await create(owner, { renewers })).errorCode, ErrorCode.INVALID_PRINCIPAL_TYPE)
  await create(admin)
  const idsFor = async (peer: Peer, owners: [] | null = null) =>
    (await peer.send(API_KEY.DESCRIBE_DELEGATION_TOKEN, { owners })).tokens.map((one) => one.tokenId)
  t.same([await idsFor(owner), (await idsFor(admin)).length, await idsFor(admin, [])], [[tokenId], 2, []])

  const renew = (peer: Peer) => peer.send(API_KEY.RENEW_DELEGATION_TOKEN, { hmac, renewPeriodMs: 60_000 })
  t.equal((await renew(admin)).errorCode, ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH)
  t.ok((await renew(owner)).expiryTimestampMs < token.expiryTimestampMs)
  const expire = (expiryTimePeriodMs: number) =>
    owner.send(API_KEY.EXPIRE_DELEGATION_TOKEN, { hmac, expiryTimePeriodMs })
  await expire(0)
  const expired = await logIn(t, broker.port, withToken(token))
  await t.rejects(idsFor(expired), 'an expired token has no session')
  t.equal((await renew(owner)).errorCode, ErrorCode.DELEGATION_TOKEN_EXPIRED)
  await expire(-1)
  t.equal((await renew(owner)).errorCode, ErrorCode.DELEGATION_TOKEN_NOT_FOUND)
  await t.rejects(logIn(t, broker.port, withToken(token)), /invalid credentials/)
})

t.test(
  'every broker forwards CreateDelegationToken to the controller together with the principal of the client',
  async (t) => {
    const cluster = await startCluster({ brokers: 3, config })
    t.teardown(() => cluster.stop())
    for (const address of cluster.bootstrapServers.split(',')) {
      const answer = await create(await logIn(t, Number(address.split(':').at(-1)), alice))
      t.match(answer, { errorCode: ErrorCode.NONE, principalName: 'alice', tokenRequesterPrincipalName: 'alice' })
    }
  },
)

t.test('the controller removes tokens that have expired', async (t) => {
  const broker = await startBroker({ config: { ...config, 'delegation.token.expiry.check.interval.ms': 5 } })
  t.teardown(() => broker.stop())
  const peer = await logIn(t, broker.port, alice)
  const { tokenId } = await create(peer)
  await create(peer, { maxLifetimeMs: 1 })
  const describe = async () => (await peer.send(API_KEY.DESCRIBE_DELEGATION_TOKEN, { owners: null })).tokens
  while ((await describe()).length > 1);
  t.match(await describe(), [{ tokenId }])
})

t.test('delegation tokens are disabled unless delegation.token.secret.key is set', async (t) => {
  const broker = await startBroker({ config: users })
  t.teardown(() => broker.stop())
  const peer = await logIn(t, broker.port, alice)
  const disabled = { errorCode: ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED }
  t.match(await create(peer), disabled)
  t.match(await peer.send(API_KEY.DESCRIBE_DELEGATION_TOKEN, { owners: null }), disabled)
})
