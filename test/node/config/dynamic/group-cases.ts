import { API_KEY } from '../../../../protocol/api/index.ts'
import { errorName } from '../../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../../protocol/wire/uuid.ts'
import { RESOURCE } from '../../../../src/metadata/image.ts'
import { acknowledgements, rangesOf } from '../../../api/share-commands.ts'
import { joinOf } from '../../../api/streams-commands.ts'
import type { ScenarioCluster } from '../../../scenarios/cluster.ts'
import type { Case, Cases, Probe } from './probe.ts'

const KINDS = ['consumer', 'share', 'streams'] as const
type Kind = (typeof KINDS)[number]
const [RELEASE, REJECT, RENEW] = [2, 3, 4]

const prepare = (c: ScenarioCluster) => c.ask(1, API_KEY.FIND_COORDINATOR, { coordinatorKeys: ['g'] })
const config = Object.fromEntries([
  ...KINDS.flatMap((kind) => [
    [`group.${kind}.min.session.timeout.ms`, '1000'],
    [`group.${kind}.min.heartbeat.interval.ms`, '100'],
    [`group.${kind}.heartbeat.interval.ms`, '500'],
    [`group.${kind}.assignment.interval.ms`, '0'],
  ]),
  ['group.streams.initial.rebalance.delay.ms', '0'],
])

const ofGroup = (value: string, effect: Case['effect'], observe: Case['observe'], more: Partial<Case> = {}): Case => ({
  value,
  effect,
  observe,
  prepare,
  cluster: { config },
  ...more,
})

const streamsBeat = (p: Probe, memberId: string, memberEpoch = 0) => {
  const first = joinOf(memberId, `0:${p.name},@${p.name}-state`)
  const later = { memberId, memberEpoch, endpointInformationEpoch: 0 }
  return p.c.ask(1, API_KEY.STREAMS_GROUP_HEARTBEAT, { groupId: p.name, ...(memberEpoch === 0 ? first : later) })
}

/** Sends a heartbeat, with which a member joins unless it has an epoch. */
function beat(p: Probe, kind: Kind, memberId: string, memberEpoch = 0) {
  if (kind === 'streams') return streamsBeat(p, memberId, memberEpoch)
  const member = { groupId: p.name, memberId, memberEpoch, subscribedTopicNames: [p.name] }
  if (kind === 'share') return p.c.ask(1, API_KEY.SHARE_GROUP_HEARTBEAT, member)
  return p.c.ask(1, API_KEY.CONSUMER_GROUP_HEARTBEAT, { ...member, rebalanceTimeoutMs: 60_000, topicPartitions: [] })
}

/** Creates the changelog of the topology, without which a streams group gets no tasks. */
const createState = (p: Probe) => p.c.createTopic(`${p.name}-state`).then(() => p.c.allInSync())

const casesOfKind = (kind: Kind): Cases => ({
  [`${kind}.heartbeat.interval.ms`]: ofGroup(
    '700',
    [500, 700],
    async (p) => (await beat(p, kind, 'a')).heartbeatIntervalMs,
  ),
  [`${kind}.session.timeout.ms`]: ofGroup('1000', ['NONE', 'UNKNOWN_MEMBER_ID'], async (p) => {
    const { memberEpoch } = await beat(p, kind, 'a')
    await p.c.run(2000)
    return errorName((await beat(p, kind, 'a', memberEpoch)).errorCode)
  }),
  [`${kind}.assignment.interval.ms`]: ofGroup('15000', [true, false], async (p) => {
    if (kind === 'streams') await createState(p)
    const first = await beat(p, kind, 'a')
    return (await beat(p, kind, 'b')).memberEpoch > first.memberEpoch
  }),
})

