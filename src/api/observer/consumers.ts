import type { Partition } from '../../replica/partition.ts'
import type { Commit, Cursor, Facts, Link, Member, Place } from '../witness/facts.ts'
import type { ClientHistory } from './clients.ts'
import type { GroupHistories } from './groups.ts'
import type { ObserverOptions } from './observer.ts'
import type { PartitionHistories } from './partitions.ts'

/** A reset replaces the histories. */
interface Histories {
  clientOf(link: Link, nowMs: number): ClientHistory
  groups(): GroupHistories
  partitions(): PartitionHistories
}

/** Enters what the witness tells of consumers into the histories of groups and partitions. Tools are left out. */
export class Consumers implements Facts {
  readonly #histories: Histories
  readonly #broker: ObserverOptions

  constructor(histories: Histories, broker: ObserverOptions) {
    this.#histories = histories
    this.#broker = broker
  }

  listed(link: Link, { topic, index }: Place, offset: number, isEnd: boolean): void {
    const partition = isEnd && led(link, this.#broker.replicas().partition(topic, index))
    if (partition) this.#histories.partitions().toldEnd(partition, link.clientId, offset)
  }

  fetching(link: Link, { replica, offset }: Cursor, options: { isCommitted: boolean; hasRack: boolean }): void {
    const partition = led(link, replica)
    if (partition === undefined) return
    const [partitions, nowMs] = [this.#histories.partitions(), this.#nowMs]
    partitions.fetched(partition, link.clientId, offset, options.isCommitted, nowMs)
    // A consumer with a rack may go on at a follower (KIP-392), where the leader does not see its progress.
    if (!options.hasRack)
      partitions.positionsOf(partition).fetched(link.connection.remote.port, link.clientId, offset, nowMs)
  }

  fetchFailed(link: Link, { replica, offset }: Cursor): void {
    const partition = led(link, replica)
    if (partition) this.#histories.partitions().fetchFailed(partition, link.clientId, offset, this.#nowMs)
  }

  delivered(link: Link, { replica, offset }: Cursor): void {
    const partition = this.#broker.keepsReceipts() && led(link, replica)
    if (partition)
      this.#histories.partitions().served(partition, link.connection.remote.port, link.clientId, offset, this.#nowMs)
  }

  heard(link: Link, { groupId }: Member, step: 'join' | 'heartbeat', isAccepted: boolean): void {
    if (!isAccepted || link.isTool) return
    const [groups, nowMs] = [this.#histories.groups(), this.#nowMs]
    groups.heard(groupId, link.connection, this.#histories.clientOf(link, nowMs), nowMs)
    if (step === 'join') groups.joined(groupId, link.connection, link.clientId, nowMs)
  }

  left(link: Link, { groupId }: Member): void {
    const nowMs = this.#nowMs
    if (!link.isTool)
      this.#histories.groups().left(groupId, link.connection, this.#histories.clientOf(link, nowMs), nowMs)
  }

  lookedUp(link: Link, groupId: string, place: Place, offset: number): void {
    this.#sawOffset(link, groupId, place, offset, false)
  }

  committed(link: Link, place: Place, { groupId, memberId, offset, transactionalId }: Commit): void {
    this.#sawOffset(link, groupId, place, offset, memberId !== '' && transactionalId === undefined)
  }

  #sawOffset(
    link: Link,
    groupId: string,
    { topic, index: partition }: Place,
    offset: number,
    isOfMember: boolean,
  ): void {
    if (!link.isTool)
      this.#histories.groups().sawOffset(groupId, link.clientId, { topic, partition, offset }, this.#nowMs, isOfMember)
  }

  get #nowMs(): number {
    return this.#broker.clock.wallMs()
  }
}

const led = ({ isTool }: Link, replica: Partition | undefined): Partition | undefined =>
  replica?.isLeader && !isTool ? replica : undefined
