import type { FetchRequest, FetchResponse } from '../../protocol/api/01-fetch.ts'
import type { ListOffsetsRequest, ListOffsetsResponse } from '../../protocol/api/02-list-offsets.ts'
import type { AlterPartitionRequest, AlterPartitionResponse } from '../../protocol/api/56-alter-partition.ts'
import type { ErrorCode } from '../../protocol/errors.ts'
import type { BrokerEpoch } from '../base/brand.ts'

/** One partition of a Fetch response. */
export type PartitionAnswer = FetchResponse['responses'][number]['partitions'][number]

/**
 * A follower's connection to a leader. A call rejects if the connection breaks. It rejects with the NetworkError
 * ETIMEDOUT if no response arrives in time. After either failure the follower closes the connection and opens a new
 * one.
 */
export interface LeaderLink {
  /**
   * Sends a Fetch request to the leader. The response's records are in a pooled buffer that the next call reuses. See
   * base/slabs.ts for how to keep them longer.
   * @param version the Fetch version, chosen from the cluster's metadata.version so that every broker supports it
   */
  fetch(request: typeof FetchRequest.Input, version: number, timeoutMs: number): Promise<FetchResponse>
  listOffsets(request: typeof ListOffsetsRequest.Input, version: number): Promise<ListOffsetsResponse>
  /** Closes the connection. Pending calls reject. */
  close(): void
}

/** Opens connections to the inter-broker listeners of other brokers. */
export interface LeaderLinks {
  /** Connects to a broker at its current address. Rejects if the broker is not registered or cannot be reached. */
  connect(brokerId: number, timeoutMs: number): Promise<LeaderLink>
}

/** Connection to the active controller. */
interface AlterPartitionChannel {
  /**
   * Sends an AlterPartition request. Rejects if no response arrives, or if the controller does not support version 3 of
   * that API, as in Apache Kafka before 3.5.
   */
  alterPartition(request: typeof AlterPartitionRequest.Input): Promise<AlterPartitionResponse>
}

/** Connections for replication. Without them a replica manager supports only a replication factor of 1. */
export interface ReplicationPorts {
  readonly links: LeaderLinks
  readonly controller: AlterPartitionChannel
  /** Returns the epoch of this broker's registration, or -1 if the broker is not registered yet. */
  brokerEpoch(): BrokerEpoch
}

/**
 * A request to a transaction coordinator. It identifies a transaction, and lists the partitions that the producer is
 * about to write to.
 */
export interface TransactionPartitionsRequest {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[]
}

/**
 * Sends a partition leader's requests to transaction coordinators, on this broker or on others. Both methods resolve
 * with one error code for each partition, in the order of the request, and reject if the coordinator cannot be reached.
 * If the coordinator does not support verification (AddPartitionsToTxn before v4), all codes are NONE.
 */
export interface TransactionPartitions {
  /**
   * Adds partitions to the producer's transaction. Adding the first partition begins the transaction (KIP-890, part 2).
   */
  add(request: TransactionPartitionsRequest): Promise<readonly ErrorCode[]>
  /** Checks that the partitions are in the open transaction (KIP-890, part 1). */
  verify(request: TransactionPartitionsRequest): Promise<readonly ErrorCode[]>
}
