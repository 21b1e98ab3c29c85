import type { RequestLog } from '../api/activity/request-log.ts'
import type { System } from '../base/ports.ts'
import type { AppendListener } from '../replica/types.ts'
import type { ChaosTimeline } from './chaos-timeline.ts'
import type { ClusterView } from './cluster-view.ts'

/**
 * The interface through which the nodes report to the recorder of a chaos run (a test that injects failures).
 * `src/chaos` implements it.
 */
export interface Recording {
  readonly onAppend: AppendListener
  stop(): void
}

/**
 * The interface through which a chaos run observes the nodes of this process. It stays valid when nodes are restarted.
 */
export interface ObservedCluster {
  readonly view: ClusterView
  readonly system: System
  readonly requests: RequestLog
  /**
   * The recorder of the current chaos run, if there is one. It is notified whenever a partition leader appends records.
   */
  recording: Recording | undefined
  /** Returns the timeline of the current or the last chaos run, which the web console shows. */
  timeline?: () => ChaosTimeline | undefined
}
