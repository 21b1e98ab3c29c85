import { isDeepStrictEqual } from 'node:util'
import { API_KEY } from '../../../../protocol/api/index.ts'
import { errorName } from '../../../../protocol/errors.ts'
import { record, registryAt } from '../../../registry/setup.ts'
import { until } from '../../waiting.ts'
import { type DamageCase, type DamagedCluster, WITHIN_MS } from '../damaged-cluster.ts'
import { damage, filesOf, flippedLength, flippedValue, middle, zeros } from '../files.ts'
import { awaitCopy, readFiles } from '../readers.ts'

const TOPIC = 'orders'
const INTERNAL = ['__consumer_offsets', '__transaction_state', '_schemas']
const REGISTRY_LISTENER = 'odradek.schema.registry.listener'
const KEY_TYPE = { GROUP: 0, TRANSACTION: 1 }
const DAMAGES = { 'a flipped length': flippedLength, 'a flipped value': flippedValue, zeros: zeros(512) }

const named = (prefix: string, length: number) => Array.from({ length }, (_, index) => `${prefix}${index}`)
const [GROUPS, TRANSACTIONAL_IDS, SUBJECTS] = [named('group', 45), named('writer', 20), named('subject', 10)]

const registryOf = ({ nodes }: DamagedCluster) =>
  registryAt(`http://127.0.0.1:${nodes.node(1).property(REGISTRY_LISTENER)}`)

async function coordinator({ client }: DamagedCluster, keyType: number, key: string) {
  const request = { keyType, coordinatorKeys: [key] }
  const { coordinators } = await client.any((peer) => peer.send(API_KEY.FIND_COORDINATOR, request))
  const { errorCode, nodeId } = coordinators[0]!
  if (errorCode !== 0) throw new Error(errorName(errorCode))
  return client.peer(nodeId)
}

/** Returns the first answer without an error. An error is allowed while a log is damaged, but a wrong answer is not. */
const answerOf = <T extends { errorCode: number }>(ask: () => Promise<T>): Promise<T> =>
  until(WITHIN_MS, 'the coordinator did not answer', ask, ({ errorCode }) => errorCode === 0)

async function writeState(cluster: DamagedCluster): Promise<void> {
  for (const [index, groupId] of GROUPS.entries()) {
    const partitions = [{ partitionIndex: 0, committedOffset: BigInt(index + 1), committedMetadata: '' }]
    const request = { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics: [{ name: TOPIC, partitions }] }
    await answerOf(async () => {
      const peer = await coordinator(cluster, KEY_TYPE.GROUP, groupId)
      return (await peer.send(API_KEY.OFFSET_COMMIT, request, { version: 8 })).topics[0]!.partitions[0]!
    })
  }
  for (const subject of SUBJECTS) {
    const register = () => registryOf(cluster).register(subject, record(subject, 'id'))
    await until(WITHIN_MS, `${subject} was not registered`, register, ({ id }) => id > 0)
  }
}

/** Returns the offset of each group, the producer id of each transactional id, and the schema of each subject. */
async function readState(cluster: DamagedCluster): Promise<string[]> {
  const lines: string[] = []
  for (const groupId of GROUPS) {
    const groups = [{ groupId, topics: [{ name: TOPIC, partitionIndexes: [0] }] }]
    const { topics } = await answerOf(async () => {
      const peer = await coordinator(cluster, KEY_TYPE.GROUP, groupId)
      return (await peer.send(API_KEY.OFFSET_FETCH, { groups }, { version: 8 })).groups[0]!
    })
    lines.push(`${groupId} ${topics[0]!.partitions[0]!.committedOffset}`)
  }
  for (const transactionalId of TRANSACTIONAL_IDS) {
    const { producerId } = await answerOf(async () => {
      const peer = await coordinator(cluster, KEY_TYPE.TRANSACTION, transactionalId)
      return peer.send(API_KEY.INIT_PRODUCER_ID, { transactionalId, transactionTimeoutMs: 60_000 })
    })
    lines.push(`${transactionalId} ${producerId}`)
  }
  for (const subject of SUBJECTS) {
    const ask = () => registryOf(cluster).send(`GET /subjects/${subject}/versions/1`)
    lines.push(JSON.stringify(await until(WITHIN_MS, 'the registry did not answer', ask, ({ status }) => status < 500)))
  }
  return lines
}

async function run(cluster: DamagedCluster): Promise<void> {
  const { client, checks, nodes } = cluster
  const node = nodes.node(1)
  await cluster.fill(TOPIC, 50)
  await writeState(cluster)
  const before = await readState(cluster)
  const topics = INTERNAL.map((name) => ({ name, partitions: [{ partitionIndex: 0, replicas: [1, 2, 3] }] }))
  await answerOf(() => client.any((peer) => peer.send(API_KEY.ALTER_PARTITION_REASSIGNMENTS, { topics })))
  for (const [name, change] of Object.entries(DAMAGES)) {
    await client.waitForIsr(null)
    await node.stop()
    const intact = new Map(INTERNAL.map((topic) => [topic, readFiles(filesOf(node, topic))]))
    for (const topic of INTERNAL) damage(filesOf(node, topic)[0]!, middle, change)
    await node.start()
    for (const topic of INTERNAL) await cluster.electPreferred(topic)
    const after = await readState(cluster)
    checks.check(`offsets, producer ids and schemas survive ${name}`, isDeepStrictEqual(after, before), () =>
      after.filter((line) => !before.includes(line)).join(', '),
    )
    // The registry may have loaded its topic from another leader, so only this read is sure to meet the damage.
    const readSchemas = () => client.fetch(1, '_schemas', 0, 0).catch(() => {})
    await readSchemas().then(readSchemas)
    for (const [topic, values] of intact) await awaitCopy(node, topic, values)
  }
}

export const COORDINATOR_CASES: readonly DamageCase[] = [
  {
    name: 'coordinators',
    about: 'a broker with damaged internal topics becomes their leader',
    // A repair rolls the log. Compaction would then remove records that the comparison of the files expects.
    config: { 'log.cleaner.enable': 'false' },
    portKeys: [REGISTRY_LISTENER],
    run,
  },
]
