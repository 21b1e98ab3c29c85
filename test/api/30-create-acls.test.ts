import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { TestBroker, versionsOf } from './harness.ts'

t.test('without an authorizer, CreateAcls fails with SECURITY_DISABLED for each ACL', async (t) => {
  const broker = await TestBroker.start(t)
  const acl = { resourceType: 2, resourceName: 't', principal: 'User:a', host: '*', operation: 3, permissionType: 3 }
  for (const version of versionsOf(API_KEY.CREATE_ACLS)) {
    const { results } = await broker.send(API_KEY.CREATE_ACLS, version, { creations: [acl, acl] })
    const disabled = { errorCode: ErrorCode.SECURITY_DISABLED, errorMessage: /authorizer/ }
    t.match(results, [disabled, disabled], `v${version}`)
  }
})
