// A scenario runs once for each client that has its mode, all at the same time on one broker. `expected` has the parts
// of the outcome that do not depend on timing; they are what Apache Kafka 4.4.0 gives, unless the scenario `isOurs`.
// A scenario `awaitsSession` if the end of a classic member's session is part of it. In the others no session ends.
//
// A pause here is part of the scenario: a fault that lasts, or the time in which a wrong rebalance would show.
import { setTimeout as sleep } from 'node:timers/promises'
import { API_KEY } from '../../../protocol/api/index.ts'

const CLEAN = { unread: [], twice: [], errors: [], isAnyExpelled: false }
const SHARED = { ...CLEAN, owners: [1, 1] }
const ALONE = { ...CLEAN, owners: [2] }

/** The libraries that rebalance for an added partition at once in development, and much later on Apache Kafka. */
const FIND_PARTITIONS = ['kafkajs', 'kafkajs/1.12', 'kcat', 'confluent', 'sarama']

async function untilShared(group) {
  await group.untilOwned(1, 1)
  // Platformatic's Fetch from before the rebalance waits for 5 s, and delivers records of a partition that has moved.
  if (group.client.startsWith('platformatic')) await sleep(6000)
}

/** One member reads, a second joins while `meanwhile` runs, and both read. */
async function secondMember(group, mode, meanwhile = (join) => join()) {
  await group.createTopic(2)
  group.start(mode)
  await group.pass()
  await meanwhile(() => group.start(mode))
  await untilShared(group)
  await group.pass()
  await group.untilOwned(1, 1)
}

/** Starts a slow member, and stops its process, with all the others, while it handles a record. */
async function stopInHandler(group, { world, together }) {
  await group.createTopic(1)
  const member = group.start('slow')
  await group.pass()
  await together()
  await group.write()
  await group.until('the handler has begun', () => member.said('read').length > 1)
  await together(() => world.signalMembers('SIGSTOP'))
}

