import type { DiskError } from '../../base/disk.ts'
import type { Logger } from '../../base/logger.ts'
import type { Log, LogOptions } from '../log.ts'
import type { LogConfig } from '../log-config.ts'
import type { LogEnvironment } from '../shared/environment.ts'
import type { Checkpoints } from './checkpoints.ts'
import type { DirInfo, LogDirs } from './log-dirs.ts'
import type { LogTable } from './log-table.ts'
import type { RetiredLogs, Retirement } from './retired-logs.ts'
import type { StrayLogs } from './stray-logs.ts'
import type { TopicIdRepair } from './topic-ids.ts'

/** What the creation, the loading and the moves of logs need of the log manager. */
export interface Host {
  readonly environment: LogEnvironment
  readonly checkpoints: Checkpoints
  readonly logger: Logger
  readonly table: LogTable
  readonly config: LogConfig
  readonly dirs: LogDirs
  readonly retired: RetiredLogs
  readonly strays: StrayLogs
  readonly topicIds: TopicIdRepair
  logOptions(dir: string): Omit<LogOptions, 'topic' | 'partition' | 'topicId' | 'config'>
  /** Adds the config with which stored logs are opened. */
  optionsOf(dir: string): Omit<LogOptions, 'topic' | 'partition' | 'topicId'>
  producerExpirationMs(): number
  retire(log: Log, kind: Retirement): void
  dirOf(log: Log): DirInfo | undefined
  guardDir(dir: string, action: () => void): void
  failDir(dir: string, error: DiskError): void
}
