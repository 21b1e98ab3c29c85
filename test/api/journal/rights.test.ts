import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { type Observations, observationIn, observationKey } from '../../../protocol/observation-requests.ts'
import { RESOURCE } from '../../../src/metadata/image.ts'
import { GuardedNode, onCluster, onGroup, onTopic } from '../authorization.ts'
import { batchOf, Wire } from '../harness.ts'

t.test('what the ACLs let a user see of other clients', async (t) => {
  const node = await GuardedNode.start(t, { 'odradek.profile': 'development' })
  const { port } = node.broker.listeners[0]!.advertised
  for (const topic of ['open', 'secret']) await node.createTopic(topic)
  t.afterEach(() => node.allowNothing())

  async function ask<Question extends keyof Observations>(question: Question, about = '') {
    const key = observationKey(question, about)
    const resourceName = String(node.broker.components!.quorum.voters[0]!.id)
    const resources = [{ resourceType: RESOURCE.BROKER, resourceName, configurationKeys: [key] }]
    const { results } = await node.ask(API_KEY.DESCRIBE_CONFIGS, 4, { resources })
    return observationIn<Question>(results[0]!.configs, key)!
  }
  async function connect(clientId: string, clientSoftwareName = 'test') {
    const wire = await Wire.open(port)
    t.teardown(() => wire.close())
    const send: Wire['send'] = (key, version, body) => wire.send(key, version, body, { clientId })
    await send(API_KEY.API_VERSIONS, 3, { clientSoftwareName, clientSoftwareVersion: '1' })
    const topicData = (name: string) => [{ name, partitionData: [{ index: 0, records: batchOf(['v']) }] }]
    const write = (name: string) =>
      send(API_KEY.PRODUCE, 9, { transactionalId: null, acks: 1, timeoutMs: 9000, topicData: topicData(name) })
    return { send, write }
  }
  const everything = async (clientId: string) =>
    JSON.stringify([await ask('journal'), await ask('evidence'), await ask('requests', clientId)])

  t.test('no client hides by the name of a node or a tool', async (t) => {
    await (await connect('impostor', 'odradek-node')).write('open')
    await (await connect('odradek-console')).write('open')
    await node.allow(onCluster('DESCRIBE_CONFIGS'), onTopic('DESCRIBE', 'open'))
    const refused = ['impostor', 'odradek-console'].map((clientId) => ({
      clientId,
      error: 'TOPIC_AUTHORIZATION_FAILED',
    }))
    t.match((await ask('evidence')).refusals, refused)
    t.match(
      (await ask('journal')).entries.filter((entry) => entry.kind === 'refused' && !entry.isTool),
      refused,
    )
    t.ok((await ask('clients')).some(({ clientId }) => clientId === 'impostor'))
  })

  t.test('a node with its right is no client, and the writes of a tool are noted', async (t) => {
    await node.allowAllBut()
    await (await connect('peer', 'odradek-node')).write('open')
    await (await connect('odradek-console')).write('open')
    t.notMatch(await everything('peer'), /peer/)
    const writes = (await ask('journal')).entries.filter(({ kind }) => kind === 'wrote')
    t.match(writes.at(-1), { clientId: 'odradek-console', isTool: undefined })
  })

  t.test('events and messages about other topics and groups are left out', async (t) => {
    await node.allowAllBut()
    const { send, write } = await connect('admin')
    for (const topic of ['open', 'secret']) await write(topic)
    const configs = [{ name: 'retention.ms', configOperation: 0, value: 'soon' }]
    for (const [resourceType, resourceName] of [
      [RESOURCE.TOPIC, 'secret'],
      [RESOURCE.GROUP, 'secret-group'],
    ] as const)
      await send(API_KEY.INCREMENTAL_ALTER_CONFIGS, 1, {
        resources: [{ resourceType, resourceName, configs }],
        validateOnly: false,
      })
    const resources = [{ resourceType: RESOURCE.TOPIC, resourceName: 'secret-typo', configurationKeys: null }]
    await send(API_KEY.DESCRIBE_CONFIGS, 4, { resources })
    await send(API_KEY.ALTER_CLIENT_QUOTAS, 1, {
      entries: [{ entity: [{ entityType: 'secret-kind', entityName: null }], ops: [] }],
      validateOnly: false,
    })
    t.match(await everything('admin'), /secret-typo.*/)
    t.match(await everything('admin'), /soon/)
    await node.allowNothing()
    await node.allow(onCluster('DESCRIBE_CONFIGS'), onTopic('DESCRIBE', 'open'), onGroup('DESCRIBE', 'other'))
    t.notMatch(await everything('admin'), /secret|soon/)
    t.match(
      (await ask('journal')).entries.findLast(({ kind }) => kind === 'wrote'),
      { clientId: 'admin', topic: 'open' },
    )
  })
})
