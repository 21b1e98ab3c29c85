import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { TestBroker, versionsOf } from './harness.ts'

t.test('without an authorizer, DescribeAcls fails with SECURITY_DISABLED', async (t) => {
  const broker = await TestBroker.start(t)
  for (const version of versionsOf(API_KEY.DESCRIBE_ACLS)) {
    const answer = await broker.send(API_KEY.DESCRIBE_ACLS, version, {
      resourceTypeFilter: 1,
      resourceNameFilter: null,
      ...(version >= 1 ? { patternTypeFilter: 1 } : {}),
      principalFilter: null,
      hostFilter: null,
      operation: 1,
      permissionType: 1,
    })
    t.match(
      answer,
      { errorCode: ErrorCode.SECURITY_DISABLED, errorMessage: /authorizer/, resources: [] },
      `v${version}`,
    )
  }
})
