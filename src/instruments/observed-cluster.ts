import type { RequestLog } from '../api/activity/request-log.ts'
import type { System } from '../base/ports.ts'
import type { AppendListener } from '../replica/types.ts'
import type { ChaosTimeline } from './chaos-timeline.ts'
import type { ClusterView } from './cluster-view.ts'

/** The recording of a chaos run, as far as the nodes use it. `src/chaos` implements it. */
export interface Recording {
  readonly onAppend: AppendListener
  stop(): void
}

/** The access that a chaos run has to the nodes of this process. It stays valid when nodes are restarted. */
export interface ObservedCluster {
  readonly view: ClusterView
  readonly system: System
  readonly requests: RequestLog
  /** The current recording, which is told of every append on a leader. */
  recording: Recording | undefined
  /** Returns the course of the current or the last chaos run, for the console. */
  timeline?: () => ChaosTimeline | undefined
}
