import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode } from '../../../protocol/errors.ts'
import { expect } from '../content.ts'
import { type Outcome, say } from '../outcome.ts'
import { until } from '../waiting.ts'
import { Container } from './container.ts'
import { coordinatorOf, createUntilRefused, recordOf } from './one-node.ts'
import { Onlooker } from './onlooker.ts'
import { type SmallNode, upTo, withSmallNode } from './small-node.ts'

const PARTITIONS = upTo(500)
const records = [recordOf(null, Buffer.alloc(16))]

async function commit(node: SmallNode, groupId: string): Promise<number> {
  const partitions = PARTITIONS.map((partitionIndex) => ({ partitionIndex, committedOffset: 1, committedMetadata: '' }))
  const request = { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics: [{ name: 'jobs', partitions }] }
  return (await node.peer.send(API_KEY.OFFSET_COMMIT, request, { version: 8 })).topics[0]!.partitions[0]!.errorCode
}

async function join(node: SmallNode, groupId: string): Promise<number> {
  const protocols = [{ name: 'range', metadata: Buffer.alloc(10) }]
  const request = {
    groupId,
    memberId: '',
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 100,
    protocolType: 'consumer',
    protocols,
  }
  return (await node.peer.send(API_KEY.JOIN_GROUP, request, { version: 3 })).errorCode
}

async function initProducer(node: SmallNode, job: number): Promise<number> {
  const request = { transactionalId: `job-${job}-`.padEnd(2000, 'x'), transactionTimeoutMs: 60_000 }
  const send = async (): Promise<number> =>
    (await node.peer.send(API_KEY.INIT_PRODUCER_ID, request, { version: 2 })).errorCode
  return until(
    60_000,
    'no coordinator loaded',
    send,
    (code) => code === ErrorCode.NONE || code === ErrorCode.POLICY_VIOLATION,
  )
}

/** Each fills a budget, and returns how many it has added. */
const FILLERS = {
  groups: (node) => countUntil((job) => commit(node, `job-${job}`), ErrorCode.INVALID_COMMIT_OFFSET_SIZE),
  producers: (node) =>
    countUntil(
      (producerId) => node.tryToProduce('jobs', PARTITIONS, { records, producerId, producerEpoch: 0, baseSequence: 0 }),
      ErrorCode.THROTTLING_QUOTA_EXCEEDED,
    ),
  async 'transactional ids'(node) {
    await node.peer.send(API_KEY.FIND_COORDINATOR, { key: 'any', keyType: 1 }, { version: 3 })
    return countUntil((job) => initProducer(node, job), ErrorCode.POLICY_VIOLATION)
  },
  async partitions(node) {
    const topics = await createUntilRefused(node)
    for (const [name, size] of topics) await node.produce(name, upTo(size), { records })
    return [...topics.values()].reduce((sum, size) => sum + size, 0)
  },
  async 'megabytes written and read'(node) {
    const large = [recordOf(null, Buffer.alloc(500_000))]
    const busy = upTo(20)
    for (const _ of upTo(5)) await Promise.all(busy.map((at) => node.produce('large', [at], { records: large })))
    for (const fetchOffset of upTo(5))
      for (const partition of busy) {
        const topics = [{ topic: 'large', partitions: [{ partition, fetchOffset, partitionMaxBytes: 600_000 }] }]
        await node.peer.send(
          API_KEY.FETCH,
          { maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] },
          { version: 11 },
        )
      }
    return 50
  },
} satisfies Record<string, (node: SmallNode) => Promise<number>>

type Filler = keyof typeof FILLERS
export const ALL_FILLERS = Object.keys(FILLERS) as Filler[]

