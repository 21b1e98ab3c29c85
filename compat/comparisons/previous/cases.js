// Draws cases in which each row of the tables meets each row of the others.
import { SeededRandom } from '../../../src/testing/seeded-random.ts'
import { EVENTS } from './events.js'
import { SURROUNDINGS } from './surroundings.js'
import { WORK } from './work.js'

const TABLES = { work: WORK, ...SURROUNDINGS, event: EVENTS }

/** Cases that have shown a fault which needs more than a pair. Each seed has them. */
export const KNOWN = [
  'new users, three processes, no limit, TLS with SCRAM and ACLs, direct, one start, a broker is cut off',
  'transactions, --brokers 3, no limit, plain, direct, one start, a broker is full',
  'many groups, one node, 256 MiB, plain, direct, one start, no event',
  'many producers, --brokers 3, 256 MiB, plain, direct, one start, no event',
  'a backlog, one node, 256 MiB, plain, direct, one start, a restart',
  'careless jobs, one node, 128 MiB with console and metrics, plain, direct, one start, a restart',
  'a compacted topic, one node, no limit, plain, direct, one start, a segment is emptied',
  'a compacted topic, one node, no limit, plain, direct, one start, a loss is accepted',
  'many partitions, three processes, no limit, plain, proxies, late voters, kill -9 during writes',
  'six services, one node, 128 MiB with console and metrics, plain, direct, one start, a restart',
  'many schemas, one node, 128 MiB with console and metrics, plain, direct, one start, a restart',
  'lags beside many topics, one node, 128 MiB with metrics, plain, direct, one start, no event',
  'schemas, three processes, no limit, plain, direct, private names, a restart',
  'recompressed batches, one node, no limit, plain, direct, one start, a stop during writes',
  'recompressed batches, three processes, 1 GiB, plain, direct, one start, a stop during writes',
  'a slow reader, --brokers 3, 256 MiB, TLS with SCRAM and ACLs, direct, one start, kill -9 during writes',
  'writes behind a delay, one node, no limit, plain, direct, one start, no event',
  'expiring producers, three processes, no limit, plain, direct, one start, a restart',
  'many producers, three processes, no limit, plain, direct, one start, all stop during writes',
  'a backfill, three processes, no limit, plain, direct, one start, kill -9 during writes',
  'erased records, three processes, no limit, plain, direct, one start, kill -9 during writes',
  'a compacted topic, three processes, no limit, plain, direct, one start, a bit flips',
  'a compacted topic, three processes, no limit, plain, direct, one start, a stale leader returns',
  'a compacted topic, three processes, no limit, plain, direct, one start, a stale leader returns after compaction is switched off',
  'many producers, three processes, no limit, TLS with SCRAM and ACLs, direct, one start, a leader is paused',
  'many producers, three processes, no limit, plain, direct, one start, a follower is paused',
]

/** A row's `needs` names rows of other tables, without which it makes no sense. One with `isOnlyKnown` is never drawn. */
function allCases() {
  let lists = [[]]
  for (const table of Object.values(TABLES))
    lists = lists.flatMap((list) => Object.entries(table).map((entry) => [...list, entry]))
  return lists
    .filter((list) =>
      list.every(([, { needs = [] }]) => [needs].flat().every((one) => list.some(([name]) => name === one))),
    )
    .map((list) => ({
      name: list.map(([name]) => name).join(', '),
      isOnlyKnown: list.some(([, row]) => row.isOnlyKnown),
      pairs: list.flatMap(([one], at) => list.slice(at + 1).map(([other]) => `${one}, ${other}`)),
      ...Object.fromEntries(Object.keys(TABLES).map((table, at) => [table, list[at][1]])),
    }))
}

export function drawCases(seed) {
  const random = new SeededRandom(seed)
  const all = allCases().filter(({ name, isOnlyKnown }) => !isOnlyKnown || KNOWN.includes(name))
  const open = new Set(all.flatMap(({ pairs }) => pairs))
  const best = () => {
    const gains = all.map(({ pairs }) => pairs.filter((pair) => open.has(pair)).length)
    const most = Math.max(...gains)
    const candidates = all.filter((_, at) => gains[at] === most)
    return candidates[random.below(candidates.length)]
  }
  const drawn = []
  while (open.size > 0) {
    drawn.push(drawn.length < KNOWN.length ? all.find(({ name }) => name === KNOWN[drawn.length]) : best())
    for (const pair of drawn.at(-1).pairs) open.delete(pair)
  }
  return drawn
}
