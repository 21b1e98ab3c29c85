// The facts in a broker's journal, as they travel to the tools. Each holds only what this one broker has seen. A Fetch
// names no group, so src/journal/event-builder.ts joins the journals of all brokers to find it.

import type { Denial } from './denial.ts'
import type { Offsets } from './offsets.ts'

export interface OfClient {
  readonly clientId: string
  /** Empty for a write from the broker's own process. */
  readonly host: string
  /** Tells the connections to one broker apart. */
  readonly connection: number
  /** Set for the console and the commands that only look, such as `doctor`. */
  readonly isTool?: true | undefined
}

export interface OfPartition {
  readonly topic: string
  readonly partition: number
}

interface OfMember {
  readonly groupId: string
  readonly memberId: string
}

export interface TopicPartitions {
  readonly topic: string
  readonly partitions: readonly number[]
}

/** A range that grows while writes or reads follow each other. `lastMs` is the time of the last one. */
interface Run extends Offsets {
  readonly lastMs: number
}

/** After a truncation another record may take an offset. With the leader epoch of its batch, an offset names one record. */
interface OfEpoch {
  readonly leaderEpoch?: number | undefined
}

interface OfProgram {
  /** The name and version that the connection has sent in ApiVersions (KIP-511). */
  readonly software?: string | undefined
}

/** Records that the broker has sent. `readsCommitted` is the isolation level of a Fetch. */
type Delivery = OfClient & OfPartition & Run & { readonly readsCommitted?: boolean | undefined }

export interface FactFields {
  connected: OfClient
  /** `wasUsed` is false if the connection has not written, read or joined a group. */
  disconnected: OfClient & { readonly wasUsed: boolean }
  wrote: OfClient &
    OfPartition &
    OfEpoch &
    Run & {
      readonly producerId?: number | undefined
      readonly transactionalId?: string | undefined
      /** Set for a retry of a batch that the log had already. */
      readonly isDuplicate?: true | undefined
    }
  refused: OfClient & {
    readonly api: string
    readonly error: string
    readonly message?: string | undefined
    readonly topic?: string | undefined
    readonly groupId?: string | undefined
    readonly transactionalId?: string | undefined
    readonly denial?: Denial | undefined
    readonly count: number
    readonly lastMs: number
  }
  /** `clientId` is set if the topic was created because this client asked for it. */
  'topic-created': {
    readonly topic: string
    readonly topicId: string
    readonly partitions: number
    readonly clientId?: string | undefined
  }
  'topic-grown': { readonly topic: string; readonly topicId: string; readonly partitions: number }
  'topic-deleted': { readonly topic: string; readonly topicId: string }
  /** Retention or DeleteRecords has moved the start of the leader's log to `end`. */
  removed: OfPartition & Offsets
  /** A test has called `clear()`. Its `activity` and the findings begin here. */
  cleared: Record<never, never>
  /** A change of the leader or the ISR. A leader of -1 is none. */
  replicas: OfPartition & {
    readonly topicId: string
    readonly partitionEpoch: number
    readonly leader: number
    readonly formerLeader: number
    readonly isr: readonly number[]
  }
  /** A member has `returned` if it is heard on a new connection or by a new coordinator, without having joined again. */
  assigned: OfClient &
    OfProgram &
    OfMember & {
      readonly cause: 'joined' | 'rebalanced' | 'returned'
      readonly assignment: readonly TopicPartitions[]
      /** The number of further partitions of a very large assignment. */
      readonly omitted?: number | undefined
      /** Its topics, if it names a few, and the size of its group. A topic that does not exist has 0 partitions. */
      readonly subscription?:
        | {
            readonly topics: readonly { readonly topic: string; readonly partitions: number }[]
            readonly members: number
          }
        | undefined
    }
  /** A member that has `disconnected` stays in its group until it is `expelled`. */
  departed: OfMember & {
    readonly clientId: string
    readonly how: 'left' | 'disconnected' | 'expelled'
    readonly reason?: string | undefined
  }
  /** The answer to an OffsetFetch. The offset is -1 without a commit. A repeat follows no new assignment. */
  'looked-up': OfClient &
    OfPartition & { readonly groupId: string; readonly offset: number; readonly isRepeat?: true | undefined }
  /** The first Fetch of a partition on a connection, or one that does not continue at `was`. */
  began: OfClient &
    OfProgram &
    OfPartition & {
      readonly offset: number
      readonly was?: number | undefined
      readonly logStart: number
      readonly logEnd: number
      /** Whether the offset was the end of the log, when the client asked for that or now. */
      readonly isEnd: boolean
    }
  /**
   * A connection that reads the partition has asked for an offset. If it begins anew just where it `was`, its next Fetch
   * shows no sign of that.
   */
  listed: FactFields['began']
  /** Only a share group is named by its requests. */
  received: Delivery & OfEpoch & { readonly groupId?: string | undefined }
  /** A connection keeps fetching at `start`, and has got that record `count` more times. */
  repeated: Delivery & { readonly count: number }
  /** With a `transactionalId`, the commit takes effect only if that transaction commits. */
  committed: OfClient &
    OfPartition &
    OfMember & {
      readonly offset: number
      /** If the entry stands for several commits, this is the last but one. */
      readonly previous?: number | undefined
      readonly transactionalId?: string | undefined
    }
  acknowledged: OfClient &
    OfPartition &
    Run & { readonly groupId: string; readonly outcome: 'accepted' | 'released' | 'rejected' }
  transaction: {
    readonly transactionalId: string
    /** A producer that has `initialized` the id has aborted the transaction that was open. */
    readonly outcome: 'initialized' | 'committed' | 'aborted' | 'timed out'
    readonly clientId?: string | undefined
  }
}

export type Fact<Kind extends keyof FactFields = keyof FactFields> = {
  [One in Kind]: { readonly kind: One } & FactFields[One]
}[Kind]

/** A fact in a journal. An entry that has grown keeps its `id`, and is sent again with a higher `revision`. */
export type Entry<Kind extends keyof FactFields = keyof FactFields> = Fact<Kind> & {
  readonly id: number
  readonly revision: number
  readonly atMs: number
}

/** The entries that have changed after some revision. */
export interface JournalPage {
  /** Changes when the broker starts again, or a test resets it. Revisions then begin again. */
  readonly journalId: string
  readonly sinceMs: number
  readonly nowMs: number
  /** False if the broker leaves out connections, writes, reads and commits, as in production. */
  readonly hasTraffic: boolean
  /** The entries that were dropped for lack of room. None of them is newer than `untilMs` or `revision`. */
  readonly forgotten: { readonly count: number; readonly untilMs: number; readonly revision: number }
  readonly entries: readonly Entry[]
  /** The revision to ask with next. */
  readonly revision: number
  readonly hasMore: boolean
}
