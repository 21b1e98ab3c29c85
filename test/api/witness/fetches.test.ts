import t from 'tap'
import { IN_PROCESS } from '../../../src/api/handler.ts'
import { allOf, type Cursor } from '../../../src/api/witness/facts.ts'
import { Fetches } from '../../../src/api/witness/fetches.ts'
import type { ReadingContext } from '../../../src/api/witness/reading.ts'
import { Link } from '../../../src/clients/link.ts'

const CONSUMER = { replicaId: -1, replicaState: { replicaId: -1 } }

function consumer(isLeader = true) {
  const topic = { name: 'orders', id: 'first' }
  const cursors: Cursor[] = []
  const partition = (_: string, index: number) => ({ topic: topic.name, topicId: topic.id, index, isLeader }) as never
  const fetches = new Fetches(
    () => ({ partition }),
    () => true,
  )
  const context: ReadingContext = {
    link: new Link({ ...IN_PROCESS, isOpen: true }, 1, 'app'),
    tell: allOf([{ fetching: (_, cursor) => cursors.push(cursor) }], () => undefined),
    topicOf: () => topic as never,
  }
  /** Asks for entries such as `0@5 1@0`, and returns those that the listeners are told. */
  const fetch = (entries: string, sessionEpoch = -1, forgotten: number[] = []) => {
    const known = cursors.length
    const partitions = entries
      .split(' ')
      .map((entry) => ({ partition: Number(entry[0]), fetchOffset: Number(entry[2]) }))
    const topics = [{ topic: topic.name, partitions }]
    const forgottenTopicsData = [{ topic: topic.name, partitions: forgotten }]
    fetches.requested({ ...CONSUMER, sessionEpoch, topics, forgottenTopicsData } as never, context)
    return cursors
      .slice(known)
      .map(({ index, offset }) => `${index}@${offset}`)
      .join(' ')
  }
  const answer = (...partitions: object[]) =>
    fetches.readings[0]![1](CONSUMER as never, { responses: [{ topic: topic.name, partitions }] } as never, context, 0)
  const positions = () => Array.from(fetches.positions(), ({ key, offset }) => `${key}@${offset}`).join(' ')
  return { topic, cursors, fetches, fetch, answer, positions }
}

t.test('listeners hear only of the partitions of a Fetch that have something new', async (t) => {
  const { topic, fetches, fetch, answer } = consumer()
  const all = '0@0 1@0 2@0'
  t.equal(fetch(all), all)
  t.equal(fetch(all), '')
  answer({ partitionIndex: 0 }, { partitionIndex: 1, records: Buffer.alloc(1) }, { partitionIndex: 2, errorCode: 6 })
  t.equal(fetch(all), '1@0 2@0')
  fetches.retell()
  t.equal(fetch(all), all)
  topic.id = 'second'
  t.equal(fetch(all), all, 'the topic was created again')
  t.equal(fetch('0@3 1@0 0@4'), '0@4')
})

t.test('a follower tells of each Fetch, and so does a fetch session', async (t) => {
  const [follower, leader] = [consumer(false), consumer()]
  for (const epoch of [0, 1, -1]) t.same([follower.fetch('0@0'), leader.fetch('0@0', epoch)], ['0@0', '0@0'])
})

t.test('a partition is asked for until a full Fetch omits it', async (t) => {
  const { cursors, fetch } = consumer()
  for (const [entries, epoch, isAsked] of [
    ['0@0 1@0', -1, true],
    ['1@0', -1, false],
    ['0@0 1@0', -1, true],
    ['0@0 1@0', 0, true],
    ['1@1', 1, true],
  ] as const) {
    fetch(entries, epoch)
    t.equal(cursors[0]!.isAsked, isAsked)
  }
})

t.test('a partition has no position after an error, or once it is left out, until a Fetch names it', async (t) => {
  const { fetch, answer, positions } = consumer()
  fetch('0@4 1@5 2@6', 0)
  answer({ partitionIndex: 1, errorCode: 1 })
  t.equal(positions(), 'orders-0@4 orders-2@6')
  fetch('0@7', 1, [2])
  t.equal(positions(), 'orders-0@7')
  fetch('1@0 2@6', 2, [2])
  t.equal(positions(), 'orders-0@7 orders-1@0 orders-2@6')
  fetch('1@0')
  t.equal(positions(), 'orders-1@0')
})

t.test('a session that knows topics by name keeps its positions when the topic is created again', async (t) => {
  const { fetches, fetch, positions } = consumer()
  fetch('0@0 1@0 2@0', 0)
  fetches.forgetTopic('orders')
  fetch('1@3', 1, [2])
  t.equal(positions(), 'orders-0@0 orders-1@3')
  fetch('2@0')
  fetches.forgetTopic('orders')
  t.equal(positions(), '')
})
