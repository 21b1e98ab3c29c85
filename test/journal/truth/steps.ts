import type { Admin } from 'kafkajs'
import { commitOffsets } from '../../../src/tools/client/group-offsets.ts'
import { clientOf } from '../../tools/controls/setup.ts'
import { KEEP_SESSIONS } from '../../tools/findings/setup.ts'
import { asClient, flood, peek } from '../flood.ts'
import { Kafkajs, type Service, TOPIC } from './consumers.ts'
import { PARTITIONS, PATIENT, type Run } from './run.ts'

type Step = (run: Run, service: Service) => Promise<unknown>

const kafkajsOf = ({ members }: Service): Kafkajs[] =>
  members.filter((one) => one instanceof Kafkajs).filter((one) => !one.hasEnded && !one.mishap)

async function asAdmin<Result>(
  { cluster }: Run,
  use: (admin: Admin) => Promise<Result>,
  clientId?: string,
): Promise<Result> {
  const admin = clientOf(cluster, clientId).admin()
  return use(admin).finally(() => admin.disconnect())
}

async function drawOffset(run: Run): Promise<{ partition: number; offset: string }> {
  const [partition, part] = [run.random.below(PARTITIONS), run.random.pick([0, 0.5, 1, 1])]
  const ranges = await asAdmin(run, (admin) => admin.fetchTopicOffsets(TOPIC))
  const { low, high } = ranges.find((one) => one.partition === partition)!
  return { partition, offset: String(Math.round(Number(low) + part * (Number(high) - Number(low)))) }
}

async function whileStopped(run: Run, service: Service, act?: () => Promise<unknown>): Promise<void> {
  if (run.isHealthy && service.library === 'kcat') await run.cluster.waitForNoLag(service.groupId, PATIENT)
  while (service.members.length > 0) await run.leave(service)
  try {
    await run.write()
    await act?.()
  } finally {
    await run.join(service)
  }
}

/**
 * A client that drops fetched records, and then seeks to exactly their end, sends the requests of one that has handled
 * them. So the pause waits for the last Fetch.
 */
async function pauseOf(run: Run, service: Service): Promise<Kafkajs[]> {
  const members = (await run.settle()) ? kafkajsOf(service) : []
  for (const { consumer } of members) consumer.pause([{ topic: TOPIC }])
  return (await run.settle()) ? members : []
}

function resume(service: Service): void {
  for (const { consumer } of kafkajsOf(service)) consumer.resume([{ topic: TOPIC }])
}

async function look(run: Run): Promise<void> {
  await peek(run.cluster, run.random.pick(['kafkajs', 'rdkafka']), TOPIC)
  // A member that ends within a second would seem to have closed this connection.
  await run.cluster.clock.advance('2s', KEEP_SESSIONS)
}

async function fail(run: Run, service: Service, mishap: Kafkajs['mishap']): Promise<void> {
  for (const member of kafkajsOf(service)) member.mishap = mishap
  await run.write()
  await run.settle()
}

async function restartNode(run: Run, how: 'kill' | 'stop'): Promise<void> {
  const node = run.cluster.node(1 + run.random.below(run.brokers))
  await node[how]()
  await node.start()
}

export const USUAL: Record<string, Step> = {
  look,
  restart: (run, service) => whileStopped(run, service),
  scale: (run, service) => (service.members.length > 1 ? run.leave(service) : run.join(service)),
  async pause(run, service) {
    await pauseOf(run, service)
    await run.write()
    await look(run)
  },
  resume: async (run) => run.services.forEach(resume),
  async seek(run, service) {
    const members = await pauseOf(run, service)
    await run.write()
    const place = await drawOffset(run)
    for (const { consumer } of members) consumer.seek({ topic: TOPIC, ...place })
    resume(service)
  },
  'reset offsets': (run, service) =>
    whileStopped(run, service, async () => {
      const { partition, offset } = await drawOffset(run)
      await asClient(run.cluster, 'admin', async (client) =>
        commitOffsets(await client.coordinator(service.groupId), service.groupId, [
          { topic: TOPIC, partition, offset: Number(offset), metadata: '' },
        ]),
      )
    }),
  gauge: (run, { groupId, clientId }) =>
    asAdmin(run, (admin) => admin.fetchOffsets({ groupId, topics: [TOPIC] }), clientId),
  async transactions(run) {
    const producer = clientOf(run.cluster, 'shop').producer({ transactionalId: 'shop' })
    try {
      await producer.connect()
      for (const end of ['abort', 'commit'] as const) {
        const transaction = await producer.transaction()
        await transaction.send({ topic: TOPIC, messages: run.newRecords() })
        await transaction[end]()
      }
    } finally {
      await producer.disconnect()
    }
  },
  'move leader': ({ cluster, random, brokers }) =>
    cluster.moveLeader(TOPIC, random.below(PARTITIONS), 1 + random.below(brokers)),
  async 'delete records'(run) {
    const partitions = [await drawOffset(run)]
    await asAdmin(run, (admin) =>
      admin.fetchTopicOffsets(TOPIC).then(() => admin.deleteTopicRecords({ topic: TOPIC, partitions })),
    )
  },
  'add partition': (run) =>
    asAdmin(run, async (admin) => {
      const count = (await admin.fetchTopicOffsets(TOPIC)).length + 1
      await admin.createPartitions({ topicPartitions: [{ topic: TOPIC, count }] })
    }),
}

export const FAILURES: Record<string, Step> = {
  crash: (run, service) => fail(run, service, 'throws'),
  async 'hang and kill'(run, service) {
    await fail(run, service, 'hangs')
    for (const member of service.members.splice(0)) member.kill()
    await run.join(service)
  },
  async 'crash and reset'(run, service) {
    await fail(run, service, 'throws')
    await USUAL['reset offsets']!(run, service)
  },
  'delete group': (run, service) =>
    whileStopped(run, service, () => asAdmin(run, (admin) => admin.deleteGroups([service.groupId]))),
  'expire sessions': ({ cluster }) => cluster.clock.advance('1m'),
  'create topic again': (run) =>
    asAdmin(run, async (admin) => {
      await admin.deleteTopics({ topics: [TOPIC] })
      await admin.createTopics({
        topics: [{ topic: TOPIC, numPartitions: PARTITIONS, replicationFactor: run.brokers }],
      })
    }),
  async compact(run) {
    const configEntries = [
      { name: 'cleanup.policy', value: 'compact' },
      { name: 'max.compaction.lag.ms', value: '1000' },
    ]
    await asAdmin(run, (admin) =>
      admin.alterConfigs({ validateOnly: false, resources: [{ type: 2, name: TOPIC, configEntries }] }),
    )
    await run.cluster.clock.advance('1m', KEEP_SESSIONS)
  },
  'kill node': (run) => restartNode(run, 'kill'),
  'restart node': (run) => restartNode(run, 'stop'),
  async 'unclean election'(run) {
    if (run.brokers === 1) return
    const [ahead, behind] = [run.cluster.node(1), run.cluster.node(2)]
    await behind.stop()
    try {
      await run.write()
      await run.settle()
      ahead.isolate()
    } finally {
      await behind.start()
    }
    await run.cluster.waitForPartition(TOPIC, 0, { leader: 2, ...PATIENT }).finally(() => ahead.heal())
  },
  overflow: ({ cluster, random }) =>
    random.below(2) ? flood(cluster, 'seeks', 3000) : flood(cluster, 'refusals', 1700),
}
