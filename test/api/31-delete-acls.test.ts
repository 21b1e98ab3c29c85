import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { aclOf, EVERY_ACL, GuardedNode } from './authorization.ts'
import { TestBroker, versionsOf } from './harness.ts'

t.test('without an authorizer, DeleteAcls fails with SECURITY_DISABLED for each filter', async (t) => {
  const broker = await TestBroker.start(t)
  const none = { resourceNameFilter: null, principalFilter: null, hostFilter: null }
  const filter = { ...none, resourceTypeFilter: 1, operation: 1, permissionType: 1 }
  for (const version of versionsOf(API_KEY.DELETE_ACLS)) {
    const { filterResults } = await broker.send(API_KEY.DELETE_ACLS, version, { filters: [filter, filter] })
    const disabled = { errorCode: ErrorCode.SECURITY_DISABLED, errorMessage: /authorizer/, matchingAcls: [] }
    t.match(filterResults, [disabled, disabled], `v${version}`)
  }
})

t.test('a DeleteAcls that matches too many ACLs is refused with the limit', async (t) => {
  const node = await GuardedNode.start(t, { 'super.users': 'User:ANONYMOUS' })
  for (const count of [10_000, 1]) {
    const creations = Array.from({ length: count }, (_, i) => aclOf(['READ', 'TOPIC', `${count}-${i}`]))
    await node.settings.createAcls({ creations })
  }
  t.match((await node.ask(API_KEY.DELETE_ACLS, 3, { filters: [EVERY_ACL] })).filterResults, [
    { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: 'the request changes more than 10000 ACLs' },
  ])
})
