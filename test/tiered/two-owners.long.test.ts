// Two copies of a cluster renew their leases and take over on one bucket, which is slow and fails.
import assert from 'node:assert/strict'
import t from 'tap'
import { silentLogger } from '../../src/base/logger.ts'
import { pause } from '../../src/base/time.ts'
import { RESOURCE } from '../../src/metadata/image.ts'
import { createMemorySystem, type MemorySystem } from '../../src/testing/memory-system.ts'
import { isFailure } from '../../src/tiered/failures.ts'
import { otherOwners } from '../../src/tiered/owner/claims.ts'
import { Ownership } from '../../src/tiered/owner/ownership.ts'
import { LocalLayout } from '../../src/tiered/store/local-layout.ts'
import { seedsFor } from '../property-seed.ts'

const RENEWAL_MS = 1000
const ROUNDS = 25
const TIERED = new Map([['remote.storage.enable', 'true']])

const idOf = (letter: string): string => `${letter.repeat(21)}A`

/** A cluster of one broker and one tiered topic, of which only the metadata and the lease exist. */
class Cluster {
  /** Whether a take-over has failed since the last one that succeeded. Its claim may yet outrank that of a copy. */
  hasFailed = false
  readonly #system: MemorySystem
  readonly #newOwnership: () => Ownership
  #ownership: Ownership

  constructor(system: MemorySystem, name: string, { owner, topicId }: { owner: string; topicId: string }) {
    const { time, random, bucket } = system
    const notes = new Map<string, string>()
    const topic = {
      name: 'events',
      id: topicId,
      partitions: new Map([[0, { replicas: [1], adding: [], leaderEpoch: 0 }]]),
    }
    const image = {
      topics: { byName: new Map([[topic.name, topic]]), byId: new Map([[topicId, topic]]) },
      configs: { of: (type: number) => (type === RESOURCE.TOPIC ? TIERED : notes) },
    }
    const cluster = {
      id: 'cluster',
      image: () => image,
      currentImage: async () => image,
      topicConfig: () => ({ 'retention.ms': -1, 'retention.bytes': -1 }),
      async note(changes: Record<string, string | null>) {
        await pause(time, random.below(30))
        for (const [key, value] of Object.entries(changes))
          if (value === null) notes.delete(key)
          else notes.set(key, value)
      },
    }
    const ports = {
      ...system,
      cluster,
      brokerId: 1,
      store: new LocalLayout(bucket.open(time, name)),
      config: { 'remote.log.manager.task.interval.ms': RENEWAL_MS },
      environment: system,
      logger: silentLogger,
      home: { dir: `/${name}`, isCopyOf: () => false },
    }
    this.#system = system
    this.#newOwnership = () => new Ownership(ports as never, { id: owner } as never)
    this.#ownership = this.#newOwnership()
  }

  isOwner(): Promise<boolean> {
    return this.#ownership.isOwner().catch(falseIfFailure)
  }

  /** Checks its lease a few times, and perhaps restarts or takes over. Returns whether it has tried to take over. */
  async act(): Promise<boolean> {
    const { time, random } = this.#system
    const takesOverAt = random.below(4)
    if (random.below(6) === 0) this.#ownership = this.#newOwnership()
    for (let step = 0; step < 2; step++) {
      await pause(time, random.below(random.pick([20, 20, RENEWAL_MS])))
      if (step === takesOverAt) this.hasFailed = !(await this.#ownership.takeOver().then(() => true, falseIfFailure))
      else await this.isOwner()
    }
    return takesOverAt < 2
  }
}

function falseIfFailure(error: unknown): false {
  if (!isFailure(error)) throw error
  return false
}

async function play(system: MemorySystem): Promise<void> {
  const { time, random, bucket } = system
  const topicId = idOf('t')
  // A copy from before the first tiered topic has an owner's name of its own.
  const owners = [idOf('a'), idOf(random.pick(['a', 'b', 'b']))]
  const copies = owners.map((owner, index) => new Cluster(system, `copy-${index}`, { owner, topicId }))
  const stranger = new Cluster(system, 'stranger', { owner: idOf('s'), topicId: idOf('u') })
  const slow = () => ({ delayMs: random.below(random.pick([10, 10, 200])) })
  const flaky = () =>
    random.below(6) > 0 ? slow() : ({ ...slow(), failure: 'unavailable', applied: random.below(2) === 0 } as const)
  for (let round = 0; round < ROUNDS; round++) {
    const named = () => otherOwners(bucket.open(time), idOf('s'))
    // On an empty store, the first claim of a copy may arrive after a take-over. Both then stop.
    const wasClaimed = (await named()).length > 0
    const unlucky = `copy-${random.below(3)}`
    bucket.faults = (_operation, _key, host) => (host === unlucky ? flaky() : slow())
    const [, ...tried] = await Promise.all([stranger.isOwner(), ...copies.map((copy) => copy.act())])
    bucket.faults = () => undefined
    // A cluster relies on its last check for a part of this time.
    await pause(time, RENEWAL_MS)
    const owns = await Promise.all(copies.map((copy) => copy.isOwner()))
    assert(owns.includes(false), `round ${round}: both copies may change the store`)
    assert(await stranger.isOwner(), `round ${round}: a cluster with other topics is fenced`)
    if (wasClaimed && tried.includes(true) && copies.every(({ hasFailed }) => !hasFailed)) {
      assert((await named()).length <= 1, `round ${round}: the store names two owners after a take-over`)
      if (tried.includes(false)) assert.deepEqual(owns, tried, `round ${round}: the only take-over does not hold`)
    }
    await pause(time, random.below(2 * RENEWAL_MS))
  }
}

t.test('of two copies of a cluster, at most one owns the store, and a take-over decides which', async (t) => {
  for (const seed of seedsFor(50)) {
    const system = createMemorySystem(seed)
    const played = t.resolves(play(system), `seed ${seed}`)
    await system.time.run(ROUNDS * 20 * RENEWAL_MS)
    await played
  }
})
