import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { createAcls, deleteAcls } from '../../src/controller/acls.ts'
import { MAX_RECORDS } from '../../src/controller/ports.ts'
import { EMPTY_IMAGE, type MetadataImage } from '../../src/metadata/image.ts'
import { record } from '../../src/metadata/record.ts'
import { contextOf, replayed } from './harness.ts'

const { NONE, INVALID_REQUEST, UNSUPPORTED_VERSION } = ErrorCode
const [TOPIC, CLUSTER] = [2, 4]
const [ANY, MATCH, LITERAL, PREFIXED] = [1, 2, 3, 4]

const allow = (change = {}) => ({
  resourceType: TOPIC,
  resourceName: 't',
  resourcePatternType: LITERAL,
  principal: 'User:a',
  host: '*',
  operation: 3,
  permissionType: 3,
  ...change,
})
const all = (change = {}) => ({
  resourceTypeFilter: ANY,
  resourceNameFilter: null,
  patternTypeFilter: ANY,
  principalFilter: null,
  hostFilter: null,
  operation: ANY,
  permissionType: ANY,
  ...change,
})

function create(creations: ReturnType<typeof allow>[], on: MetadataImage = EMPTY_IMAGE) {
  const { records, response } = createAcls(on, { creations }, contextOf())
  return {
    codes: response.results.map(({ errorCode }) => errorCode),
    count: records.length,
    after: replayed(on, records),
  }
}

function remove(filters: ReturnType<typeof all>[], on: MetadataImage) {
  const { records, response } = deleteAcls(on, { filters })
  return {
    codes: response.filterResults.map(({ errorCode }) => errorCode),
    names: response.filterResults.map(({ matchingAcls }) =>
      matchingAcls.map(({ resourceName }) => resourceName).sort(),
    ),
    count: records.length,
    left: replayed(on, records).security.acls.size,
  }
}

t.test('creating the same ACL twice stores it once, even if both creations are in the same request', async (t) => {
  const { codes, count, after } = create([allow(), allow(), allow({ host: '10.0.0.1' })])
  t.strictSame([codes, count], [[NONE, NONE, NONE], 2])
  t.equal(after.security.acls.size, 2)
  t.match(create([allow(), allow({ operation: 4 })], after), { codes: [NONE, NONE], count: 1 })
})

t.test('invalid ACLs are refused', async (t) => {
  const wrong = [
    { resourceType: 0 },
    { resourceType: ANY },
    { resourceType: 8 },
    { resourcePatternType: ANY },
    { resourcePatternType: MATCH },
    { operation: 0 },
    { operation: ANY },
    { operation: 16 },
    { permissionType: ANY },
    { resourceName: '' },
    { resourceType: CLUSTER, resourceName: 'mine' },
    { principal: 'a' },
  ]
  for (const change of wrong)
    t.match(create([allow(change)]), { codes: [INVALID_REQUEST], count: 0 }, JSON.stringify(change))
  t.match(create([allow({ resourceType: CLUSTER, resourceName: 'kafka-cluster' })]), { codes: [NONE] })
})

t.test('from metadata.version 32 on, the host of an ACL can be an address range', async (t) => {
  const at = (featureLevel: number) =>
    replayed(EMPTY_IMAGE, [record('FeatureLevelRecord', 0, { name: 'metadata.version', featureLevel })])
  const range = allow({ host: '10.0.0.0/8' })
  t.match(create([range], at(32)), { codes: [NONE], count: 1 })
  t.match(create([range], at(31)), { codes: [UNSUPPORTED_VERSION], count: 0 })
  t.match(create([allow({ host: '10.0.0.0/33' }), allow({ host: '' })], at(32)), {
    codes: [INVALID_REQUEST, INVALID_REQUEST],
    count: 0,
  })
  t.match(create([allow({ host: 'any text' })], at(32)), { codes: [NONE] })
})

