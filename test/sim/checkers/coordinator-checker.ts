import { GROUP_METADATA_TOPIC, SHARE_STATE_TOPIC, TRANSACTION_STATE_TOPIC } from '../../../src/api/internal-topics.ts'
import { readBatches } from '../../../src/coordinator/runtime/batches.ts'
import type { CoordinatorState, Leadership } from '../../../src/coordinator/runtime/ports.ts'
import type { CoordinatorRuntime } from '../../../src/coordinator/runtime/runtime.ts'
import type { Partition } from '../../../src/replica/partition.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'
import { type CoordinatorModel, GroupModel, ShareModel, TransactionModel } from './coordinator-models.ts'

type State = CoordinatorState<unknown>
type Model = CoordinatorModel<State>

interface Replay {
  readonly model: Model
  end: number
}

/** Compares the state of each coordinator with a replay of its log: after a load, and whenever all is committed. */
export class CoordinatorChecker implements Checker {
  readonly #world: World
  /** Each load makes a new state. */
  readonly #replays = new WeakMap<State, Replay>()
  /** The log end at which each leadership began. It may last for several epochs. */
  readonly #ledFrom = new WeakMap<object, number>()

  constructor(world: World) {
    this.#world = world
  }

  check(touched: ReadonlySet<SimNode>): void {
    for (const node of touched) {
      const broker = node.components?.broker
      if (broker === undefined) continue
      this.#checkShards(node, GROUP_METADATA_TOPIC, broker.groups.leadership, GroupModel)
      this.#checkShards(node, TRANSACTION_STATE_TOPIC, broker.transactions.leadership, TransactionModel)
      this.#checkShards(node, SHARE_STATE_TOPIC, broker.shares.coordinator.leadership, ShareModel)
    }
  }

  #checkShards({ host, components }: SimNode, topic: string, leadership: Leadership, NewModel: new () => Model): void {
    const runtime = leadership as CoordinatorRuntime<State, unknown>
    const { replicas, publisher } = components!.broker!
    for (const { partition } of runtime.shards()) {
      const replica = replicas.partition(topic, partition)
      if (replica?.leaderState === undefined) continue
      if (!this.#ledFrom.has(replica.leaderState)) this.#ledFrom.set(replica.leaderState, replica.epochStartOffset)
      // Within a change of the metadata, the coordinators have not heard yet what the replicas have.
      if (publisher.appliedOffset !== components!.loader.image.offset) continue
      runtime.read(
        partition,
        (state) => this.#compare(host, replica, state, NewModel),
        () => {},
      )
    }
  }

  #compare(
    host: string,
    { log, highWatermark, leaderState }: Partition,
    state: State,
    NewModel: new () => Model,
  ): void {
    const known = this.#replays.get(state)
    if (known && (highWatermark < log.logEndOffset || known.end === log.logEndOffset)) return
    if (log.repair.holeOffset !== undefined) return
    const replay = known ?? { model: new NewModel(), end: 0 }
    this.#replays.set(state, replay)
    const differenceNow = () => [...replay.model.differences(state)][0]
    // A load that is repeated within a leadership also takes that leader's uncommitted records.
    const least = Math.max(highWatermark, this.#ledFrom.get(leaderState!)!)
    for (const batch of readBatches(Buffer.concat([...log.batches(Math.max(replay.end, log.logStartOffset))]))) {
      if (batch.lastOffset >= least && differenceNow() === undefined) break
      replay.model.replay(batch)
      replay.end = batch.lastOffset + 1
    }
    this.#world.count(`comparisons with the log: ${log.topic}`)
    must(
      differenceNow() === undefined,
      "a coordinator's state differs from its log",
      () => `${log.topic}-${log.partition} on ${host}, at ${replay.end}: ${differenceNow()}`,
    )
  }
}
