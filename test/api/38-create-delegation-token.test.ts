import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { TestBroker, versionsOf } from './harness.ts'

t.test('CreateDelegationToken fails on a PLAINTEXT listener', async (t) => {
  const broker = await TestBroker.start(t)
  for (const version of versionsOf(API_KEY.CREATE_DELEGATION_TOKEN)) {
    const answer = await broker.send(API_KEY.CREATE_DELEGATION_TOKEN, version, {
      renewers: [],
      maxLifetimeMs: -1,
      ...(version >= 3 ? { ownerPrincipalType: null, ownerPrincipalName: null } : {}),
    })
    t.equal(answer.errorCode, ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, `v${version}`)
  }
})