/** A share consumer of partition 0, which has its first fetch behind it. */
async function shareConsumer(p: Probe) {
  let [memberEpoch, shareSessionEpoch] = [0, 0]
  for (let isAssigned = false; !isAssigned; await p.c.run(100)) {
    const member = { groupId: p.name, memberId: 'a', memberEpoch, subscribedTopicNames: [p.name] }
    const answer = await p.c.ask(1, API_KEY.SHARE_GROUP_HEARTBEAT, member)
    memberEpoch = answer.memberEpoch
    isAssigned = (answer.assignment?.topicPartitions.length ?? 0) > 0
  }
  const request = (text: string) => ({
    groupId: p.name,
    memberId: 'a',
    shareSessionEpoch: shareSessionEpoch++,
    topics: [
      { topicId: p.topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches: acknowledgements(text) }] },
    ],
  })
  const limits = { maxWaitMs: 300, minBytes: 1, maxRecords: 500, batchSize: 500, forgottenTopicsData: [] }
  const send = () => p.c.ask(1, API_KEY.SHARE_FETCH, { ...request(''), ...limits })
  const fetch = async () => rangesOf((await send()).responses[0]?.partitions[0]?.acquiredRecords ?? [])
  const acknowledge = async (type: number) => {
    const answer = await p.c.ask(1, API_KEY.SHARE_ACKNOWLEDGE, {
      ...request(`0-0:${type}`),
      isRenewAck: type === RENEW,
    })
    return errorName(answer.errorCode || answer.responses[0]!.partitions[0]!.errorCode)
  }
  return { first: await fetch(), send, fetch, acknowledge }
}

/** Returns a share consumer that has acquired one record. */
async function withRecord(p: Probe) {
  const consumer = await shareConsumer(p)
  await p.write({ key: 'k' })
  await consumer.fetch()
  return consumer
}

/** Rejects a record, and returns the keys of the dead letters that this adds to a topic. */
async function deadLetters(p: Probe, topic: string): Promise<string[]> {
  const before = await p.keys(topic)
  await (await withRecord(p)).acknowledge(REJECT)
  await p.c.run(1000)
  return (await p.keys(topic)).slice(before.length)
}

const [TOPIC_NAME, ENABLED] = ['errors.deadletterqueue.topic.name', { 'errors.deadletterqueue.group.enable': 'true' }]
const withDeadLetterTopic = (name: string) => async (c: ScenarioCluster) => {
  await prepare(c)
  await c.createTopic(name, { configs: ENABLED })
}

