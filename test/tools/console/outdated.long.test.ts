// Needs: own process
// Each route that changes something either refuses a target that is no longer what the user has seen, or has a reason.
import t from 'tap'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { Client } from '../../../src/tools/client/client.ts'
import { commitOffsets } from '../../../src/tools/client/group-offsets.ts'
import type { Found, Group, Reset, Topic, Transaction } from '../../../src/tools/console/answers.ts'
import { changes } from '../../../src/tools/console/endpoint.ts'
import { CONTROLS } from '../../../src/tools/console/openapi.ts'
import { ENDPOINTS } from '../../../src/tools/console/routes/index.ts'
import { kafkaOf } from '../../journal/setup.ts'
import { routesAt } from './routes.ts'

const broker = await startBroker({
  console: true,
  schemaRegistry: true,
  config: {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  },
})
const client = await Client.connect(createSystem(), [{ host: '127.0.0.1', port: broker.port }], {
  clientId: 'test',
  software: { name: 'test', version: '1' },
  security: {},
  timeoutMs: 30_000,
})
t.teardown(() => client.close().then(() => broker.stop()))
const { get, ok, post, refusal, until } = routesAt(broker.consoleUrl)

type Fields = Record<string, unknown>

/** What a page would send, after the target has changed. */
interface Outdated {
  readonly path: string
  /** What a script sends. */
  readonly fields?: Fields
  /** What the page adds or replaces. */
  readonly shown: Fields
  readonly error: RegExp
  /** Returns what the request would change. */
  state(): Promise<unknown>
}

let names = 0
const producers: { disconnect(): Promise<void> }[] = []
t.afterEach(() => Promise.all(producers.splice(0).map((one) => one.disconnect())))

async function newTopic(name = `topic-${++names}`) {
  await post('topics', { name, partitions: 1 })
  await broker.produce(name, ['a', 'b', 'c'])
  const path = `topics/${name}`
  const state = async () => [await get(path), await get(`${path}/configs`)]
  return { name, path, topicId: (await get<Topic>(path)).id, state }
}

const replacedTopic =
  (rest: string, fields: Fields = {}) =>
  async (): Promise<Outdated> => {
    const { name, path, topicId, state } = await newTopic()
    await ok('DELETE', path)
    await newTopic(name)
    return { path: path + rest, fields, shown: { topicId }, error: /deleted and created again/, state }
  }

async function newGroup() {
  const { name: topic, path, topicId } = await newTopic()
  const id = `group-${++names}`
  const commit = async (offset: number) =>
    commitOffsets(await client.coordinator(id), id, [{ topic, partition: 0, offset }])
  await commit(1)
  return { id, topic, path, topicId, commit, state: () => get<Group>(`group?id=${id}`) }
}

async function newSubject() {
  const name = `subject-${++names}`
  const register = (doc: string) =>
    post<{ id: number }>('subject', { name, schema: JSON.stringify({ type: 'record', name: 'A', doc, fields: [] }) })
  await register('one')
  return { name, register, schemaId: (await register('two')).id, state: () => get(`subject?name=${name}`) }
}

const changedQuota = (fields: Fields) => async (): Promise<Outdated> => {
  const quota = { clientId: `client-${++names}`, key: 'producer_byte_rate' }
  await post('quotas', { ...quota, value: 2000 })
  await until('quotas', (all) => JSON.stringify(all).includes(quota.clientId))
  return {
    path: 'quotas',
    fields: { ...quota, ...fields },
    shown: { was: '1000' },
    error: /has been set to 2000/,
    state: () => get('quotas'),
  }
}

const TESTS_ONLY = 'It acts on the whole cluster, whatever its state.'
const BY_NUMBER = 'A node keeps its number, and the request names the state that it is to have.'

