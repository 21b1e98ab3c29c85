import type { Clock } from '../../base/time.ts'
import type { Partition } from '../../replica/partition.ts'
import type { Commit, Cursor, Facts, Link, Member, Place } from '../witness/facts.ts'
import type { ClientHistory } from './clients.ts'
import type { GroupHistories } from './groups.ts'
import type { PartitionHistories } from './partitions.ts'
import type { FetchOptions, IsOpen } from './positions.ts'

/** A reset replaces the histories. */
interface Histories {
  clientOf(link: Link): ClientHistory
  groups(): GroupHistories
  partitions(): PartitionHistories
}

/** Enters what the witness tells of consumers into the histories of groups and partitions. Tools are left out. */
export class Consumers implements Facts {
  readonly #histories: Histories
  readonly #clock: Clock
  readonly #open = new Set<number>()

  constructor(histories: Histories, clock: Clock) {
    this.#histories = histories
    this.#clock = clock
  }

  connected({ number }: Link): void {
    this.#open.add(number)
  }

  disconnected({ number }: Link): void {
    this.#open.delete(number)
  }

  readonly isOpen: IsOpen = (connection) => this.#open.has(connection)

  fetching(link: Link, { replica, offset }: Cursor, options: FetchOptions): void {
    const partition = led(link, replica)
    if (partition) this.#histories.partitions().positionsOf(partition).fetched(link, offset, options, this.#nowMs)
  }

  fetchFailed(link: Link, { replica, offset }: Cursor): void {
    const partition = led(link, replica)
    if (partition) this.#histories.partitions().fetchFailed(partition, link, offset, this.#nowMs)
  }

  heard(link: Link, { groupId }: Member, step: 'join' | 'heartbeat', isAccepted: boolean): void {
    if (!isAccepted || link.isTool) return
    const [groups, nowMs] = [this.#histories.groups(), this.#nowMs]
    groups.heard(groupId, link.connection, this.#histories.clientOf(link), nowMs)
    if (step === 'join') groups.joined(groupId, link.connection, link.clientId, nowMs)
  }

  left(link: Link, { groupId }: Member): void {
    const nowMs = this.#nowMs
    if (!link.isTool) this.#histories.groups().left(groupId, link.connection, this.#histories.clientOf(link), nowMs)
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
    if (!link.isTool) this.#histories.groups().sawOffset(groupId, { topic, partition, offset }, this.#nowMs, isOfMember)
  }

  get #nowMs(): number {
    return this.#clock.wallMs()
  }
}

const led = ({ isTool }: Link, replica: Partition | undefined): Partition | undefined =>
  replica?.isLeader && !isTool ? replica : undefined
