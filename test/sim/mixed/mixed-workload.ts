import { attempt, type ClusterClient } from '../cluster-client.ts'
import { changeSetting } from '../settings.ts'
import { changeThrottle } from '../throttles.ts'
import type { TopicPlan, Workload } from '../workload.ts'
import type { World } from '../world.ts'
import { BRIEF_TOPIC, sendAndClose } from './brief-producer.ts'
import { addPartition, deleteRecords, deleteReused, electOthers, moveBesideDeadReplica, moveReplica } from './chores.ts'
import { MixedReader } from './reader.ts'
import { MixedTopics, REUSED, TRIMMED } from './topics.ts'
import { MAX_VALUE_BYTES, MixedWriter } from './writer.ts'

/** Returns false if the client needs new metadata. */
type Step = (client: ClusterClient) => Promise<boolean>

const RETRY_WITHIN_MS = 1000
const WRITES_BESIDE = { count: 20, withinMs: 250 }

/** The clients whose habits the seed draws from the table of traits. */
export class MixedWorkload {
  readonly #world: World
  readonly #workload: Workload
  readonly #topics: MixedTopics
  readonly #running = new Map<ClusterClient, Promise<void>>()
  #isStopped = false

  constructor(world: World, workload: Workload) {
    this.#world = world
    this.#workload = workload
    this.#topics = new MixedTopics(world, workload.history)
  }

  async start(): Promise<void> {
    const [world, workload, topics] = [this.#world, this.#workload, this.#topics]
    const { clients } = world.traits
    const admin = workload.drawnClient('mixed-admin')
    await workload.createTopic(admin, this.#plan(TRIMMED, 2))
    await workload.createTopic(admin, this.#plan(REUSED, 1))
    if (clients.closesAfterSending) await workload.createTopic(admin, { ...this.#plan(BRIEF_TOPIC, 1), configs: {} })
    for (const name of ['mixed-1', 'mixed-2']) {
      const client = workload.drawnClient(name)
      const writer = new MixedWriter(world, client, topics)
      void this.#repeat(client, 400, () => writer.write())
    }
    const application = workload.drawnClient('mixed-3')
    const busyWriter = new MixedWriter(world, application, topics)
    const chores: [name: string, isOn: boolean, pauseMs: number, step: Step][] = [
      ['seeker', true, 300, (client) => new MixedReader(world, client, topics).browse()],
      ['brief', clients.closesAfterSending, 5000, (client) => sendAndClose(world, client)],
      ['trimmer', clients.deletesRecords, 1500, (client) => deleteRecords(world, client, topics)],
      ['mover', clients.movesReplicas && world.nodes[0]!.dirs.length > 1, 1000, (client) => moveReplica(world, client)],
      ['elector', clients.electsOften, 900, (client) => electOthers(world, client)],
      ['widener', clients.addsPartitions, 4000, (client) => addPartition(world, client)],
      ['recreator', clients.createsAgain, 4000, (client) => this.#createAgain(client, application, busyWriter)],
    ]
    for (const [name, isOn, pauseMs, step] of chores)
      if (isOn) void this.#repeat(workload.drawnClient(name), pauseMs, step)
  }

  /** Starts the administrators who need none of the mixed topics. */
  startOperators(): void {
    const world = this.#world
    const { changesValues, movesBesideDeadReplicas } = world.traits.settings
    if (changesValues) void this.#repeat(this.#workload.client('tuner'), 1000, (client) => changeSetting(world, client))
    if (world.traits.replication.throttledSide)
      void this.#repeat(this.#workload.client('throttler'), 2000, (client) => changeThrottle(world, client))
    if (movesBesideDeadReplicas)
      void this.#repeat(this.#workload.client('rescuer'), 700, (client) => moveBesideDeadReplica(world, client))
  }

  /** Resolves when all requests have ended. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#running.values())
  }

  async verify(): Promise<void> {
    const reader = new MixedReader(this.#world, this.#workload.drawnClient('verify-mixed'), this.#topics)
    for (const partition of this.#topics.existing()) await reader.verify(partition)
  }

  /** Resets a topic a few times, as a test suite does. The application goes on writing, and waits for no response. */
  async #createAgain(client: ClusterClient, application: ClusterClient, writer: MixedWriter): Promise<boolean> {
    const writeLater = async () => {
      await application.sleep(application.random.below(WRITES_BESIDE.withinMs))
      await attempt(() => writer.write(REUSED))
    }
    const create = () => this.#workload.createTopic(client, this.#plan(REUSED, 1 + client.random.below(4)))
    const reset = async () => {
      // Another service creates the topic if it is missing, and may do so before the deletion is answered.
      const racing = client.sleep(client.random.below(20)).then(create)
      await Promise.all([attempt(() => deleteReused(this.#world, client)), racing])
      await create()
    }
    for (let left = 1 + client.random.below(3); left > 0; left--) {
      await application.refresh()
      await Promise.all([reset(), ...Array.from({ length: WRITES_BESIDE.count }, writeLater)])
    }
    return true
  }

  #plan(name: string, partitions: number): TopicPlan {
    const { nodes, random, traits } = this.#world
    const configs = {
      'segment.ms': '3000',
      'internal.segment.bytes': String(traits.clients.hasLargeBatches ? 2 * MAX_VALUE_BYTES : 800),
      'compression.type': traits.clients.compresses ? random.pick(['producer', 'producer', 'lz4']) : 'producer',
    }
    return { name, partitions, replicationFactor: Math.min(3, nodes.length), configs }
  }

  async #repeat(client: ClusterClient, meanPauseMs: number, step: Step): Promise<void> {
    const { random } = client
    let isDue = true
    const run = async () => {
      if (client.topics.length === 0 || random.below(10) === 0) await client.refresh()
      isDue = !(await attempt(() => step(client)))
      if (isDue) await client.refresh()
    }
    for (;;) {
      // Requests come in bursts.
      await client.sleep(random.below(isDue ? RETRY_WITHIN_MS : random.pick([20, 3 * meanPauseMs, 3 * meanPauseMs])))
      if (this.#isStopped) return
      const running = run().catch((error: unknown) => this.#world.fail(error))
      this.#running.set(client, running)
      await running
    }
  }
}
