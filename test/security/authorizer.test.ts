import * as fc from 'fast-check'
import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { ACL_CODES, type Acl } from '../../src/metadata/acls.ts'
import { PersistentMap } from '../../src/metadata/persistent-map.ts'
import { Authorizer, type AuthorizerOptions, type Operation } from '../../src/security/authorizer.ts'
import { userPrincipal } from '../../src/security/principal.ts'

const { RESOURCE_TYPE, PATTERN_TYPE, OPERATION, PERMISSION } = ACL_CODES
const { ALLOW, DENY } = PERMISSION
const { LITERAL, PREFIXED } = PATTERN_TYPE

const READ_T: Acl = {
  resourceType: RESOURCE_TYPE.TOPIC,
  resourceName: 't',
  patternType: LITERAL,
  principal: 'User:alice',
  host: '*',
  operation: OPERATION.READ,
  permissionType: ALLOW,
}

const mapOf = (acls: readonly Acl[]) => PersistentMap.from(acls.map((acl, i) => [String(i), acl] as const))

function authorizerOf(acls: readonly Partial<Acl>[], options: Partial<AuthorizerOptions> = {}) {
  const map = mapOf(acls.map((acl) => ({ ...READ_T, ...acl })))
  return new Authorizer({ superUsers: new Set(), allowsUnlisted: false, acls: () => map, ...options })
}

const alice = { principal: userPrincipal('alice'), host: '10.0.0.1' }
const bob = { principal: userPrincipal('bob'), host: '10.0.0.2' }

t.test(
  'a resource without an ACL is accessible only to super users, unless allow.everyone.if.no.acl.found is set',
  async (t) => {
    t.notOk(authorizerOf([]).isAllowed(alice, 'READ', 'TOPIC', 't'))
    const lenient = authorizerOf([{}], { allowsUnlisted: true })
    t.ok(lenient.isAllowed(bob, 'READ', 'TOPIC', 'unlisted'))
    t.notOk(lenient.isAllowed(bob, 'READ', 'TOPIC', 't'), 'the resource has an ACL for another user')
    t.notOk(lenient.isAllowed(alice, 'ALTER', 'TOPIC', 't'))
    const strict = authorizerOf([{ permissionType: DENY, principal: 'User:*', operation: OPERATION.ALL }], {
      superUsers: new Set(['User:bob']),
    })
    t.ok(strict.isAllowed(bob, 'READ', 'TOPIC', 't'))
    t.notOk(strict.isAllowed({ ...bob, principal: { ...bob.principal, type: 'Robot' } }, 'READ', 'TOPIC', 't'))
  },
)

t.test('ACLs match literal, prefixed and wildcard resource names', async (t) => {
  const names = (acl: Partial<Acl>) =>
    ['', 't', 'tt', 'ttt', 'u', '*'].filter((name) => authorizerOf([acl]).isAllowed(alice, 'READ', 'TOPIC', name))
  t.same(names({}), ['t'])
  t.same(names({ resourceName: 'tt', patternType: PREFIXED }), ['tt', 'ttt'])
  t.same(names({ resourceName: '*' }), ['', 't', 'tt', 'ttt', 'u', '*'])
  t.same(names({ resourceName: '*', patternType: PREFIXED }), ['*'])
  t.same(names({ resourceName: '*', resourceType: RESOURCE_TYPE.GROUP }), [])
})

t.test(
  "an ACL applies to a client only if the client's principal and IP address match the ACL's principal and host",
  async (t) => {
    const may = (acl: Partial<Acl>, client = alice) => authorizerOf([acl]).isAllowed(client, 'READ', 'TOPIC', 't')
    t.ok(may({ principal: 'User:*' }, bob))
    t.notOk(may({ principal: 'Group:alice' }))
    t.notOk(may({ principal: 'User:ali' }))
    t.ok(may({ host: '10.0.0.1' }))
    t.ok(may({ host: '10.0.0.0/24' }), 'an address range')
    t.notOk(may({ host: '10.0.1.0/24' }))
    t.notOk(may({ host: '10.0.0.2' }))
    t.notOk(may({ host: '10.0.0.' }))
    t.ok(may({ host: '0:0:0:0:0:0:0:1' }, { ...alice, host: '::1' }), 'in the format of Java')
    t.ok(may({ host: '::1' }, { ...alice, host: '0:0:0:0:0:0:0:1' }))
  },
)

