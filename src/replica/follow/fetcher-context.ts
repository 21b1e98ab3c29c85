import type { Logger } from '../../base/logger.ts'
import type { Clock, Timers } from '../../base/time.ts'
import type { ReplicaConfig } from '../config.ts'
import type { LogWriter } from '../log-writer.ts'
import type { Partition } from '../partition.ts'
import type { ReplicationPorts } from '../ports.ts'
import type { PeerReader } from '../repair/peer-reader.ts'
import type { ReplicationTraffic } from '../replication-traffic.ts'
import type { DivergenceListener } from '../types.ts'

export interface FetcherContext {
  readonly brokerId: number
  /** The broker's configuration. Some values change at runtime, so they must be read at each use. */
  readonly config: ReplicaConfig
  readonly clock: Clock
  readonly timers: Timers
  readonly writer: LogWriter
  readonly ports: ReplicationPorts
  readonly peers: PeerReader
  readonly traffic: ReplicationTraffic
  readonly logger: Logger
  metadataVersion(): number
  /** Called when a follower's high watermark or log start offset moved, or its log was truncated. */
  changed(partition: Partition): void
  readonly onDivergence?: DivergenceListener | undefined
  /** Called when the replication of a partition has failed. Replication resumes in the next leader epoch. */
  failed(partition: Partition): void
  refused(): void
}