t.test('filters select ACLs by resource, pattern type, principal, host and operation', async (t) => {
  const { after } = create([
    allow({ resourceName: 'orders' }),
    allow({ resourceName: 'ord', resourcePatternType: PREFIXED }),
    allow({ resourceName: '*', principal: 'User:b' }),
    allow({ resourceName: 'other', permissionType: 2 }),
  ])
  const names = (filter: object) => remove([all(filter)], after).names[0]
  t.strictSame(names({}), ['*', 'ord', 'orders', 'other'])
  t.strictSame(names({ resourceNameFilter: 'orders', patternTypeFilter: LITERAL }), ['orders'])
  t.strictSame(names({ resourceNameFilter: 'orders', patternTypeFilter: ANY }), ['orders'])
  t.strictSame(names({ resourceNameFilter: 'orders', patternTypeFilter: MATCH }), ['*', 'ord', 'orders'])
  t.strictSame(names({ patternTypeFilter: PREFIXED }), ['ord'])
  t.strictSame(names({ principalFilter: 'User:b' }), ['*'])
  t.strictSame(names({ permissionType: 2 }), ['other'])
  t.strictSame(names({ resourceTypeFilter: CLUSTER }), [])
  t.strictSame(names({ hostFilter: '10.0.0.1' }), [])
  t.strictSame(names({ operation: 4 }), [])
})

t.test('each DeleteAcls filter has its own result, and an ACL that two filters match is removed once', async (t) => {
  const { after } = create([allow(), allow({ resourceName: 'u' })])
  const filters = [all({ resourceNameFilter: 't' }), all({ operation: 0 }), all(), all({ patternTypeFilter: 9 })]
  t.match(remove(filters, after), {
    codes: [NONE, INVALID_REQUEST, NONE, INVALID_REQUEST],
    names: [['t'], [], ['t', 'u'], []],
    count: 2,
    left: 0,
  })
})

t.test('a request changes at most 10000 ACLs', async (t) => {
  const named = (count: number, prefix: string) =>
    Array.from({ length: count }, (_, i) => allow({ resourceName: `${prefix}${i}` }))
  const first = create(named(MAX_RECORDS + 1, 'a'))
  t.equal(first.count, MAX_RECORDS)
  t.equal(first.codes.at(-1), INVALID_REQUEST)
  const { after } = create(named(1, 'b'), first.after)
  t.throws(() => remove([all()], after), { code: INVALID_REQUEST })
  t.equal(remove([all({ resourceNameFilter: 'b0' })], after).left, MAX_RECORDS)
})

t.test('CreateAcls and DeleteAcls do not scan all stored ACLs if the request names exact resources', async (t) => {
  const names = Array.from({ length: 500 }, (_, i) => `n${i}`)
  const { after } = create(names.map((resourceName) => allow({ resourceName })))
  after.security.acls.values = () => {
    throw new Error('all ACLs were read')
  }
  const creations = [allow({ resourceName: 'n7' }), allow({ resourceName: 'new' })]
  t.equal(createAcls(after, { creations }, contextOf()).records.length, 1)
  const filters = names.map((name) => all({ resourceNameFilter: name, patternTypeFilter: LITERAL }))
  t.equal(deleteAcls(after, { filters }).records.length, 500)
  const { principal: principalFilter, host: hostFilter } = allow({})
  t.equal(deleteAcls(after, { filters: [{ ...filters[0]!, principalFilter, hostFilter }] }).records.length, 1)
})

t.test('DeleteAcls is refused if its filters would scan or match too many ACLs in total', async (t) => {
  const { after } = create(Array.from({ length: 500 }, (_, i) => allow({ resourceName: `n${i}` })))
  const refused = { code: INVALID_REQUEST, message: /more than 2000000 ACLs, or match more than 100000/ }
  t.throws(() => deleteAcls(after, { filters: Array(4001).fill(all({ hostFilter: 'other' })) }), refused)
  t.throws(() => deleteAcls(after, { filters: Array(201).fill(all()) }), refused)
  const byPrincipal = Array(5000).fill(all({ principalFilter: 'User:other' }))
  t.same(deleteAcls(after, { filters: byPrincipal }).records, [])
})

t.test('exact filters delete the ACLs of 1,500 users on one topic within the limit of comparisons', async (t) => {
  const principals = Array.from({ length: 1500 }, (_, index) => `User:${index}`)
  const { after } = create(principals.map((principal) => allow({ principal })))
  const exact = { resourceTypeFilter: TOPIC, resourceNameFilter: 't', patternTypeFilter: LITERAL, hostFilter: '*' }
  t.equal(
    remove(
      principals.map((principalFilter) => all({ ...exact, principalFilter })),
      after,
    ).count,
    1500,
  )
})