export const SCENARIOS = [
  {
    name: 'with --breakpoints, a member stands still for 60 s in its handler',
    awaitsSession: true,
    mode: 'slow',
    isOurs: true,
    config: { 'odradek.breakpoints': 'on' },
    // These have timers of their own, which docs/groups.md lists.
    clients: ({ client, protocol }) =>
      !['confluent', 'platformatic', 'platformatic/consumer'].includes(client) && protocol !== 'share',
    // Sarama's own timeout of its open Fetch closes that connection. It reports either, and goes on.
    harmless: /^kafka: error while consuming .* (i\/o timeout|broker not connected)$/,
    async play(group, stage) {
      await stopInHandler(group, stage)
      await stage.together(() => sleep(60_000).then(() => stage.world.signalMembers('SIGCONT')))
      await group.pass()
      await group.untilOwned(1)
    },
    expected: { ...CLEAN, owners: [1] },
  },
  {
    name: 'a member that stands still in its handler is expelled',
    awaitsSession: true,
    mode: 'slow',
    async play(group, stage) {
      await stopInHandler(group, stage)
      await group.untilOwned()
    },
    expected: { owners: [] },
  },
  {
    name: 'a member is killed and started again',
    awaitsSession: true,
    async play(group) {
      await group.createTopic(2)
      const first = group.start('plain', { isAlone: true })
      await group.pass()
      await first.host.kill()
      group.start()
      await group.pass()
      await group.untilOwned(2)
    },
    expected: ALONE,
  },
  {
    name: 'one of two members dies, and the survivor takes over',
    awaitsSession: true,
    async play(group) {
      await group.createTopic(2)
      const first = group.start('plain', { isAlone: true })
      group.start()
      await untilShared(group)
      await group.pass()
      await first.host.kill()
      await group.untilOwned(2)
      await group.pass()
    },
    expected: ALONE,
  },
  {
    name: 'the only member dies, and its group is deleted',
    awaitsSession: true,
    async play(group) {
      await group.createTopic(1)
      const member = group.start('plain', { isAlone: true })
      await group.pass()
      await member.host.kill()
      await group.untilDeleted()
    },
    expected: CLEAN,
  },
  {
    name: 'a static member dies, and its successor takes its id',
    mode: 'static',
    async play(group, { target }) {
      await group.createTopic(2)
      const first = group.start('static', { isAlone: true })
      await group.pass()
      await first.host.kill()
      // Elsewhere the id is free only after the session.
      if (target !== 'development') await group.untilOwned()
      group.start('static')
      await group.pass()
      await group.untilOwned(2)
    },
    expected: ALONE,
  },
  {
    name: 'a member asks for end offsets between its polls',
    mode: 'asks',
    async play(group) {
      await group.createTopic(2)
      group.start('asks')
      await group.pass()
      await sleep(4000)
      await group.pass()
      await group.untilOwned(2)
    },
    expected: ALONE,
  },
  {
    name: 'every answer is 1.2 s late',
    // kafkajs allows 1 s for ApiVersions.
    delayOf: (apiKey) => (apiKey === API_KEY.API_VERSIONS ? 0 : 1200),
    async play(group) {
      await group.createTopic(2)
      group.start()
      group.start()
      await untilShared(group)
      for (let round = 0; round < 8; round++) await group.write()
      await group.pass()
      await group.untilOwned(1, 1)
    },
    expected: SHARED,
  },
  {
    name: 'a member closes its idle connections while a second joins',
    mode: 'idle',
    play: (group) => secondMember(group, 'idle'),
    expected: SHARED,
  },
  {
    name: 'a member without partitions closes all its connections while a third joins',
    mode: 'idle',
    async play(group) {
      await group.createTopic(1)
      group.start('idle')
      group.start('idle')
      await group.untilOwned(0, 1)
      await sleep(6000)
      group.start('idle')
      await group.untilOwned(0, 0, 1)
      await group.pass()
    },
    expected: { ...CLEAN, owners: [0, 0, 1] },
  },
  {
    name: 'a handler takes 5 s while a second member joins',
    mode: 'slow',
    async play(group) {
      await group.createTopic(2)
      const first = group.start('slow')
      await group.write()
      await group.until('the handler has begun', () => first.said('read').length > 0)
      group.start('slow')
      await group.untilOwned(1, 1)
      await group.write()
      await group.untilRead()
      await group.untilOwned(1, 1)
    },
    // Whether a record is committed before its partition moves depends on the time of a heartbeat.
    expected: { unread: [], isAnyExpelled: false, owners: [1, 1] },
  },
  {
    name: 'the broker stalls for 3 s while a second member joins',
    async play(group, { world, together }) {
      await secondMember(group, 'plain', async (join) => {
        await together()
        join()
        await together(() => sleep(300).then(() => world.stall(3000)))
      })
    },
    expected: SHARED,
  },
  {
    name: 'the broker stalls for 1.5 s, six times, while members commit',
    mode: 'commits',
    async play(group, { world, together }) {
      await secondMember(group, 'commits')
      for (let round = 0; round < 6; round++) {
        await together(() => world.stall(1500))
        await group.write()
      }
      await group.pass()
      await group.untilOwned(1, 1)
    },
    expected: SHARED,
  },
  {
    name: 'a new connection takes 400 ms while a second member joins',
    connectMs: 400,
    play: (group) => secondMember(group, 'plain'),
    expected: SHARED,
  },
  {
    name: 'records flow, and a new connection takes 400 ms while a second member joins',
    clients: ({ client }) => client.startsWith('kafka-go'),
    connectMs: 400,
    async play(group) {
      await group.createTopic(2)
      group.start()
      await group.pass()
      group.start()
      await group.until('both members have a partition', async () => {
        await group.write()
        await group.noteOwners()
        return group.outcome.owners.join() === '1,1'
      })
      await group.untilRead()
    },
    // A commit that meets the rebalance may fail, and its record is then read again.
    expected: { unread: [], isAnyExpelled: false, owners: [1, 1] },
  },
  {
    name: 'a second member joins',
    play: (group) => secondMember(group, 'plain'),
    expected: SHARED,
  },
  {
    name: 'each commit takes 1.5 s',
    mode: 'commits',
    delayOf: (apiKey) => (apiKey === API_KEY.OFFSET_COMMIT ? 1500 : 0),
    async play(group) {
      await group.createTopic(2)
      group.start('commits')
      for (let round = 0; round < 3; round++) await group.pass()
      await sleep(3000)
      await group.untilOwned(2)
    },
    expected: ALONE,
  },
  {
    name: 'a topic is deleted and created again',
    // The others need a restart for that, or create the topic themselves.
    clients: ({ client }) => client === 'confluent/consumer',
    async play(group) {
      await group.createTopic(2)
      group.start()
      await group.pass()
      await group.deleteTopic()
      await group.createTopic(2)
      await group.write()
      await group.write()
      await group.until('it reads on', () => !group.outcome.unread.some((value) => value >= 'record-4'))
      await group.untilOwned(2)
    },
    // The client may take its position in the old topic to the new one, and a fetch between the two may fail.
    expected: { isAnyExpelled: false, owners: [2] },
  },
  {
    name: 'an added partition leaves a member alone that does not look for it',
    mode: 'holds',
    clients: ({ client, protocol }) => protocol === 'classic' && !FIND_PARTITIONS.includes(client),
    async play(group) {
      await group.createTopic(1)
      group.start('holds')
      await group.write()
      await group.untilRead()
      await group.addPartition()
      await group.write([1])
      await sleep(10_000)
      await group.noteOwners()
    },
    expected: { ...CLEAN, unread: ['record-1'], owners: [1] },
  },
  {
    name: 'an added partition is read by a member that looks for it',
    mode: 'watches',
    clients: ({ client }) => !['platformatic', 'platformatic-2'].includes(client),
    async play(group) {
      await group.createTopic(1)
      group.start('watches')
      await group.pass()
      await group.addPartition()
      // A record that meets a rebalance may be read twice on any broker.
      await group.untilOwned(2)
      await group.pass()
      await group.untilOwned(2)
    },
    expected: ALONE,
  },
  {
    name: 'one call waits for a record that comes after 2 s',
    mode: 'once',
    async play(group) {
      await group.createTopic(1)
      const member = group.start('once')
      await group.until('the call has begun', () => member.said('waits').length > 0)
      await sleep(2000)
      await group.write()
      await group.until('the call has ended', () => member.said('done').length > 0)
    },
    expected: CLEAN,
  },
  {
    name: 'a reader until the end gets the records that keep coming',
    mode: 'ends',
    async play(group) {
      await group.createTopic(1)
      const member = group.start('ends')
      for (let round = 0; round < 5; round++) {
        await group.write()
        const isOver = () => group.outcome.unread.length === 0 || member.said('done').length > 0
        await group.until('it has read the record, or has ended', isOver)
        await sleep(150)
      }
    },
    expected: CLEAN,
  },
  {
    name: 'kafkajs subscribes to a topic that does not exist',
    clients: ({ client }) => client === 'kafkajs',
    config: { 'odradek.auto.create.topics.answer': 'unknown' },
    async play(group) {
      const member = group.start()
      await group.until('it has failed', () => member.said('error').length > 0)
    },
    expected: { errors: ['UNKNOWN_TOPIC_OR_PARTITION'] },
  },
]