export const groupCases: Cases = {
  ...Object.assign({}, ...KINDS.map(casesOfKind)),
  'share.auto.offset.reset': ofGroup('earliest', ['', '0-0x1'], (p) =>
    p.write().then(async () => (await shareConsumer(p)).first),
  ),
  'share.delivery.count.limit': ofGroup('2', ['0-0x3', ''], async (p) => {
    const { acknowledge, fetch } = await withRecord(p)
    await acknowledge(RELEASE).then(fetch)
    return acknowledge(RELEASE).then(fetch)
  }),
  'share.isolation.level': ofGroup(
    'read_committed',
    ['0-0x1', ''],
    async (p) => {
      const { fetch } = await shareConsumer(p)
      await p.write({ producerId: 5, producerEpoch: 0, baseSequence: 0, isTransactional: true, transactionalId: 'x' })
      return fetch()
    },
    { cluster: { config: { ...config, 'transaction.partition.verification.enable': 'false' } } },
  ),
  'share.partition.max.record.locks': ofGroup('100', ['0-199x1', '0-99x1'], async (p) => {
    const { fetch } = await shareConsumer(p)
    await p.writeMany(2, { records: Array(100).fill({ timestamp: p.nowMs, key: null, value: null }) })
    return fetch()
  }),
  'share.record.lock.duration.ms': ofGroup('15000', ['', '0-0x2'], async (p) => {
    const { fetch } = await withRecord(p)
    return p.c.run(16_000).then(fetch)
  }),
  'share.renew.acknowledge.enable': ofGroup('false', ['NONE', 'INVALID_RECORD_STATE'], async (p) =>
    (await withRecord(p)).acknowledge(RENEW),
  ),
  [TOPIC_NAME]: ofGroup('dlq.all', [[], ['null']], (p) => deadLetters(p, 'dlq.all'), {
    prepare: withDeadLetterTopic('dlq.all'),
  }),
  'errors.deadletterqueue.copy.record.enable': ofGroup('true', [['null'], ['k']], (p) => deadLetters(p, 'dlq.all'), {
    prepare: withDeadLetterTopic('dlq.all'),
    group: { [TOPIC_NAME]: 'dlq.all' },
  }),
  'streams.acceptable.recovery.lag': ofGroup(
    '7',
    [10_000n, 7n],
    async (p) => (await streamsBeat(p, 'a')).acceptableRecoveryLag,
  ),
  'streams.task.offset.interval.ms': ofGroup(
    '70000',
    [60_000, 70_000],
    async (p) => (await streamsBeat(p, 'a')).taskOffsetIntervalMs,
  ),
  'streams.initial.rebalance.delay.ms': ofGroup('5000', [1, 0], async (p) => {
    await createState(p)
    return (await streamsBeat(p, 'a')).activeTasks?.length ?? 0
  }),
  'streams.num.standby.replicas': ofGroup('1', [0, 1], async (p) => {
    await createState(p)
    await streamsBeat(p, 'a')
    return (await streamsBeat(p, 'b')).standbyTasks?.length ?? 0
  }),
  'streams.rack.aware.assignment.tags': ofGroup('zone', [false, true], async (p) => {
    await createState(p)
    return (await streamsBeat(p, 'a')).status?.some(({ statusDetail }) => statusDetail.includes('zone')) ?? false
  }),
}

const toTopic = async (p: Probe, topic: string): Promise<number> => {
  await p.c.configure(RESOURCE.GROUP, p.name, { [TOPIC_NAME]: topic })
  return (await deadLetters(p, topic)).length
}

export const deadLetterTopicCases: Cases = {
  // The topic of the observation takes its own dead letters.
  'errors.deadletterqueue.group.enable': ofGroup('true', [1, 2], (p) => toTopic(p, p.name), {
    cluster: { config: { ...config, 'errors.deadletterqueue.topic.name.prefix': '' } },
  }),
}

export const deadLetterBrokerCases: Cases = {
  'errors.deadletterqueue.auto.create.topics.enable': ofGroup('true', [0, 1], (p) => toTopic(p, `dlq.${p.name}`)),
  'errors.deadletterqueue.topic.name.prefix': ofGroup('dead-', [0, 1], (p) => toTopic(p, 'dead-letters'), {
    prepare: withDeadLetterTopic('dead-letters'),
  }),
}

const subscription = (p: Probe) => p.c.ask(1, API_KEY.GET_TELEMETRY_SUBSCRIPTIONS, { clientInstanceId: ZERO_UUID })
const withMetrics = (p: Probe) =>
  p.c.configure(RESOURCE.CLIENT_METRICS, p.name, { metrics: p.name }).then(() => subscription(p))

const ofSubscription = (value: string, effect: Case['effect'], observe: Case['observe']): Case => ({
  value,
  effect,
  observe,
  // A broker offers the API only to connections that were opened while it had a subscription.
  async prepare(c) {
    await c.configure(RESOURCE.CLIENT_METRICS, 'other', { match: 'client_id=other' })
    c.client.close()
  },
})

export const clientMetricsCases: Cases = {
  'interval.ms': ofSubscription('5000', [300_000, 5000], async (p) => (await withMetrics(p)).pushIntervalMs),
  match: ofSubscription('client_id=other', [true, false], async (p) =>
    (await withMetrics(p)).requestedMetrics.includes(p.name),
  ),
  metrics: ofSubscription('org.apache.', [[], ['org.apache.']], async (p) => (await subscription(p)).requestedMetrics),
}
