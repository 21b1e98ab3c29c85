import * as fc from 'fast-check'
import t from 'tap'
import { ErrorCode } from '../../../protocol/errors.ts'
import type { TransactionDescription } from '../../../src/coordinator/transaction/ports.ts'
import { Client } from './client.ts'
import { World } from './world.ts'

type Step =
  | { do: 'write' | 'commit' | 'abort' | 'commit in doubt'; who: number; partition: number }
  | { do: 'restart'; who: number }
  | { do: 'wait'; ms: number }
  | { do: 'fail over'; keepsUncommitted: boolean }
  | { do: 'fail'; errors: ErrorCode[] }
  | { do: 'partition away' | 'partition back' | 'lose request' | 'lose response'; partition: number }
  | { do: 'hold' | 'release' | 'stop former' }

const IDS = ['a', 'b']
/** The number of producers. Each transactional id is shared by two producers, which fence each other. */
const CLIENTS = 4
const who = fc.nat(CLIENTS - 1)
const partition = fc.nat(2)
const step: fc.Arbitrary<Step> = fc.oneof(
  { weight: 12, arbitrary: fc.record({ do: fc.constant('write' as const), who, partition }) },
  { weight: 8, arbitrary: fc.record({ do: fc.constantFrom('commit' as const, 'abort' as const), who, partition }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('commit in doubt' as const), who, partition }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('restart' as const), who }) },
  { weight: 6, arbitrary: fc.record({ do: fc.constant('wait' as const), ms: fc.constantFrom(0, 100, 1000, 12_000) }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('fail over' as const), keepsUncommitted: fc.boolean() }) },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant('fail' as const),
      errors: fc.array(
        fc.constantFrom(ErrorCode.NONE, ErrorCode.NOT_ENOUGH_REPLICAS, ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND),
        { maxLength: 4 },
      ),
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({
      do: fc.constantFrom(
        'partition away' as const,
        'partition back' as const,
        'lose request' as const,
        'lose response' as const,
      ),
      partition,
    }),
  },
  {
    weight: 8,
    arbitrary: fc.record({
      do: fc.constantFrom('hold' as const, 'hold' as const, 'release' as const, 'stop former' as const),
    }),
  },
)

async function take(world: World, clients: readonly Client[], step: Step): Promise<void> {
  switch (step.do) {
    case 'write':
    case 'commit':
    case 'abort':
      void clients[step.who]!.act(step.do, step.partition)
      break
    case 'commit in doubt':
      await commitInDoubt(world, clients, step)
      break
    case 'restart':
      clients[step.who]!.restart()
      break
    case 'wait':
      await world.time.run(step.ms)
      break
    case 'fail over':
      world.failOver(step.keepsUncommitted)
      break
    case 'fail':
      world.log.errors = [...step.errors]
      break
    case 'partition away':
    case 'partition back':
      world.partitions[step.partition]!.isReachable = step.do === 'partition back'
      break
    case 'lose request':
    case 'lose response':
      world.partitions[step.partition]!.loses = step.do === 'lose request' ? 'request' : 'response'
      break
    case 'hold':
      world.log.isHeld = true
      break
    case 'release':
      world.log.release()
      break
    case 'stop former':
      world.stopFormer()
  }
  await world.time.settle()
}

/**
 * Sends EndTxn to commit a transaction, and then loses the PrepareCommit record in a failover. This tests that the
 * coordinator writes no transaction markers until that record is replicated.
 */
