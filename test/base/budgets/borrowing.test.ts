import t from 'tap'
import { NodeMemory } from '../../../src/base/budgets/node-memory.ts'
import {
  BUDGETS,
  type Budget,
  budgetsOf,
  copiesOf,
  PROGRAM_BYTES,
  REPLICA_BYTES,
} from '../../../src/base/budgets/table.ts'
import { MIB } from '../../../src/base/byte-size.ts'

function nodeWith(mib: number, nodes = 1) {
  const heapBytes = Math.max(256, mib / 2) * MIB
  const held = new Map<Budget, number>()
  let nowMs = 0
  const clock = { monotonicMs: () => nowMs }
  const memory = new NodeMemory({
    bytes: mib * MIB,
    v8Bytes: () => heapBytes,
    expectedV8Bytes: heapBytes,
    nodes,
    brokers: nodes,
    clock,
  })
  memory.followReplicas(() => (held.get('replicas') ?? 0) / REPLICA_BYTES)
  const names = budgetsOf(memory.household)
  for (const name of names) memory.meter(name, () => held.get(name) ?? 0)
  const fill = (name: Budget, bytes = memory.limitOf(name)) => {
    held.set(name, bytes)
    nowMs += 1000
  }
  return { memory, names, fill, mibOf: (name: Budget) => memory.limitOf(name) / MIB }
}

t.test('a budget borrows from empty ones, up to its part of the heap or of the memory', async (t) => {
  t.same((['groups', 'unsentResponses', 'requests', 'tails'] as const).map(nodeWith(256).mibOf), [64, 16, 20, 8])
  const cluster = nodeWith(256, 3)
  cluster.fill('replicas', 1000 * REPLICA_BYTES)
  t.equal(Math.floor(cluster.mibOf('producerIds')), 21)
})

t.test('no budget of an empty node has less than its share, and from 4 GiB on none has more', async (t) => {
  for (const mib of [64, 128, 256, 1024, 4096, 8192]) {
    const { memory, names } = nodeWith(mib)
    const gainOf = (name: Budget) => memory.limitOf(name) - memory.shareOf(name)
    t.same(
      names.filter((name) => (mib < 4096 ? gainOf(name) < 0 : gainOf(name) !== 0)),
      [],
      `${mib} MiB`,
    )
  }
})

t.test('buffers give way to stored state, and take nothing from it', async (t) => {
  const { fill, mibOf } = nodeWith(128)
  const [groups, tails] = [mibOf('groups'), mibOf('tails')]
  for (const name of ['requests', 'indexes', 'unfinishedResponses'] as const) fill(name)
  t.equal(mibOf('groups'), groups)
  t.ok(mibOf('tails') < tails)
  for (const name of ['groups', 'producerIds', 'transactionalIds', 'schemas', 'sessions', 'caches'] as const) fill(name)
  t.ok(mibOf('tails') >= 1 && mibOf('tails') < 1.2)
})

t.test('a full budget leaves the others a least size, and those in use room to double', async (t) => {
  const { fill, mibOf } = nodeWith(128)
  fill('producerIds', 4 * MIB)
  fill('groups')
  t.ok(mibOf('producerIds') >= 8 && mibOf('transactionalIds') >= 1)
})

t.test('stored state lowers the limit of replicas until it is deleted', async (t) => {
  const { memory, fill } = nodeWith(128)
  const most = memory.maxReplicas
  fill('groups', 7 * MIB)
  t.equal(memory.maxReplicas, most)
  let reports = 0
  memory.onFewerReplicas = () => reports++
  fill('groups', 32 * MIB)
  t.ok(memory.maxReplicas < most / 2)
  fill('groups', 0)
  t.same([memory.maxReplicas, reports], [most, 1])
})

t.test('budgets that fill one after the other fit into the memory, whichever begins', async (t) => {
  const lasting = ['groups', 'replicas', 'producerIds', 'schemas', 'transactionalIds'] as const
  for (const [mib, nodes] of [
    [128, 1],
    [256, 1],
    [256, 3],
    [1024, 3],
  ] as const)
    for (const first of lasting.keys()) {
      const { memory, names, fill } = nodeWith(mib, nodes)
      const order = new Set([
        ...lasting.slice(first),
        ...lasting,
        ...['heap', 'outside'].flatMap((place) => names.filter((name) => BUDGETS[name].place === place)),
      ])
      for (const name of order) fill(name)
      const bytes = [...order].reduce(
        (sum, name) => sum + copiesOf(BUDGETS[name], memory.household) * memory.useOf(name),
        PROGRAM_BYTES,
      )
      // The least sizes on the heap are not lowered by stored schemas here.
      t.ok(bytes <= (mib + 2) * MIB, `${nodes} nodes in ${mib} MiB, ${lasting[first]} first: ${bytes / MIB}`)
    }
})

t.test("where the shares divide V8's whole heap, state from a failover lowers no limit", async (t) => {
  const { fill, mibOf } = nodeWith(1024)
  fill('groups', 256 * MIB)
  fill('transactionalIds', 128 * MIB)
  t.equal(mibOf('producerIds'), 128)
})

t.test('stored state leaves room for features, and what it has stored without them locks no client out', async (t) => {
  const [plain, watched] = [0, 38].map(
    (mib) => new NodeMemory({ bytes: 128 * MIB, v8Bytes: () => 256 * MIB, featureBytes: mib * MIB }),
  )
  t.ok(watched!.limitOf('groups') < plain!.limitOf('groups') / 2)
  t.ok(watched!.maxReplicas < plain!.maxReplicas / 2)
  t.ok(plain!.limitOf('groups') - watched!.inheritableOf('groups') < 0.84 * watched!.limitOf('groups'))
})
