import t from 'tap'
import {
  BUDGETS,
  type Budget,
  budgetsOf,
  type Household,
  maxReplicasOf,
  neededBytes,
  REPLICA_BYTES,
  shareOf,
} from '../../../src/base/budgets/table.ts'

const MIB = 1024 * 1024

function householdOf(mib: number, change: Partial<Household> = {}): Household {
  const heapBytes = Math.max(256, mib / 2) * MIB
  const layout = { nodes: 1, brokers: 1, isTiered: false, replicas: 0, schemasBytes: () => 0 }
  return { ...layout, bytes: mib * MIB, v8Bytes: () => heapBytes, expectedV8Bytes: heapBytes, ...change }
}

/** Adds up the limits of a process. Replicas and schemas count with what they hold, since the others yield to them. */
function sumOf(home: Household): number {
  const bytesOf = (name: Budget): number => {
    const { per, place } = BUDGETS[name]
    if (name === 'replicas') return home.brokers * home.replicas * REPLICA_BYTES
    const bytes = name === 'schemas' ? home.schemasBytes() : shareOf(name, home)
    return place === 'page cache' ? 0 : bytes * (per === 'node' ? home.nodes : 1)
  }
  return budgetsOf(home).reduce((sum, name) => sum + bytesOf(name), 0)
}

const LAYOUTS = [{}, { isTiered: true }, { featureBytes: 38 * MIB }, { nodes: 3, brokers: 3 }, { nodes: 6, brokers: 3 }]

t.test('all budgets together fit into 128 MiB to 8 GiB, with any number of replicas that is accepted', async (t) => {
  const tooLarge: string[] = []
  for (let mib = 128; mib <= 8192; mib += mib < 1024 ? 16 : 256)
    for (const layout of LAYOUTS)
      for (const part of [0, 0.1, 0.5, 1]) {
        const replicas = Math.floor(part * maxReplicasOf(householdOf(mib, layout)))
        // A heap that the user has made too large changes nothing.
        const home = householdOf(mib, { ...layout, replicas, v8Bytes: () => 2 ** 40 })
        const withSchemas = { ...home, schemasBytes: () => shareOf('schemas', home) }
        // Each limit is rounded to a byte.
        if (Math.max(sumOf(home), sumOf(withSchemas)) > home.bytes + 100) tooLarge.push(JSON.stringify(home))
      }
  t.same(tooLarge, [])
})

t.test('from 4 GiB on, every budget has its full size, also beside 8,000 replicas', async (t) => {
  const fullMib = {
    requests: 160,
    controllerRequests: 160,
    waitingFetches: 16,
    unfinishedResponses: 256,
    unsentResponses: 128,
    tails: 64,
    readAhead: 32,
    indexes: 128,
    compactionKeys: 128,
    freeBuffers: 16,
    tieredRecords: 48,
    tieredIndexes: 16,
    uploads: 32,
    schemas: 512,
    groups: 512,
    transactionalIds: 256,
    producerIds: 512,
    sessions: 256,
    httpBodies: 128,
    caches: 128,
    diagnostics: 32,
  }
  const home = householdOf(4096, { isTiered: true, replicas: 8000 })
  t.same(Object.fromEntries(Object.keys(fullMib).map((name) => [name, shareOf(name as Budget, home) / MIB])), fullMib)
})

t.test('the budgets on the heap follow the smaller of the memory and the heap, and what schemas leave', async (t) => {
  const groupsMib = (mib: number, change?: Partial<Household>) => shareOf('groups', householdOf(mib, change)) / MIB
  t.ok(groupsMib(128) < 128 / 8, 'V8 would allow 256 MiB')
  const v8Bytes = () => 128 * MIB
  t.same(
    [0, 32, 200].map((mib) => groupsMib(8192, { v8Bytes, schemasBytes: () => mib * MIB })),
    [32, 24, 16],
  )
  t.equal(groupsMib(8192, { v8Bytes, nodes: 4 }), 8)
})

t.test('a broker accepts the replicas that its memory and its heap hold', async (t) => {
  t.ok(maxReplicasOf(householdOf(128)) > 2300)
  t.ok(maxReplicasOf(householdOf(256)) > 7500)
  const home = householdOf(128)
  t.ok(neededBytes(home, maxReplicasOf(home)) <= home.bytes && neededBytes(home, maxReplicasOf(home) + 1) > home.bytes)
  t.equal(maxReplicasOf(householdOf(8192, { expectedV8Bytes: 104 * MIB })), 5824)
  t.equal(maxReplicasOf(householdOf(64)), 500)
})
