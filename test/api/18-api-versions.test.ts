import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { NODE_SOFTWARE_NAME } from '../../src/base/request.ts'
import { rawRequest, SERVED, SOFTWARE, TestBroker, versionsOf } from './harness.ts'

t.test('ApiVersions', async (t) => {
  const broker = await TestBroker.start(t)

  t.test('every version lists exactly the APIs that are served', async (t) => {
    for (const version of versionsOf(API_KEY.API_VERSIONS)) {
      const answer = await broker.send(API_KEY.API_VERSIONS, version, version < 3 ? {} : SOFTWARE)
      t.equal(answer.errorCode, 0)
      const listed = answer.apiKeys.map(({ apiKey, minVersion, maxVersion }) => [apiKey, [minVersion, maxVersion]])
      t.strictSame(Object.fromEntries(listed), { ...SERVED }, `v${version}`)
    }
  })

  t.test('finalized and supported features are listed', async (t) => {
    const newest = await broker.send(API_KEY.API_VERSIONS, 4, SOFTWARE)
    const levels = newest.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel])
    t.strictSame(
      Object.fromEntries(levels),
      {
        'metadata.version': 33,
        'eligible.leader.replicas.version': 1,
        'group.version': 1,
        'share.version': 2,
        'streams.version': 1,
        'transaction.version': 2,
        'kraft.version': 1,
      },
      'features of a new cluster',
    )
    t.ok(newest.finalizedFeaturesEpoch >= 0n)
    for (const { name, maxVersionLevel } of newest.finalizedFeatures) {
      t.ok(maxVersionLevel > 0, `${name} at level 0 is left out`)
    }
    const older = await broker.send(API_KEY.API_VERSIONS, 3, SOFTWARE)
    t.ok(older.supportedFeatures.every(({ minVersion }) => minVersion > 0))
  })

  t.test('a request with an invalid client software name fails', async (t) => {
    for (const name of ['', '-x', 'x-', 'a b', 'ü', 'x'.repeat(300)]) {
      const body = { clientSoftwareName: name, clientSoftwareVersion: '1' }
      const answer = await broker.send(API_KEY.API_VERSIONS, 3, body)
      t.match(answer, { errorCode: ErrorCode.INVALID_REQUEST, apiKeys: [] }, name)
    }
  })

  t.test('a client that expects another cluster id or node id is told to bootstrap again (KIP-1242)', async (t) => {
    const { clusterId, nodeId } = broker.broker
    const ask = (ids: object) => broker.send(API_KEY.API_VERSIONS, 5, { ...SOFTWARE, ...ids })
    const refusal = (errorCode: number) => ({ errorCode, apiKeys: { length: 0 }, supportedFeatures: { length: 0 } })
    t.match(await ask({ clusterId: 'other', nodeId }), refusal(ErrorCode.REBOOTSTRAP_REQUIRED))
    t.match(await ask({ clusterId, nodeId: nodeId + 1 }), refusal(ErrorCode.REBOOTSTRAP_REQUIRED))
    t.match(await ask({ clusterId, nodeId: -2 }), refusal(ErrorCode.REBOOTSTRAP_REQUIRED))
    t.match(await ask({ clusterId }), refusal(ErrorCode.INVALID_REQUEST), 'a cluster id alone')
    t.match(await ask({ nodeId }), refusal(ErrorCode.INVALID_REQUEST), 'a node id alone')
    t.equal((await ask({ clusterId, nodeId })).errorCode, ErrorCode.NONE, 'on the same connection')
  })

  t.test('only another node learns the id of this node, and is refused if it expects another cluster', async (t) => {
    const { clusterId, nodeId } = broker.broker
    const ask = (clientSoftwareName: string, ids: object) =>
      broker.send(API_KEY.API_VERSIONS, 5, { ...SOFTWARE, clientSoftwareName, ...ids })
    t.match(await ask(NODE_SOFTWARE_NAME, { clusterId, nodeId: nodeId + 1 }), { errorCode: ErrorCode.NONE, nodeId })
    t.match(await ask(NODE_SOFTWARE_NAME, { clusterId: 'other', nodeId }), {
      errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID,
    })
    t.match(await ask('client', { clusterId, nodeId }), { errorCode: ErrorCode.NONE, nodeId: -1 })
  })

  t.test(
    'a request with an unknown ApiVersions version gets UNSUPPORTED_VERSION in a v0 response, and the connection stays open',
    async (t) => {
      for (const version of [6, 99, 32767]) {
        const wire = await broker.connect()
        wire.write(rawRequest(API_KEY.API_VERSIONS, version, 77, Buffer.from([0, 1, 2, 3])))
        const frame = await wire.frame()
        const wanted = Buffer.alloc(4 + 2 + 4 + 6)
        wanted.writeInt32BE(77, 0)
        wanted.writeInt16BE(ErrorCode.UNSUPPORTED_VERSION, 4)
        wanted.writeInt32BE(1, 6)
        wanted.writeInt16BE(API_KEY.API_VERSIONS, 10)
        wanted.writeInt16BE(0, 12)
        wanted.writeInt16BE(5, 14)
        t.strictSame(frame, wanted, `v${version}`)
        t.equal((await wire.send(API_KEY.API_VERSIONS, 4, SOFTWARE)).errorCode, 0)
      }
    },
  )
})
