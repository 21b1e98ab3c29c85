import type { DiskError } from '../../base/disk.ts'
import type { Logger } from '../../base/logger.ts'
import type { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { Log, LogOptions } from '../log.ts'
import type { LogConfig } from '../log-config.ts'
import type { LogEnvironment } from '../shared/environment.ts'
import type { Checkpoints } from './checkpoints.ts'
import type { DirInfo, LogDirs } from './log-dirs.ts'
import type { LogTable } from './log-table.ts'
import type { RetiredLogs, Retirement } from './retired-logs.ts'
import type { StrayLogs } from './stray-logs.ts'
import type { TopicIdRepair } from './topic-ids.ts'

/** What all parts of the log manager share. */
export interface HostCore {
  readonly environment: LogEnvironment
  /** Unlike the logger of the environment, it gathers no lines. */
  readonly logger: Logger
  /** The broker's configuration. Keys that can change at runtime are read at each use. */
  readonly config: LogConfig
  readonly tasks: Scheduler
  readonly table: LogTable
  readonly dirs: LogDirs
  failDir(dir: string, error: DiskError): void
}

/** What the creation, the loading and the moves of logs need besides. */
export interface Host extends HostCore {
  readonly checkpoints: Checkpoints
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
}