/** `watched` says from when on the node has console, schema registry and metrics, which are then used after each step. */
export const fillInOrder = (
  order: readonly Filler[],
  watched?: 'from the start' | 'after the restart',
): Promise<Outcome> =>
  withSmallNode(
    `budgets fill one after the other: ${order.join(', ')}${watched ? `; watched ${watched}` : ''}`,
    new Container(128),
    async (node, checks) => {
      const onlooker = await Onlooker.create()
      if (watched === 'from the start') node.args = [...node.args, ...onlooker.flags]
      await node.start()
      await node.create('jobs', PARTITIONS.length)
      await node.create('large', 20)
      await coordinatorOf(node)
      const commitAsService = () =>
        until(
          60_000,
          'a known group could not commit',
          () => commit(node, 'service'),
          (code) => code === ErrorCode.NONE,
        )
      await commitAsService()
      const look = async () => {
        const refused = await onlooker.look()
        if (refused.length > 0) say(`# refused for lack of memory: ${refused.join(', ')}`)
      }
      let groups = 1
      for (const name of order) {
        const count = await FILLERS[name](node)
        if (name === 'groups') groups += count
        if (watched === 'from the start') await look()
        node.container.check(checks, `${count} ${name}`)
      }
      checks.check(
        'the log names memory as the cause',
        !node.program.stderr.includes('correct the request') && /refused.*memory/.test(node.program.stderr),
      )
      const stored = await node.recordsIn('jobs', PARTITIONS)
      if (watched === 'after the restart') node.args = [...node.args, ...onlooker.flags]
      await node.killAndStart()
      await until(
        120_000,
        'the groups did not load',
        () => node.peer.send(API_KEY.LIST_GROUPS, {}, { version: 3 }),
        (answer) => answer.groups.length >= groups,
      )
      if (order.includes('transactional ids')) await initProducer(node, 0)
      await commitAsService()
      if (watched) await look()
      if (watched === 'after the restart')
        checks.check('a known group gets a member', (await join(node, 'service')) === ErrorCode.NONE)
      checks.check('no record is lost', (await node.recordsIn('jobs', PARTITIONS)) === stored)
      await FILLERS['megabytes written and read'](node)
      await node.checkReader(checks, stored)
      node.container.check(checks, 'a start after kill -9, and more work')
    },
  )

/** A usual application is refused nothing. Only pages of the console may have to give way to it. */
export const usual = (): Promise<Outcome> =>
  withSmallNode(
    'a usual application beside console, registry and metrics',
    new Container(128),
    async (node, checks) => {
      const onlooker = await Onlooker.create()
      node.args = [...node.args, ...onlooker.flags]
      await node.start()
      await node.create('jobs', PARTITIONS.length)
      await node.create('large', 200)
      await coordinatorOf(node)
      for (const _ of upTo(1200)) await onlooker.register(40)
      for (const producerId of upTo(14))
        await node.produce('jobs', PARTITIONS, { records, producerId, producerEpoch: 0, baseSequence: 0 })
      for (const job of upTo(11))
        await until(
          60_000,
          'a group could not commit',
          () => commit(node, `job-${job}`),
          (code) => code === ErrorCode.NONE,
        )
      for (const when of ['before', 'after']) {
        if (when === 'after') await node.killAndStart()
        const refused = await onlooker.look()
        checks.check(`${when} kill -9, scrapes work`, !refused.includes('metrics'))
        if (refused.length > 0) say(`# refused for lack of memory: ${refused.join(', ')}`)
        checks.check('no producer is forgotten', !node.program.stderr.includes('forget their oldest'))
        await node.checkReader(checks, 14 * PARTITIONS.length)
        node.container.check(checks, '1,200 schemas, 14 producers and 11 groups of 500 partitions')
      }
    },
  )

async function countUntil(attempt: (count: number) => Promise<number>, refusal: number): Promise<number> {
  for (let count = 0; ; count++) {
    const errorCode = await attempt(count)
    if (errorCode === refusal) return count
    expect(errorCode === ErrorCode.NONE && count < 100_000, () => `attempt ${count} got the error ${errorCode}`)
  }
}