const ROUTES: Record<string, string | readonly (() => Promise<Outdated>)[]> = {
  'POST /api/topics': 'It has no target: the cluster refuses a name that is taken.',
  'DELETE /api/topics/{topic}': [replacedTopic('')],
  'POST /api/topics/{topic}/truncation': [replacedTopic('/truncation', { ends: '0:1' })],
  'DELETE /api/topics/{topic}/records': [
    replacedTopic('/records'),
    async () => {
      const { path, state } = await newTopic()
      await post(`${path}/partitions`, { count: 2 })
      return { path: `${path}/records`, shown: { ends: '0:3' }, error: /partition 1 was not known/, state }
    },
  ],
  'POST /api/topics/{topic}/partitions': [
    replacedTopic('/partitions', { count: 3 }),
    async () => {
      const { path, state } = await newTopic()
      await post(`${path}/partitions`, { count: 2 })
      return { path: `${path}/partitions`, fields: { count: 3 }, shown: { was: 1 }, error: /has 2 partitions/, state }
    },
  ],
  'POST /api/topics/{topic}/configs': [
    replacedTopic('/configs', { name: 'retention.ms', value: '5000000' }),
    async () => {
      const { path, state } = await newTopic()
      await post(`${path}/configs`, { name: 'retention.ms', value: '-1' })
      return {
        path: `${path}/configs`,
        fields: { name: 'retention.ms' },
        shown: { was: '604800000' },
        error: /changed to -1/,
        state,
      }
    },
  ],
  'POST /api/topics/{topic}/records': [replacedTopic('/records', { record: { value: 'd' } })],
  'POST /api/topics/{topic}/replay': [
    replacedTopic('/replay', { place: '0:1' }),
    async () => {
      const [source, target] = [await newTopic(), await replacedTopic('')()]
      const fields = { place: '0:1', to: target.path.replace('topics/', '') }
      return { ...target, path: `${source.path}/replay`, fields, shown: { toId: target.shown.topicId } }
    },
    async () => {
      const { path, state } = await newTopic()
      return {
        path: `${path}/replay`,
        fields: { place: '0:1' },
        shown: { timestamp: '1' },
        error: /another record/,
        state,
      }
    },
  ],
  'DELETE /api/group': [
    async () => {
      const { id, commit, state } = await newGroup()
      const { commits } = await state()
      await commit(2)
      return { path: 'group', fields: { id }, shown: { commits }, error: /has committed other offsets/, state }
    },
  ],
  'POST /api/group/offsets': [
    async () => {
      const { id, commit, state } = await newGroup()
      const { changes } = await get<Reset>(`group/reset-preview?id=${id}&to=shift&value=-1`)
      await commit(3)
      const shown = { offsets: changes.map((one) => ({ ...one, was: { committed: one.current } })) }
      return {
        path: 'group/offsets',
        fields: { id, offsets: changes },
        shown,
        error: /from offset 1 to offset 3/,
        state,
      }
    },
    async () => {
      const { id, topic, path, topicId, commit, state } = await newGroup()
      await ok('DELETE', path)
      await newTopic(topic)
      await commit(1)
      const place = { topic, partition: 0, offset: 2 }
      const shown = { offsets: [{ ...place, was: { topicId, committed: 1 } }] }
      return { path: 'group/offsets', fields: { id, offsets: [place] }, shown, error: /created again/, state }
    },
  ],
  'POST /api/transactions/abort': [
    async () => {
      const { name: topic } = await newTopic()
      const producer = kafkaOf(broker.bootstrapServers).producer({ transactionalId: 'till' })
      await producer.connect()
      producers.push(producer)
      const begin = async () => {
        const transaction = await producer.transaction()
        await transaction.send({ topic, messages: [{ value: 'x' }] })
        return transaction
      }
      const state = async () =>
        (await get<Transaction[]>('transactions')).flatMap((one) => (one.state === 'Ongoing' ? one.start : []))
      const first = await begin()
      const [start] = await state()
      await first.commit()
      await broker.clock.advance(1)
      await begin()
      return {
        path: 'transactions/abort',
        fields: { id: 'till' },
        shown: { start },
        error: /has ended, and till has begun another/,
        state,
      }
    },
  ],
  'POST /api/subject': [
    async () => {
      const { name, state } = await newSubject()
      const fields = { name, schema: '{"type":"record","name":"A","fields":[]}' }
      return { path: 'subject', fields, shown: { latest: 1 }, error: /has version 2 as its latest/, state }
    },
  ],
  'DELETE /api/subject': [
    async () => {
      const { name, schemaId, state } = await newSubject()
      return { path: 'subject', fields: { name, version: 1 }, shown: { schemaId }, error: /another schema/, state }
    },
    async () => {
      const { name, schemaId, state } = await newSubject()
      await ok('DELETE', `subject?name=${name}&version=2`)
      return {
        path: 'subject',
        fields: { name, version: 1 },
        shown: { version: 2, schemaId },
        error: /already deleted/,
        state,
      }
    },
    async () => {
      const { name, register, state } = await newSubject()
      await register('three')
      return { path: 'subject', fields: { name }, shown: { versions: '1,2' }, error: /the versions 1, 2, 3/, state }
    },
  ],
  'POST /api/acls': 'It has no target, and adding an ACL twice changes nothing.',
  'DELETE /api/acls': 'An ACL has no state beyond its fields, which are all required.',
  'POST /api/users': [
    async () => {
      const fields = { name: 'removed', password: 'p' }
      return { path: 'users', fields, shown: { exists: true }, error: /has been removed/, state: () => get('users') }
    },
  ],
  'DELETE /api/users': 'Kafka tells nothing of a user but the name, and a user that is gone gives 404.',
  'POST /api/quotas': [changedQuota({ value: 3000 })],
  'DELETE /api/quotas': [changedQuota({})],
  'POST /api/controls/faults': 'It has no target.',
  'DELETE /api/controls/faults': TESTS_ONLY,
  'DELETE /api/controls/faults/{id}': 'No other fault gets its id.',
  'POST /api/controls/clock': TESTS_ONLY,
  'POST /api/controls/reset': TESTS_ONLY,
  ...Object.fromEntries(
    ['kill', 'stop', 'start', 'isolate', 'heal', 'stall', 'release'].map((action) => [
      `POST /api/controls/nodes/{id}/${action}`,
      BY_NUMBER,
    ]),
  ),
}