t.test('DENY takes precedence over ALLOW, whatever the pattern types', async (t) => {
  for (const resourceName of ['t', '*'] as const) {
    const deny = { resourceName, permissionType: DENY }
    for (const acls of [
      [{}, deny],
      [deny, { resourceName: '*' }],
      [deny, { patternType: PREFIXED }],
    ])
      t.notOk(authorizerOf(acls).isAllowed(alice, 'READ', 'TOPIC', 't'))
  }
  const others = authorizerOf([
    {},
    { principal: 'User:bob', permissionType: DENY },
    { host: '1.1.1.1', permissionType: DENY },
  ])
  t.ok(others.isAllowed(alice, 'READ', 'TOPIC', 't'))
})

t.test(
  'an ALLOW ACL also covers implied operations, such as DESCRIBE for READ, but a DENY ACL does not cover implied operations',
  async (t) => {
    const implied = (operation: number, permissionType: number = ALLOW) => {
      const all = { resourceName: '*', operation: OPERATION.ALL }
      const authorizer = authorizerOf(permissionType === ALLOW ? [{ operation }] : [all, { operation, permissionType }])
      return (['READ', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS'] as const).filter((asked) =>
        authorizer.isAllowed(alice, asked, 'TOPIC', 't'),
      )
    }
    for (const name of ['WRITE', 'DELETE', 'ALTER', 'DESCRIBE'] as const)
      t.same(implied(OPERATION[name]), ['DESCRIBE'], name)
    t.same(implied(OPERATION.READ), ['READ', 'DESCRIBE'])
    t.same(implied(OPERATION.ALTER_CONFIGS), ['DESCRIBE_CONFIGS', 'ALTER_CONFIGS'])
    t.same(implied(OPERATION.CREATE), [])
    t.same(implied(OPERATION.ALL), ['READ', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS'])
    t.same(implied(OPERATION.READ, DENY), ['DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS'])
    t.same(implied(OPERATION.ALL, DENY), [])
  },
)

t.test('until the ACLs are loaded, the authorizer denies access to everyone except super users', async (t) => {
  const starting = authorizerOf([], { superUsers: new Set(['User:bob']), allowsUnlisted: true, acls: () => undefined })
  t.ok(starting.isAllowed(bob, 'CLUSTER_ACTION', 'CLUSTER', 'kafka-cluster'))
  t.ok(starting.isAllowedSomewhere(bob, 'WRITE', 'TOPIC'))
  t.throws(() => starting.isAllowed(alice, 'READ', 'TOPIC', 't'), { code: ErrorCode.UNKNOWN_SERVER_ERROR })
  t.throws(() => starting.isAllowedSomewhere(alice, 'WRITE', 'TOPIC'), { code: ErrorCode.UNKNOWN_SERVER_ERROR })
})

t.test('the authorizer uses the ACLs of the current metadata image', async (t) => {
  let acls = mapOf([READ_T])
  const authorizer = authorizerOf([], { acls: () => acls })
  t.ok(authorizer.isAllowed(alice, 'READ', 'TOPIC', 't'))
  acls = acls.without('0')
  t.notOk(authorizer.isAllowed(alice, 'READ', 'TOPIC', 't'))
})

t.test('when one ACL changes, the authorizer updates its index without reading the other ACLs again', async (t) => {
  let reads = 0
  const counted = (resourceName: string): Acl =>
    Object.defineProperty({ ...READ_T, resourceName }, 'host', { get: () => ++reads && '*' })
  let acls = mapOf(Array.from({ length: 2000 }, (_, i) => counted(`topic-${i}`)))
  const authorizer = authorizerOf([], { acls: () => acls })
  t.ok(authorizer.isAllowed(alice, 'READ', 'TOPIC', 'topic-7'))
  reads = 0
  acls = acls.without('7').with('new', READ_T)
  const allowed = ['topic-7', 'topic-8', 't'].map((name) => authorizer.isAllowed(alice, 'READ', 'TOPIC', name))
  t.same(allowed, [false, true, true])
  t.equal(reads, 0)
})

const NAMES = ['', 'a', 'b'].flatMap((x) => ['', 'a', 'b'].flatMap((y) => ['', 'a', 'b'].map((z) => x + y + z)))
const OPERATIONS = ['READ', 'WRITE', 'DESCRIBE', 'ALTER_CONFIGS', 'DESCRIBE_CONFIGS'] as const
const someAcl = fc.record({
  resourceType: fc.constantFrom(RESOURCE_TYPE.TOPIC, RESOURCE_TYPE.GROUP),
  resourceName: fc.constantFrom('a', 'b', 'aa', 'ab', 'ba', 'aab', '*'),
  patternType: fc.constantFrom(LITERAL, PREFIXED),
  principal: fc.constantFrom('User:alice', 'User:bob', 'User:*'),
  host: fc.constantFrom('*', '10.0.0.1'),
  operation: fc.constantFrom(OPERATION.ALL, ...OPERATIONS.map((name) => OPERATION[name])),
  permissionType: fc.constantFrom(ALLOW, ALLOW, DENY),
})

/** Reference implementation of the authorizer, which checks every ACL and uses no index. */
function naive(acls: readonly Acl[], name: string, operation: Operation, lenient: boolean): boolean {
  const about = acls.filter(
    ({ resourceType, resourceName, patternType }) =>
      resourceType === RESOURCE_TYPE.TOPIC &&
      (patternType === PREFIXED ? name.startsWith(resourceName) : resourceName === name || resourceName === '*'),
  )
  if (about.length === 0) return lenient
  const mine = about.filter(
    ({ principal, host }) => ['User:alice', 'User:*'].includes(principal) && ['*', '10.0.0.1'].includes(host),
  )
  const has = (codes: readonly string[], permission: number) =>
    mine.some(
      (acl) =>
        acl.permissionType === permission &&
        (acl.operation === OPERATION.ALL || codes.some((code) => OPERATION[code as Operation] === acl.operation)),
    )
  const implying = { DESCRIBE: ['READ', 'WRITE', 'DELETE', 'ALTER'], DESCRIBE_CONFIGS: ['ALTER_CONFIGS'] }
  const others = implying[operation as keyof typeof implying] ?? []
  return !has([operation], DENY) && has([operation, ...others], ALLOW)
}

t.test('the indexed authorizer decides the same as a plain scan of all ACLs', async (t) => {
  await fc.assert(
    fc.property(fc.array(someAcl, { maxLength: 8 }), fc.boolean(), (acls, allowsUnlisted) => {
      const authorizer = authorizerOf(acls, { allowsUnlisted })
      for (const operation of OPERATIONS) {
        const allowed = NAMES.filter((name) => authorizer.isAllowed(alice, operation, 'TOPIC', name))
        t.same(
          allowed,
          NAMES.filter((name) => naive(acls, name, operation, allowsUnlisted)),
          operation,
        )
      }
    }),
    { numRuns: 500 },
  )
})

t.test(
  'isAllowedSomewhere is true if the ACLs allow the operation on at least one possible resource name (KIP-679)',
  async (t) => {
    // The resource names to try. They include names that are longer than any literal name in the ACLs.
    const all = [...new Set([...NAMES.slice(1), ...NAMES.flatMap((name) => [`${name}zzzz`, `${name}abab`])])]
    await fc.assert(
      fc.property(fc.array(someAcl, { maxLength: 8 }), fc.boolean(), (acls, allowsUnlisted) => {
        const authorizer = authorizerOf(acls, { allowsUnlisted })
        for (const operation of ['READ', 'WRITE'] as const) {
          const somewhere = all.some((name) => naive(acls, name, operation, allowsUnlisted))
          // Skip the check if an ACL has the prefix `*`. The expected result may be wrong in that case, because it is
          // computed from sample topic names and none of those names starts with `*`.
          const starred = acls.some(({ patternType, resourceName }) => patternType === PREFIXED && resourceName === '*')
          if (!starred) t.equal(authorizer.isAllowedSomewhere(alice, operation, 'TOPIC'), somewhere)
        }
      }),
      { numRuns: 500 },
    )
  },
)

t.test(
  'after any sequence of ACL changes, the authorizer makes the same decisions as a new authorizer with the same ACLs',
  async (t) => {
    const decisions = (authorizer: Authorizer) => [
      ...NAMES.map((name) => authorizer.isAllowed(alice, 'READ', 'TOPIC', name)),
      authorizer.isAllowedSomewhere(alice, 'READ', 'TOPIC'),
    ]
    const changes = fc.array(fc.tuple(fc.constantFrom('0', '1', '2', '3'), fc.option(someAcl)), { maxLength: 20 })
    const agrees = fc.property(changes, fc.boolean(), (steps, allowsUnlisted) => {
      let acls = mapOf([])
      const options = { acls: () => acls, allowsUnlisted }
      const following = authorizerOf([], options)
      return steps.every(([id, acl]) => {
        acls = acl ? acls.with(id, acl) : acls.without(id)
        return decisions(following).join() === decisions(authorizerOf([], options)).join()
      })
    })
    await t.resolves(fc.assert(agrees))
  },
)
