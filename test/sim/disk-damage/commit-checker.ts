import { partitionDirName } from '../../../src/log/file-names.ts'
import type { Log } from '../../../src/log/log.ts'
import type { MetadataQuorum } from '../../../src/quorum/metadata-quorum.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'
import { ReferenceLog } from './reference-log.ts'
import { logOfSegment, METADATA_LOG, recordsIn, type StoredRecord } from './stored-records.ts'
import type { Undecidable } from './undecidable.ts'

type Excuses = Pick<Undecidable, 'hasHappened' | 'excuses'>

/**
 * Learns the committed records from the bytes that nodes write and from their high watermarks. Checks that no leader
 * ends before a committed record, and that no node commits another record in its place.
 */
export class CommitChecker implements Checker {
  readonly logs = new Map<string, ReferenceLog>()
  readonly #world: World
  readonly #undecidable: Excuses
  /** The records that a node has written above its high watermark, by node and log. */
  readonly #pending = new Map<SimNode, Map<string, StoredRecord[]>>()
  /** Those among them that another node has written later. */
  readonly #replicated = new WeakSet<StoredRecord>()
  readonly #leading = new Map<SimNode, MetadataQuorum>()
  readonly #leaderEpochs = new Map<string, number>()

  constructor(world: World, undecidable: Excuses) {
    this.#world = world
    this.#undecidable = undecidable
    for (const node of world.nodes) this.#pending.set(node, new Map())
    world.onWrite = (node, path, buffers) => {
      if (path.endsWith('.log')) this.#noteWrite(node, path, Buffer.concat(buffers))
    }
  }

  logOf(name: string): ReferenceLog {
    if (!this.logs.has(name)) this.logs.set(name, new ReferenceLog(name))
    return this.logs.get(name)!
  }

  /** Returns the records that a leader may commit without reading them again, since two nodes have written them. */
  awaitingCommit(name: string): StoredRecord[] {
    return [...this.#pending.values()]
      .flatMap((pending) => pending.get(name) ?? [])
      .filter((record) => this.#replicated.has(record))
  }

  check(touched: ReadonlySet<SimNode>): void {
    for (const node of touched) {
      this.#noteLastCommit(node)
      if (node.components === undefined) continue
      const { quorum, broker } = node.components
      const leads = quorum.leader.id === node.id
      if (leads) this.#checkLeader(node, METADATA_LOG, quorum.log, quorum.leader.epoch)
      // A leader can commit and resign in one step.
      this.#commit(node, METADATA_LOG, quorum.log, quorum.highWatermark, leads || quorum.state === 'resigned')
      for (const partition of broker?.replicas.partitions() ?? []) {
        if (partition.state !== 'leader' && partition.state !== 'follower') continue
        const { topic, index, log, isLeader, leaderEpoch, highWatermark } = partition
        if (isLeader) this.#checkLeader(node, `${topic}-${index}`, log, leaderEpoch)
        this.#commit(node, `${topic}-${index}`, log, highWatermark, isLeader)
      }
    }
  }

  /** A leader of the quorum can commit in the step in which its shutdown takes the components away. */
  #noteLastCommit(node: SimNode): void {
    const [former, quorum] = [this.#leading.get(node), node.components?.quorum]
    if (former && !quorum && node.state === 'stopping')
      this.#commit(node, METADATA_LOG, former.log, former.highWatermark, true)
    if (quorum?.leader.id === node.id) this.#leading.set(node, quorum)
    else this.#leading.delete(node)
  }

  /** Call this before the operator gives up the damaged records of a log, which the node then never commits. */
  giveUp(node: SimNode, log: Log): void {
    const [name, pending] = [partitionDirName(log), this.#pending.get(node)!]
    const isLost = ({ offset }: StoredRecord): boolean => log.damage.at(offset) !== undefined
    for (const { value } of pending.get(name)?.filter(isLost) ?? []) this.logOf(name).givenUpValues.add(value!)
    pending.set(name, pending.get(name)?.filter((record) => !isLost(record)) ?? [])
    this.logOf(name).givenUpTo = log.damage.ranges.at(-1)!.end
  }

  #noteWrite(node: SimNode, path: string, bytes: Buffer): void {
    const name = logOfSegment(path)
    const records = name === undefined ? [] : recordsIn(bytes)
    if (name === undefined || records.length === 0) return
    const ids = new Set(records.map(({ id }) => id))
    for (const [other, pending] of this.#pending)
      for (const record of pending.get(name) ?? [])
        if (other !== node && ids.has(record.id)) this.#replicated.add(record)
    const pending = this.#pending.get(node)!
    pending.set(name, [...(pending.get(name) ?? []).filter(({ offset }) => offset < records[0]!.offset), ...records])
  }

  #checkLeader({ host }: SimNode, name: string, log: Log, epoch: number): void {
    if (epoch <= (this.#leaderEpochs.get(name) ?? -1)) return
    this.#leaderEpochs.set(name, epoch)
    // A leader of the quorum has already appended the first records of its own epoch.
    const end =
      name === METADATA_LOG && log.latestEpoch === epoch ? log.epochs.entries.at(-1)!.startOffset : log.logEndOffset
    this.#world.trace.note(host, `leads ${name} in epoch ${epoch}`, { end })
    const reference = this.logOf(name)
    must(
      end >= reference.end || this.#undecidable.excuses(reference, end),
      'a leader lacks committed records',
      () => `${name}: ${host} leads in epoch ${epoch} and ends at ${end}, not at ${reference.end}`,
    )
  }

  #commit(node: SimNode, name: string, log: Log, highWatermark: number, leads: boolean): void {
    const pending = this.#pending.get(node)!.get(name)
    if (!pending?.length || this.#undecidable.hasHappened) return
    while (pending.length > 0 && pending.at(-1)!.offset >= log.logEndOffset) pending.pop()
    const reference = this.logOf(name)
    const end = leads ? highWatermark : Math.min(highWatermark, reference.end)
    while (pending.length > 0 && pending[0]!.offset < end) {
      const record = pending.shift()!
      const { offset, id } = record
      if (offset < log.logStartOffset) continue
      if (offset >= reference.end) reference.add(record)
      must(
        reference.at(offset)?.id === id || this.#undecidable.excuses(reference, offset),
        'committed records differ',
        () =>
          `${name}: ${node.host} commits ${JSON.stringify(id)} in place of ${JSON.stringify(reference.at(offset)?.id)}`,
      )
    }
  }
}