t.test('each route that changes something has a case with an outdated target, or a reason', async (t) => {
  const changing = [...ENDPOINTS, ...CONTROLS].filter(changes).map(({ method, path }) => `${method} ${path}`)
  t.same(Object.keys(ROUTES).sort(), changing.sort())
  t.same(
    Object.keys(ROUTES).filter((route) => ROUTES[route]!.length === 0),
    [],
  )
})

for (const [route, cases] of Object.entries(ROUTES))
  if (typeof cases !== 'string')
    t.test(`${route} refuses an outdated target, and serves a script that names none`, async (t) => {
      const [method] = route.split(' ') as [string]
      for (const outdate of cases) {
        const { path, fields, shown, error, state } = await outdate()
        const send = (all: Fields) =>
          method === 'POST'
            ? refusal(method, path, all)
            : refusal(method, `${path}?${new URLSearchParams(all as Record<string, string>)}`)
        const before = await state()
        const answer = await send({ ...fields, ...shown })
        t.match([answer, answer], [/^409 /, error])
        t.strictSame(await state(), before)
        t.match(await send({ ...fields }), /^200/)
        t.notSame(await state().catch(() => 'gone'), before)
      }
    })

t.test('emptying a topic keeps the records that came after it was shown', async (t) => {
  const { path, topicId } = await newTopic()
  t.same(await ok('DELETE', `${path}/records?topicId=${topicId}&ends=0:2`), { kept: 1 })
  t.match((await post<Found>(`${path}/search`)).records, [{ offset: 2 }])
})

t.test('a deletion that names a schema, but lacks its version, does not take the whole subject', async (t) => {
  const { name, schemaId, state } = await newSubject()
  t.match(await refusal('DELETE', `subject?name=${name}&schemaId=${schemaId}`), /^400/)
  t.match(await state(), { versions: [1, 2] })
})

t.test('new names that no client would match are refused, and those that exist can be removed', async (t) => {
  const acl = { principal: 'User:alice', permission: 'ALLOW', operation: 'READ', host: '*' }
  const whole = { ...acl, resourceType: 'TOPIC', patternType: 'LITERAL', resourceName: 'orders' }
  for (const [path, body, error] of [
    ['subject', { name: 'orders-value ', schema: '"int"' }, /"orders-value " begins or ends with a blank/],
    ['users', { name: 'alice ', password: 'p' }, /blank/],
    ['quotas', { user: ' alice', key: 'producer_byte_rate', value: 1 }, /blank/],
    ['acls', { ...whole, principal: 'User:alice ' }, /blank/],
    ['acls', { ...whole, principal: 'User: alice' }, /blank/],
    ['acls', { ...whole, resourceName: 'orders ' }, /blank/],
    ['acls', { ...whole, principal: 'user:alice' }, /Write it as User:alice/],
    ['acls', { ...whole, host: 'localhost' }, /Give an IP address/],
  ] as const)
    t.match(await refusal('POST', path, body), new RegExp(`^400 .*${error.source}`))
  for (const good of [
    { principal: 'Group:ops' },
    { principal: 'User:CN=a, O=b' },
    { host: '::1' },
    { host: '127.0.0.1' },
  ])
    await post('acls', { ...whole, ...good })
  await fetch(`${broker.schemaRegistryUrl}/subjects/old%20/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schema: '"int"' }),
  })
  await post('subject', { name: 'old ', schema: '"long"' })
  await ok('DELETE', 'subject?name=old+')
})
