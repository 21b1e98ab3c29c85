import type { InjectedFaults } from '../api/faults/faults.ts'
import { AdjustableTime, ClockShift } from '../base/adjustable-time.ts'
import type { KillableSystem } from '../base/killable-system.ts'
import type { Logger } from '../base/logger.ts'
import type { System } from '../base/ports.ts'
import type { TopicToCreate } from '../node/config/config-sources.ts'
import type { NodeHooks } from '../node/hooks.ts'
import type { NodeComponents } from '../node/node-components.ts'
import type { ActivityLog } from './activity.ts'
import type { TestControls } from './controls.ts'
import { newActivityLog, newFaults, nodeHooks, testControls } from './test-controls.ts'

export interface ClusterControlsOptions {
  /** For warnings about faults that no request has met. */
  readonly logger: Logger
  /** Topics that exist after a reset. */
  topics(): readonly TopicToCreate[]
  /** Returns the running nodes. */
  nodes(): readonly NodeComponents[]
}

/** Controls all nodes of a cluster together: they share faults and time. */
export class ClusterControls {
  readonly controls: TestControls
  readonly #faults: InjectedFaults
  readonly #activityLog: ActivityLog
  readonly #times = new Map<KillableSystem, AdjustableTime>()
  readonly #shift = new ClockShift()

  constructor({ clock, timers }: System, { logger, ...options }: ClusterControlsOptions) {
    this.#faults = newFaults(logger)
    const time = {
      shift: this.#shift,
      wallMs: () => clock.wallMs() + this.#shift.aheadMs,
      advance: (ms: number) => {
        this.#shift.add(ms, clock.wallMs())
        this.#runDue()
      },
    }
    this.#activityLog = newActivityLog(time)
    this.controls = testControls({ ...options, timers, time, faults: this.#faults, activityLog: this.#activityLog })
  }

  /** Connects the node that runs on `system` to the controls. */
  hooksOf(system: KillableSystem): NodeHooks {
    const time = new AdjustableTime(system, this.#shift)
    this.#times.set(system, time)
    const { controls } = this
    return nodeHooks({ time, timers: system.timers, faults: this.#faults, activityLog: this.#activityLog, controls })
  }

  #runDue(): void {
    for (const [system, time] of this.#times) {
      if (system.alive) time.runDue()
      else this.#times.delete(system)
    }
  }
}
