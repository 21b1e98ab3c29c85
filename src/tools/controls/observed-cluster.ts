import type { RequestLog } from '../../api/activity/request-log.ts'
import type { Facts } from '../../api/witness/facts.ts'
import type { System } from '../../base/ports.ts'
import type { AppendListener } from '../../replica/types.ts'
import type { ClusterView } from '../local-cluster/cluster-view.ts'
import type { ChaosTimeline } from './chaos-timeline.ts'
import type { Journals } from './journals.ts'

/**
 * The interface through which the nodes report to the recorder of a chaos run (a test that injects failures).
 * `src/tools/chaos` implements it.
 */
export interface Recording {
  readonly onAppend: AppendListener
  readonly listener: Facts
  stop(): void
}

/**
 * The interface through which a chaos run (a test that injects failures) observes the nodes of this process. An
 * instance stays valid when nodes are restarted.
 */
export interface ObservedCluster {
  readonly view: ClusterView
  readonly system: System
  readonly requests: RequestLog
  readonly journals: Journals
  /**
   * The recorder that is notified whenever a partition leader appends records. This field is set only during a chaos
   * run (a test that injects failures).
   */
  recording: Recording | undefined
  /**
   * Returns the timeline of the most recent chaos run (a test that injects failures), for display in the web console.
   */
  timeline?: () => ChaosTimeline | undefined
}
