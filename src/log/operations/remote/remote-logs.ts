import { ErrorCode, ProtocolError } from '../../../../protocol/errors.ts'
import type { TieredPartition } from '../../../../protocol/observations.ts'
import type { Int64 } from '../../../../protocol/records/integers.ts'
import type { Log } from '../../log.ts'
import type { FetchSlice, FoundRecord, ReadOptions } from '../read/log-read.ts'
import type { RemoteHistory } from './remote-part.ts'

/** The records that tiered storage keeps for the logs of a broker (KIP-405). Promises reject with a ProtocolError. */
export interface RemoteLogs {
  /** Returns the offset up to which the store is known to have all local records of the log. */
  uploadedEnd(log: Log): number
  /** The highest offset that was uploaded, even if it is deleted by now, or -1. */
  lastUploaded(log: Log): number
  /** Resolves when the uploads of other brokers are known. */
  refresh(log: Log): Promise<void>
  read(log: Log, options: ReadOptions): Promise<FetchSlice>
  /** Searches the records below the local log start offset. */
  offsetForTimestamp(log: Log, timestamp: Int64, timeoutMs?: number): Promise<FoundRecord | undefined>
  /** Finds the place at which a follower continues after OFFSET_MOVED_TO_TIERED_STORAGE. */
  historyFor(log: Log, leader: { readonly leader: number; readonly leaderEpoch: number }): Promise<RemoteHistory>
  /** Begins to compare a new leader's log with the store, and then clears `awaitsStore`. Returns false without a store. */
  compareEnd(log: Log): boolean
  /** Notes the log start offset in the store, if that succeeds in a moment. It never rejects. */
  noteStart(log: Log): Promise<void>
}

const NO_STORE = 'the records are in tiered storage, which is off on this broker: start it with --tiered-storage'

const refuse = () => Promise.reject(new ProtocolError(ErrorCode.KAFKA_STORAGE_ERROR, NO_STORE))

/** A broker without a store keeps the start of a tiered log and its local segments, and fails reads below those. */
export const NO_REMOTE_LOGS: RemoteLogs = {
  uploadedEnd: (log) => log.localLogStartOffset,
  lastUploaded: (log) => log.localLogStartOffset - 1,
  refresh: refuse,
  read: refuse,
  offsetForTimestamp: refuse,
  historyFor: refuse,
  compareEnd: () => false,
  async noteStart() {},
}

/** Describes the logs whose older records a broker without a store cannot read. */
export const statusWithoutStore = (logs: Iterable<Log>, atMs: number): TieredPartition[] =>
  [...logs]
    .filter((log) => log.logStartOffset < log.localLogStartOffset)
    .map(({ topic, partition, logStartOffset: offset }) => {
      const readFailure = { offset, reason: NO_STORE, atMs }
      return { topic, partition, lagBytes: 0, lagSegments: 0, readFailure }
    })
