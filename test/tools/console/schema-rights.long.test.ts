import t from 'tap'
import { record } from '../../registry/setup.ts'
import { start } from '../controls/setup.ts'
import { loggedIn, routesAt } from './routes.ts'

const SUBJECTS = ['com.shop.Order', 'orders-value', 'salaries-value']
const { broker } = await start(t, ['orders', 'salaries'], {
  console: true,
  sasl: { users: { admin: 'a', ann: 'a', bob: 'a' } },
  schemaRegistry: {
    schemas: Object.fromEntries(SUBJECTS.map((name, at) => [name, { schema: record(`R${at}`, 'secret') }])),
  },
  config: {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
    'odradek.schema.registry.users': 'app:b',
  },
})
const as = (user: string) => routesAt(broker.consoleUrl, loggedIn(`${user}:a`))
const allow = (user: string, operation: string, resourceName: string, resourceType = 'TOPIC') =>
  as('admin').post('acls', {
    ...{ resourceType, resourceName, patternType: 'LITERAL', host: '*' },
    ...{ principal: `User:${user}`, permission: 'ALLOW', operation },
  })
const routesOf = (name: string) => [
  `subject?name=${name}`,
  `subject/version?name=${name}&version=1`,
  `subject/sample?name=${name}`,
  `topics/orders/example?part=value&subject=${name}`,
]

t.test('a user without an ACL sees no subject and no schema', async (t) => {
  t.same([await as('ann').get('subjects'), await as('ann').get('subjects/latest')], [[], { subjects: [], total: 0 }])
  for (const route of routesOf('orders-value'))
    t.match(await as('ann').refusal('GET', route), /^403 .*needs DESCRIBE on the topic orders/)
})

t.test('a user sees the schemas of a topic, and its records are decoded by any schema', async (t) => {
  const ann = as('ann')
  await allow('ann', 'READ', 'orders')
  t.same(await ann.until<string[]>('subjects', ({ length }) => length), ['orders-value'])
  for (const route of routesOf('orders-value')) await t.resolves(ann.get(route))
  const probe = { record: { value: '{}', valueSubject: 'salaries-value' } }
  t.match(await ann.refusal('POST', 'topics/orders/placement', probe), /^403 .*DESCRIBE on the topic salaries/)
  await broker.produce('orders', [{ value: { secret: 'shown' }, valueSubject: 'com.shop.Order' }])
  t.match(await ann.get('topics/orders/record?place=0:0'), { value: { decoded: { json: '{"secret":"shown"}' } } })
})

t.test('an ACL on the name of a subject covers it, and a user who may change schemas sees all', async (t) => {
  await allow('bob', 'DESCRIBE', 'com.shop.Order')
  t.same(await as('bob').until<string[]>('subjects', ({ length }) => length), ['com.shop.Order'])
  await allow('bob', 'ALTER', 'kafka-cluster', 'CLUSTER')
  t.same(await as('bob').until<string[]>('subjects', ({ length }) => length > 1), SUBJECTS)
})
