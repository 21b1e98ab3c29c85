import t from 'tap'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode } from '../../protocol/errors.ts'
import { startCluster } from '../../src/entry/library/start-cluster.ts'
import { runCommand } from '../entry/cli/command.ts'
import { SOFTWARE, Wire } from './harness.ts'

const TOPIC = 2
const BROKER = 4

t.test('configs, quotas, credentials and features in a cluster of three nodes', async (t) => {
  const cluster = await startCluster({ topics: { t: {} } })
  t.teardown(() => cluster.stop())
  const wires = new Map<number, Wire>()
  for (const id of [1, 2, 3]) wires.set(id, await Wire.open(cluster.node(id).port))
  t.teardown(() => {
    for (const wire of wires.values()) wire.close()
  })
  const at = (id: number) => wires.get(id)!

  /** Polls node `id` with `ask` until the answer equals `wanted`, since a change takes a moment to reach all nodes. */
  const sees = async <T>(id: number, ask: (wire: Wire) => Promise<T>, wanted: T, message: string) => {
    let answer = await ask(at(id))
    while (JSON.stringify(answer) !== JSON.stringify(wanted)) answer = await ask(at(id))
    t.strictSame(answer, wanted, `${message}, by node ${id}`)
  }
  const set = async (id: number, resourceType: number, resourceName: string, name: string, value: string | null) => {
    const configs = [{ name, configOperation: value === null ? 1 : 0, value }]
    const resources = [{ resourceType, resourceName, configs }]
    const { responses } = await at(id).send(API_KEY.INCREMENTAL_ALTER_CONFIGS, 1, { resources, validateOnly: false })
    return responses[0]!.errorCode
  }
  const config = (resourceType: number, resourceName: string, key: string) => async (wire: Wire) => {
    const resources = [{ resourceType, resourceName, configurationKeys: [key] }]
    const { results } = await wire.send(API_KEY.DESCRIBE_CONFIGS, 4, { resources })
    return results[0]!.configs.map(({ value, configSource }) => [value, configSource])[0]
  }

  t.test('every node forwards changes to the controller', async (t) => {
    for (const id of [1, 2, 3]) {
      const value = `${id * 1000}`
      t.equal(await set(id, TOPIC, 't', 'retention.ms', value), ErrorCode.NONE)
      for (const other of [1, 2, 3])
        await sees(other, config(TOPIC, 't', 'retention.ms'), [value, 1], 'set for a topic')
    }
    t.equal(await set(2, TOPIC, 'nope', 'retention.ms', '1'), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    t.equal(await set(3, TOPIC, 't', 'retention.ms', 'soon'), ErrorCode.INVALID_CONFIG)
    t.equal(await set(3, TOPIC, 't', 'retention.ms', null), ErrorCode.NONE)
  })

  // Scenario F39 in test/scenarios/README.md: precedence of configs.
  t.test('a change of a per-broker config must be sent to that broker, and applies only to that broker', async (t) => {
    t.equal(await set(1, BROKER, '', 'log.retention.ms', '50'), ErrorCode.NONE)
    t.equal(await set(1, BROKER, '2', 'log.retention.ms', '60'), ErrorCode.INVALID_REQUEST)
    t.equal(await set(2, BROKER, '2', 'log.retention.ms', '60'), ErrorCode.NONE)
    await sees(1, config(TOPIC, 't', 'retention.ms'), ['50', 3], 'the default of all brokers')
    await sees(2, config(TOPIC, 't', 'retention.ms'), ['60', 2], 'its own')
    await sees(3, config(TOPIC, 't', 'retention.ms'), ['50', 3], 'the default of all brokers')
  })

  t.test('quotas and SCRAM credentials reach every node', async (t) => {
    const entity = [{ entityType: 'user', entityName: 'u' }]
    const ops = [{ key: 'producer_byte_rate', value: 1000, remove: false }]
    const quota = { entries: [{ entity, ops }], validateOnly: false }
    t.equal((await at(1).send(API_KEY.ALTER_CLIENT_QUOTAS, 1, quota)).entries[0]!.errorCode, ErrorCode.NONE)
    const [salt, saltedPassword] = [Buffer.from('salt'), Buffer.from('salted')]
    const upsertions = [{ name: 'u', mechanism: 1, iterations: 4096, salt, saltedPassword }]
    const { results } = await at(2).send(API_KEY.ALTER_USER_SCRAM_CREDENTIALS, 0, { upsertions, deletions: [] })
    t.equal(results[0]!.errorCode, ErrorCode.NONE)
    const quotas = async (wire: Wire) =>
      (await wire.send(API_KEY.DESCRIBE_CLIENT_QUOTAS, 1, { components: [], strict: false })).entries
    const users = async (wire: Wire) =>
      (await wire.send(API_KEY.DESCRIBE_USER_SCRAM_CREDENTIALS, 0, { users: null })).results.map(({ user }) => user)
    const values = [{ key: 'producer_byte_rate', value: 1000 }]
    for (const id of [1, 2, 3]) {
      await sees(id, quotas, [{ entity, values }], 'quotas')
      await sees(id, users, ['u'], 'credentials')
    }
  })

  t.test('a feature is raised only to a level that every node supports', async (t) => {
    const update =
      (maxVersionLevel: number, upgradeType: number, validateOnly = false) =>
      async (wire: Wire) => {
        const featureUpdates = [{ feature: 'group.version', maxVersionLevel, upgradeType }]
        return (await wire.send(API_KEY.UPDATE_FEATURES, 2, { featureUpdates, validateOnly })).errorCode
      }
    await sees(1, update(1, 1, true), ErrorCode.NONE, 'every controller has registered')
    t.equal(await update(1, 1)(at(1)), ErrorCode.NONE)
    const level = async (wire: Wire) =>
      (await wire.send(API_KEY.API_VERSIONS, 4, SOFTWARE)).finalizedFeatures.find(
        ({ name }) => name === 'group.version',
      )?.maxVersionLevel
    for (const id of [1, 2, 3]) await sees(id, level, 1, 'group.version')
    t.equal(await update(3, 1)(at(3)), ErrorCode.INVALID_UPDATE_VERSION)
  })

  t.test('an internal key is described once it is set', async (t) => {
    const ask = config(TOPIC, 't', 'internal.segment.bytes')
    t.equal(await ask(at(1)), undefined)
    await set(1, TOPIC, 't', 'internal.segment.bytes', '4096')
    await sees(1, ask, ['4096', 1], 'the key')
  })

  t.test('a refusal names its cause', async (t) => {
    t.equal(await set(1, TOPIC, '', 'retention.ms', '1'), ErrorCode.INVALID_REQUEST)
    const { results } = await at(1).send(API_KEY.DESCRIBE_USER_SCRAM_CREDENTIALS, 0, { users: [{ name: 'nobody' }] })
    t.equal(results[0]!.errorMessage, 'user nobody has no SCRAM credentials')
    const components = ['ip', 'user'].map((entityType) => ({ entityType, matchType: 2, match: null }))
    const { errorMessage } = await at(1).send(API_KEY.DESCRIBE_CLIENT_QUOTAS, 1, { components, strict: false })
    t.match(errorMessage, /ip cannot be combined/)
  })

  t.test('a broker gets no new replicas while all its log directories are cordoned (KIP-1066)', async (t) => {
    t.equal(await set(3, BROKER, '3', 'cordoned.log.dirs', '*'), ErrorCode.NONE)
    const request = (name: string) => ({
      topics: [{ name, numPartitions: 3, replicationFactor: 3, assignments: [], configs: [] }],
      timeoutMs: 10_000,
      validateOnly: true,
    })
    const create = async (wire: Wire) =>
      (await wire.send(API_KEY.CREATE_TOPICS, 7, request('new'))).topics[0]!.errorCode
    await sees(1, create, ErrorCode.INVALID_REPLICATION_FACTOR, 'two brokers are left')
    const assign = async (name: string, brokerIds: number[]) => {
      const assignments = [0, 1, 2].map((partitionIndex) => ({ partitionIndex, brokerIds }))
      const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
      return (await at(1).send(API_KEY.CREATE_TOPICS, 7, { topics, timeoutMs: 10_000 })).topics[0]!
    }
    const reassign = async (name: string, replicas: number[]) => {
      const topics = [{ name, partitions: [{ partitionIndex: 0, replicas }] }]
      return (await at(1).send(API_KEY.ALTER_PARTITION_REASSIGNMENTS, 0, { topics })).responses[0]!.partitions[0]!
    }
    const refusal = { errorCode: ErrorCode.INVALID_REPLICA_ASSIGNMENT, errorMessage: /of broker 3 are cordoned/ }
    t.match(await assign('named', [1, 3]), refusal)
    t.match(await assign('named', [1]), { errorCode: ErrorCode.NONE })
    t.match(await reassign('named', [3]), refusal)
    t.match(await reassign('t', [3, 2, 1]), { errorCode: ErrorCode.NONE }, 'it may keep a replica')
    const planned = async () => {
      const { stdout } = await runCommand(['reassign', 'plan', '--json', '-b', `127.0.0.1:${cluster.node(1).port}`])
      const moves: { topic: string; replicas: number[] }[] = JSON.parse(stdout).partitions
      return moves.flatMap(({ topic, replicas }) => (topic === 'named' ? replicas : []))
    }
    await sees(1, config(TOPIC, 'named', 'cleanup.policy'), ['delete', 5], 'the topic is known')
    t.same(await planned(), [2])
    t.equal(await set(3, BROKER, '3', 'cordoned.log.dirs', null), ErrorCode.NONE)
    await sees(1, create, ErrorCode.NONE, 'all three')
  })
})
