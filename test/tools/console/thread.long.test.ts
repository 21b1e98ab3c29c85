import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { createServer } from 'node:tls'
import t from 'tap'
import { API_KEY } from '../../../protocol/api/index.ts'
import { NodeMemory } from '../../../src/base/budgets/node-memory.ts'
import { FEATURE_BYTES } from '../../../src/base/budgets/table.ts'
import { MIB } from '../../../src/base/byte-size.ts'
import { createSystem } from '../../../src/base/system/create-system.ts'
import { anonymousBytes, processMemory, setProcessMemory } from '../../../src/base/system/memory.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { clientTls } from '../../../src/node/tls.ts'
import type { Cluster, Groups, TopicSummary } from '../../../src/tools/console/answers.ts'
import { RouteThread } from '../../../src/tools/console/thread/route-thread.ts'
import { NO_FORMATS } from '../../../src/tools/records/stated-formats.ts'
import { coordinator } from '../../api/group-harness.ts'
import { TestBroker } from '../../api/harness.ts'
import { withoutTlsInThreads } from '../../platform.ts'
import { unusualCertificate } from '../../security/tls/certificates.ts'
import { routesAt } from './routes.ts'

const TOPICS = { path: '/api/topics', input: {}, login: undefined }

t.test(
  'the lists of topics and groups are complete even if the console needs several requests to fetch them',
  async (t) => {
    const names = Array.from({ length: 51 }, (_, at) => `topic-${at}`)
    const test = await TestBroker.start(t, { console: true, topics: names })
    for (const name of ['topic-0', 'topic-9']) await test.broker.produce(name, ['x', 'y'])
    await coordinator(test, 'readers')
    const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }]
    const topics = names.map((name) => ({ name, partitions }))
    await test.send(API_KEY.OFFSET_COMMIT, 5, {
      groupId: 'readers',
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics,
    })
    const routes = routesAt(test.broker.consoleUrl)
    const [cluster, groups] = await Promise.all([routes.get<Cluster>('cluster'), routes.get<Groups>('groups')])
    t.match(cluster, { topics: 51, written: 4 })
    t.match(groups.groups, [{ id: 'readers', lag: 4, topics: { length: 51 } }])
  },
)

t.test(
  "the console's worker thread requests the metadata of all topics again only if the topics have changed",
  async (t) => {
    await using broker = await startBroker({ console: true, topics: ['a'] })
    const routes = routesAt(broker.consoleUrl)
    const asked = () => broker.activity.requests({ clientId: 'odradek-console', api: 'Metadata' }).length
    await routes.get('topics')
    t.equal(asked(), 2, "one is the check of the connection's cluster id")
    await broker.produce('a', ['x'])
    t.match(await routes.get<TopicSummary[]>('topics'), [{ name: 'a', records: 1 }])
    t.equal(asked(), 2)
    await broker.produce('b', ['x'])
    t.match(await routes.get<TopicSummary[]>('topics'), [{ name: 'a' }, { name: 'b' }])
    await broker.reset()
    t.match(await routes.get<TopicSummary[]>('topics'), { length: 1, 0: { name: 'a', records: 0 } })
  },
)

t.test(
  "the console's worker thread answers 503 if the broker is down, and closing the thread rejects its pending requests",
  async (t) => {
    const broker = await startBroker()
    const address = { host: '127.0.0.1', port: Number(broker.bootstrapServers.split(':').at(-1)) }
    const listener = { nodes: [{ advertised: address, local: address }], mechanisms: [] }
    const thread = new RouteThread({ formats: NO_FORMATS, listener, tls: undefined, metadataVersion: () => 0 })
    await broker.stop()
    t.match(await thread.run(TOPICS), { status: 503 })
    await Promise.all([t.rejects(thread.run(TOPICS), /has closed/), thread.close()])
    await t.rejects(thread.run(TOPICS), /has closed/)
  },
)

t.test(
  "the console's worker thread gives way while the node needs its memory, and comes back",
  { skip: anonymousBytes() === undefined },
  async (t) => {
    const broker = await startBroker()
    const address = { host: '127.0.0.1', port: Number(broker.bootstrapServers.split(':').at(-1)) }
    const listener = { nodes: [{ advertised: address, local: address }], mechanisms: [] }
    const thread = new RouteThread({ formats: NO_FORMATS, listener, tls: undefined, metadataVersion: () => 0 })
    const ample = processMemory()
    const full = new NodeMemory({ bytes: 32 * MIB, v8Bytes: () => 256 * MIB, featureBytes: FEATURE_BYTES.console })
    full.followReplicas(() => 1000)
    t.teardown(() => setProcessMemory(ample))
    const running = thread.run(TOPICS)
    setProcessMemory(full)
    const refusal = { status: 503, message: /no memory for this page.*give it more memory/ }
    await Promise.all([t.rejects(running, refusal), t.rejects(thread.run(TOPICS), refusal)])
    setProcessMemory(ample)
    t.equal(new TextDecoder().decode((await thread.run(TOPICS)).body as Uint8Array), '[]\n')
    await thread.close()
    await broker.stop()
  },
)

t.test(
  "the console's worker thread refuses a broker certificate whose issuer is trusted but is not a CA",
  { skip: withoutTlsInThreads },
  async (t) => {
    const pinned = unusualCertificate('pinned', { extensions: ['keyCertSign'] })
    const server = createServer(unusualCertificate('broker', { issuer: pinned }), (socket) => socket.destroy())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
    const thread = new RouteThread({
      formats: NO_FORMATS,
      listener: { nodes: [{ advertised: address, local: address }], mechanisms: [] },
      tls: clientTls(createSystem().disk, { 'ssl.truststore.type': 'PEM', 'ssl.truststore.certificates': pinned.cert }),
      metadataVersion: () => 0,
    })
    t.match(JSON.stringify(await thread.run(TOPICS)), /its issuer CN=pinned is not a CA/)
    await thread.close()
    server.close()
  },
)
