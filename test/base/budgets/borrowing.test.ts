import t from 'tap'
import { NodeMemory } from '../../../src/base/budgets/node-memory.ts'
import {
  BUDGETS,
  type Budget,
  budgetsOf,
  CODEC_THREAD_BYTES,
  copiesOf,
  FEATURE_BYTES,
  PROGRAM_BYTES,
  REPLICA_BYTES,
} from '../../../src/base/budgets/table.ts'
import { MIB } from '../../../src/base/byte-size.ts'

function nodeWith(mib: number, nodes = 1, featureBytes = 0) {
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
    featureBytes,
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
      names.filter((name) => (mib < 4096 ? gainOf(name) < 0 : gainOf(name) !== 0 && name !== 'codecThreads')),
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

t.test('codec threads have memory only while stored state does not need it', async (t) => {
  const { memory, fill, mibOf } = nodeWith(512)
  const stored = ['groups', 'producerIds', 'transactionalIds', 'schemas', 'replicas'] as const
  const before = stored.map(mibOf)
  t.ok(memory.limitOf('codecThreads') >= 2 * CODEC_THREAD_BYTES)
  fill('codecThreads')
  t.same(stored.map(mibOf), before)
  for (const name of stored) fill(name)
  t.equal(mibOf('codecThreads'), 0)
  t.ok(nodeWith(128).memory.limitOf('codecThreads') < CODEC_THREAD_BYTES)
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
  t.ok(watched!.maxReplicas < 0.6 * plain!.maxReplicas)
  t.ok(plain!.limitOf('groups') - watched!.inheritableOf('groups') < 0.84 * watched!.limitOf('groups'))
})

const ALL_FEATURES = FEATURE_BYTES.console + FEATURE_BYTES.registry + FEATURE_BYTES.metrics

t.test('128 MiB with all features hold the producers, schemas and groups of a usual application', async (t) => {
  const { memory, fill, mibOf } = nodeWith(128, 1, ALL_FEATURES)
  fill('replicas', 650 * REPLICA_BYTES)
  const usualMib = { producerIds: 5.3, schemas: 5, groups: 2 } as const
  const names = Object.keys(usualMib) as (keyof typeof usualMib)[]
  for (const name of names) fill(name, usualMib[name] * MIB)
  for (const name of names) t.ok(usualMib[name] < mibOf(name) / 2, name)
  t.ok(memory.maxReplicas > 700)
})

t.test('under a limit that the kernel enforces, features give way whenever the memory is really short', async (t) => {
  const memory = new NodeMemory({
    bytes: 128 * MIB,
    v8Bytes: () => 256 * MIB,
    featureBytes: ALL_FEATURES,
    isEnforced: true,
  })
  t.same(
    [90 * MIB, 122 * MIB, undefined].map((used) => memory.displaces(8 * MIB, () => used)),
    [false, true, false],
  )
})

t.test('features give way only to what has borrowed from them, and only if the memory is really short', async (t) => {
  const { memory, fill } = nodeWith(128, 1, ALL_FEATURES)
  const answers = (one = memory) => [90 * MIB, 122 * MIB, undefined].map((used) => one.displaces(8 * MIB, () => used))
  fill('replicas', 450 * REPLICA_BYTES)
  t.same(answers(), [false, false, false], 'nothing has borrowed')
  fill('groups')
  t.same(answers(), [false, true, false], 'groups have')
  fill('groups', 0)
  fill('replicas')
  t.same(answers(), [false, true, false], 'replicas have')
  const [tiny, plain] = [nodeWith(64, 1, ALL_FEATURES), nodeWith(128)]
  tiny.fill('replicas')
  t.same(answers(tiny.memory), [false, false, false], 'the replicas that any memory accepts borrow nothing')
  for (const name of ['replicas', 'groups', 'producerIds'] as const) plain.fill(name)
  t.same(answers(plain.memory), [false, false, false], 'there are no features')
})