async function commitInDoubt(
  world: World,
  clients: readonly Client[],
  { who, partition }: { who: number; partition: number },
): Promise<void> {
  const { log, partitions } = world
  log.isHeld = true
  // A buggy coordinator might send commit markers before its decision is replicated, and then lose the decision in a
  // failover. Keep one partition from getting its marker, so that such a bug would show up as a half-committed
  // transaction.
  partitions[partition]!.isReachable = false
  // The test needs the coordinator's high watermark to advance without reaching the PrepareCommit record. So have
  // another producer put a record into the log before the PrepareCommit record is written.
  void clients[(who + 1) % CLIENTS]!.act('write', (partition + 1) % partitions.length)
  await world.time.settle()
  void clients[who]!.act('commit', partition)
  await world.time.settle()
  log.commit()
  await world.time.settle()
  // Fail over to a coordinator whose log has the PrepareCommit record, although that record is not yet fully
  // replicated.
  world.failOver(true)
  await world.time.run(100)
  // Fail over again, this time to a replica that never received the transaction's PrepareCommit record.
  world.failOver(false)
  log.release()
  partitions[partition]!.isReachable = true
}

const statesOf = (world: World) => IDS.map((id) => world.coordinator.describe(id))

/**
 * Sends requests with the former producer epochs of a transactional id. Throws unless the coordinator answers each
 * request with PRODUCER_FENCED.
 */
async function checkFencing(world: World, state: TransactionDescription): Promise<void> {
  const { transactionalId, producerId } = state
  // Check that old epochs are fenced. Skip the previous epoch, which a producer may still use to retry the request that
  // bumped the epoch.
  for (let producerEpoch = 0; producerEpoch < state.producerEpoch - 1; producerEpoch++) {
    const request = { transactionalId, producerId, producerEpoch, clientVersion: world.serverVersion }
    const partitions = [{ topic: 'orders', partition: 0 }]
    const codes = await Promise.all([
      world.coordinator.addPartitions({ ...request, partitions }),
      world.coordinator.endTransaction({ ...request, isCommit: true }).then(({ errorCode }) => errorCode),
      world.coordinator.endTransaction({ ...request, isCommit: false }).then(({ errorCode }) => errorCode),
      world.coordinator.initProducerId({ ...request, timeoutMs: 1 }).then(({ errorCode }) => errorCode),
    ])
    if (codes.some((code) => code !== ErrorCode.PRODUCER_FENCED)) throw new Error(`epoch ${producerEpoch}: ${codes}`)
  }
}

const scenario = fc.record({
  // Each pair has the client's and the cluster's transaction version. Version 2 is the protocol of KIP-890, and version
  // 0 is the older protocol.
  versions: fc.constantFrom([2, 2] as const, [0, 0] as const, [0, 2] as const),
  steps: fc.array(step, { minLength: 10, maxLength: 80 }),
})

t.test('each transaction has the same outcome in all of its partitions after any sequence of failures', async (t) => {
  await fc.assert(
    fc.property(scenario, async ({ versions: [clientVersion, serverVersion], steps }) => {
      const world = new World(serverVersion)
      const clients = Array.from({ length: CLIENTS }, (_, i) => new Client(world, IDS[i % 2]!, clientVersion))
      for (const step of steps) await take(world, clients, step)
      world.heal()
      world.stopFormer()
      await world.time.run(60_000)

      for (const { told, outcomes } of clients.flatMap(({ transactions }) => transactions)) {
        if (outcomes.includes('open')) throw new Error('a transaction stays open')
        if (new Set(told ? [told, ...outcomes] : outcomes).size > 1) throw new Error(`told ${told}, but ${outcomes}`)
      }
      const states = statesOf(world)
      const open = states.find((state) => typeof state !== 'number' && /Ongoing|Prepare/.test(state.state))
      if (open !== undefined) throw new Error(`the coordinator has an open transaction: ${JSON.stringify(open)}`)
      for (const state of states) if (typeof state !== 'number') await checkFencing(world, state)
      t.same(statesOf(world), states, 'requests of fenced producers change nothing')
      world.failOver(true)
      world.stopFormer()
      await world.time.settle()
      t.same(statesOf(world), states, 'the next coordinator has the same state')
      world.coordinator.shutdown()
      t.equal(world.time.pending, 0)
    }),
    { numRuns: 300 },
  )
})
