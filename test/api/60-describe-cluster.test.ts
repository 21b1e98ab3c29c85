import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { GuardedNode } from './authorization.ts'
import { SOFTWARE, TestBroker, versionsOf } from './harness.ts'

t.test('DescribeCluster', async (t) => {
  const broker = await TestBroker.start(t, { config: { 'broker.rack': 'east' } })
  const { nodeId, clusterId, port } = broker.broker
  for (const version of versionsOf(API_KEY.DESCRIBE_CLUSTER)) {
    t.test(`v${version} lists the brokers`, async (t) => {
      const body = { includeClusterAuthorizedOperations: false }
      const answer = await broker.send(API_KEY.DESCRIBE_CLUSTER, version, body)
      t.match(answer, {
        errorCode: 0,
        clusterId,
        controllerId: nodeId,
        brokers: [{ brokerId: nodeId, host: '127.0.0.1', port, rack: 'east', isFenced: false }],
      })
      if (version < 1) return
      const codeOf = async (endpointType: number) =>
        (await broker.send(API_KEY.DESCRIBE_CLUSTER, version, { ...body, endpointType })).errorCode
      t.equal(await codeOf(2), ErrorCode.MISMATCHED_ENDPOINT_TYPE)
      t.equal(await codeOf(3), ErrorCode.UNSUPPORTED_ENDPOINT_TYPE)
    })
  }
})

t.test(
  'on a controller listener, DescribeCluster lists the controllers, and ApiVersions accepts a request with a wrong cluster id and node id',
  async (t) => {
    const node = await GuardedNode.start(t, { 'allow.everyone.if.no.acl.found': 'true' })
    const describe = (version: number, endpointType: number) =>
      node.ask(
        API_KEY.DESCRIBE_CLUSTER,
        version,
        { includeClusterAuthorizedOperations: false, endpointType },
        'controller',
      )
    let answer = await describe(2, 2)
    // The controller registers itself some time after it has started, so the request is repeated until the response
    // lists the controller.
    while (answer.errorCode === ErrorCode.NONE && answer.brokers.length === 0) answer = await describe(2, 2)
    const { port } = node.broker.controllerEndpoint!
    t.match(answer, { errorCode: ErrorCode.NONE, endpointType: 2, controllerId: 1, brokers: [{ brokerId: 1, port }] })
    t.match(await describe(1, 1), {
      errorCode: ErrorCode.MISMATCHED_ENDPOINT_TYPE,
      errorMessage: /that of a controller/,
    })
    t.equal((await describe(0, 1)).errorCode, ErrorCode.INVALID_REQUEST)
    const versions = await node.ask(
      API_KEY.API_VERSIONS,
      5,
      { ...SOFTWARE, clusterId: 'other', nodeId: 9 },
      'controller',
    )
    t.equal(versions.errorCode, ErrorCode.NONE)
  },
)
