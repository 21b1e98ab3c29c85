import t from 'tap'
import { checkAcl, checkUser } from '../../../src/tools/console/names.ts'

const ACL = {
  principal: 'User:ada',
  permission: 'ALLOW',
  operation: 'READ',
  resourceType: 'TOPIC',
  patternType: 'LITERAL',
  resourceName: 'orders.v1',
  host: '*',
}

t.test('a name that nothing could match is refused, and unusual ones pass', async (t) => {
  for (const fine of [
    { principal: 'User:CN=ada, O=shop' },
    { principal: 'User:*', resourceName: '*' },
    { principal: 'Group:staff', patternType: 'PREFIXED' },
    { resourceType: 'GROUP', resourceName: 'a, b*' },
  ])
    t.doesNotThrow(() => checkAcl({ ...ACL, ...fine }))
  for (const [wrong, advice] of [
    [{ principal: 'User:' }, /Write it as User:NAME/],
    [{ principal: 'Usr:x' }, /Write it as User:x/],
    [{ resourceName: 'orders*' }, /PREFIXED, and the name orders\./],
    [{ resourceName: 'a, b' }, /Name one topic/],
    [{ resourceName: '*', patternType: 'PREFIXED' }, /choose the pattern LITERAL/],
  ] as const)
    t.throws(() => checkAcl({ ...ACL, ...wrong }), advice)
  const existing = ['ServiceAccount:billing', 'user:typo']
  t.doesNotThrow(() => checkAcl({ ...ACL, principal: 'ServiceAccount:shop' }, existing), 'the type of a plug-in')
  t.throws(() => checkAcl({ ...ACL, principal: 'user:ada' }, existing), /Write it as User:ada/)
  t.throws(() => checkUser('a:b'), /at the colon/)
})
