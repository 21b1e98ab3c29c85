import t from 'tap'
import { ErrorCode } from '../../protocol/errors.ts'
import { alterClientQuotas } from '../../src/controller/client-quotas.ts'
import { EMPTY_IMAGE, type MetadataImage } from '../../src/metadata/image.ts'
import { replayed } from './harness.ts'

const { NONE, INVALID_REQUEST } = ErrorCode

type Entity = Record<string, string | null>
type Ops = Record<string, number | null>

const entry = (entity: Entity, ops: Ops) => ({
  entity: Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })),
  ops: Object.entries(ops).map(([key, value]) => ({ key, value: value ?? 0, remove: value === null })),
})

function alter(entries: ReturnType<typeof entry>[], { on = EMPTY_IMAGE as MetadataImage, validateOnly = false } = {}) {
  const { records, response } = alterClientQuotas(on, { entries, validateOnly })
  const after = replayed(on, records)
  const quotas = [...after.security.quotas].map(([key, values]) => [key, Object.fromEntries(values)])
  return {
    codes: response.entries.map(({ errorCode }) => errorCode),
    count: records.length,
    quotas: Object.fromEntries(quotas),
    after,
  }
}
const code = (entity: Entity, ops: Ops) => alter([entry(entity, ops)]).codes[0]

t.test('quotas are set, changed and removed', async (t) => {
  const both = { 'client-id': 'c', user: 'u' }
  const set = alter([entry(both, { producer_byte_rate: 1000, request_percentage: 12.5 })])
  t.strictSame(set.quotas, {
    '[["client-id","c"],["user","u"]]': { producer_byte_rate: 1000, request_percentage: 12.5 },
  })
  const again = alter([entry({ user: 'u', 'client-id': 'c' }, { producer_byte_rate: 1000 })], { on: set.after })
  t.match(again, { codes: [NONE], count: 0 }, 'no record for the same value, in any order of the entity parts')
  const removed = alter([entry(both, { producer_byte_rate: null, consumer_byte_rate: null })], { on: set.after })
  t.match(removed, { codes: [NONE], count: 1 }, 'no record for a quota that is not set')
  t.strictSame(alter([entry(both, { request_percentage: null })], { on: removed.after }).quotas, {})
})

t.test(
  'a quota entity in an AlterClientQuotas response lists the client id before the user, whatever their order in the request',
  (t) => {
    const request = {
      entries: [entry({ user: 'u', 'client-id': 'c' }, { producer_byte_rate: 1 })],
      validateOnly: false,
    }
    const { entity } = alterClientQuotas(EMPTY_IMAGE, request).response.entries[0]!
    t.strictSame(entity, [
      { entityType: 'client-id', entityName: 'c' },
      { entityType: 'user', entityName: 'u' },
    ])
    t.end()
  },
)

t.test(
  'quotas can be set for a named or default user, client id or IP address, and invalid quota entities are refused',
  async (t) => {
    const rate = { producer_byte_rate: 1 }
    t.equal(code({ user: null }, rate), NONE, 'default user')
    t.equal(code({ user: null, 'client-id': null }, rate), NONE)
    t.equal(code({ ip: null }, { connection_creation_rate: 1 }), NONE)
    for (const ip of ['10.1.2.3', '::1', 'fe80::1:2', 'example.org'])
      t.equal(code({ ip }, { connection_creation_rate: 1 }), NONE, ip)
    for (const ip of ['10.1.2', '10.1.2.256', 'a:b', '::g', '-x', 'a b'])
      t.equal(code({ ip }, { connection_creation_rate: 1 }), INVALID_REQUEST, ip)
    t.equal(code({}, rate), INVALID_REQUEST)
    t.equal(code({ user: '' }, rate), INVALID_REQUEST)
    t.equal(code({ group: 'g' }, rate), INVALID_REQUEST)
    t.equal(code({ ip: '::1', user: 'u' }, rate), INVALID_REQUEST)
    t.equal(code({ ip: '::1', user: 'u' }, { connection_creation_rate: 1 }), INVALID_REQUEST)
    const twoUsers = {
      ...entry({ user: 'a' }, rate),
      entity: ['a', 'b'].map((name) => ({ entityType: 'user', entityName: name })),
    }
    t.strictSame(alter([twoUsers]).codes, [INVALID_REQUEST])
  },
)

t.test(
  'quota values must be positive, and must be whole numbers unless they are percentages or mutation rates',
  async (t) => {
    const user = (ops: Ops) => code({ user: 'u' }, ops)
    t.equal(user({ producer_byte_rate: 0 }), INVALID_REQUEST)
    t.equal(user({ request_percentage: -1 }), INVALID_REQUEST)
    t.equal(user({ request_percentage: Number.NaN }), INVALID_REQUEST)
    t.equal(user({ producer_byte_rate: 1.5 }), INVALID_REQUEST)
    t.equal(user({ producer_byte_rate: 1.0000000001 }), NONE)
    t.equal(user({ producer_byte_rate: 0.9999999999 }), NONE)
    t.equal(user({ controller_mutation_rate: 1.5 }), NONE)
    t.equal(user({ connection_creation_rate: 1 }), INVALID_REQUEST, 'valid for IP addresses only')
    t.equal(user({ 'SCRAM-SHA-256': 1 }), INVALID_REQUEST)
    t.equal(code({ ip: '::1' }, { connection_creation_rate: 2 ** 31 }), INVALID_REQUEST)
    t.equal(code({ ip: '::1' }, { producer_byte_rate: 1 }), INVALID_REQUEST)
  },
)

t.test('either all quota changes of an entity are applied or none of them is', async (t) => {
  const fine = entry({ user: 'a' }, { producer_byte_rate: 1 })
  const half = entry({ user: 'b' }, { producer_byte_rate: 1, nonsense: 1 })
  const one = alter([half, fine])
  t.match(one, { codes: [INVALID_REQUEST, NONE], count: 1 })
  t.match(alter([fine, fine, half]), { codes: [INVALID_REQUEST, INVALID_REQUEST], count: 0 }, 'entity named twice')
  const op = fine.ops[0]!
  t.match(alter([{ ...fine, ops: [op, op] }]), { codes: [INVALID_REQUEST], count: 0 })
  t.match(alter([fine], { validateOnly: true }), { codes: [NONE], count: 0 })
})
