import { API_KEY } from '../../../protocol/api/index.ts'
import { buildBatch } from '../../../protocol/records/build.ts'
import { startBroker } from '../../../src/entry/library/start-broker.ts'
import { ACL_CODES } from '../../../src/metadata/acls.ts'
import { Connection } from '../../connection.ts'
import { median } from '../../numbers.ts'
import { cpuMs, type GrowthCase } from '../case.ts'

/**
 * The cases in this file measure the cost of adding one ACL or quota when N already exist. The cost includes the next
 * request, which the broker checks against the changed ACLs or quotas.
 */

const { RESOURCE_TYPE, PATTERN_TYPE, OPERATION, PERMISSION } = ACL_CODES
const ENTRIES_A_REQUEST = 1000
const ROUNDS = 200
/**
 * The broker's configuration. The benchmark's client can change ACLs without being a super user, because the cluster
 * resource has no ACLs and `allow.everyone.if.no.acl.found` is true.
 */
const config = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': true,
}

export const cases: Record<string, GrowthCase> = {
  oneAclAmongMany: { n: 5000, limit: { ratio: 2 }, warmsUp: true, measure: (n) => oneChangeMs(n, createAcls) },
  oneQuotaAmongMany: { n: 5000, limit: { ratio: 2 }, warmsUp: true, measure: (n) => oneChangeMs(n, createQuotas) },
}

/** A function that creates one ACL or quota for each of `numbers`, and returns the broker's error code for each. */
type Create = (admin: Connection, numbers: number[]) => Promise<{ errorCode: number }[]>

async function createAcls(admin: Connection, numbers: number[]): ReturnType<Create> {
  const creations = numbers.map((number) => ({
    resourceType: RESOURCE_TYPE.TOPIC,
    resourceName: `topic-${number}`,
    resourcePatternType: PATTERN_TYPE.LITERAL,
    principal: `User:user-${number % 100}`,
    host: '*',
    operation: OPERATION.WRITE,
    permissionType: PERMISSION.ALLOW,
  }))
  return (await admin.call(API_KEY.CREATE_ACLS, 3, { creations })).results
}

async function createQuotas(admin: Connection, numbers: number[]): ReturnType<Create> {
  const entries = numbers.map((number) => ({
    entity: [{ entityType: 'ip', entityName: `10.0.${number >>> 8}.${number & 255}` }],
    ops: [{ key: 'connection_creation_rate', value: 100, remove: false }],
  }))
  return (await admin.call(API_KEY.ALTER_CLIENT_QUOTAS, 1, { entries, validateOnly: false })).entries
}

/**
 * Returns the median CPU time for adding an ACL or quota to a broker that already has `count` of them. The time
 * includes one Produce request, which makes the broker apply the changed rules.
 */
async function oneChangeMs(count: number, create: Create): Promise<number> {
  const broker = await startBroker({ host: '127.0.0.1', topics: ['orders'], config })
  const address = `127.0.0.1:${broker.port}`
  const admin = await Connection.open(address)
  let next = 0
  const add = async (length: number): Promise<void> => {
    const results = await create(
      admin,
      Array.from({ length }, () => next++),
    )
    if (results.some(({ errorCode }) => errorCode !== 0)) throw new Error('the broker refused a change')
  }
  try {
    while (next < count) await add(ENTRIES_A_REQUEST)
    const times: number[] = []
    while (times.length < ROUNDS) times.push(await cpuMs(() => add(1).then(() => produce(address))))
    return median(times)
  } finally {
    admin.close()
    await broker.stop()
  }
}

async function produce(address: string): Promise<void> {
  const producer = await Connection.open(address)
  const records = buildBatch({ records: [{ timestamp: Date.now(), key: null, value: null }] })
  const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
  await producer.call(API_KEY.PRODUCE, 9, { acks: 1, timeoutMs: 60_000, topicData })
  producer.close()
}
