import { RequestLog } from '../api/activity/request-log.ts'
import { InjectedFaults } from '../api/faults/faults.ts'
import { type AdjustableTime, REAL_TIME } from '../base/adjustable-time.ts'
import type { Logger } from '../base/logger.ts'
import type { Timers } from '../base/time.ts'
import type { NodeHooks } from '../node/hooks.ts'
import { type ActivityLog, activityOf, GroupEvents } from './activity.ts'
import { ClusterAdmin, type ClusterAdminOptions } from './cluster-admin.ts'
import type { TestControls } from './controls.ts'
import { Snapshots } from './snapshots.ts'
import { type SettableTime, testClock } from './test-clock.ts'

const DEFAULT_SNAPSHOT = 'default'

export interface TestControlsOptions extends ClusterAdminOptions {
  readonly faults: InjectedFaults
  readonly time: SettableTime
  readonly activityLog: ActivityLog
}

export function testControls({ faults, time, activityLog, ...options }: TestControlsOptions): TestControls {
  const state = new ClusterAdmin(options)
  const snapshots = new Snapshots(state, options.timers, time.shift)
  let last: Promise<unknown> = Promise.resolve()
  /** Runs one change of everything after the other. */
  const inTurn = (change: () => Promise<void>): Promise<void> => {
    const changed = last.then(change)
    last = changed.catch(() => {})
    return changed
  }
  const removeOldSegments = async () => {
    await Promise.all(options.nodes().map(({ logs }) => logs.cleaner.removeOldSegments()))
  }
  return {
    faults,
    clock: testClock(time, removeOldSegments),
    activity: activityOf(activityLog, () => options.nodes().flatMap(({ broker }) => broker ?? [])),
    messages: (topic) => state.messages(topic),
    waitForMessages: (...args) => state.waitForMessages(...args),
    waitForGroup: (...args) => state.waitForGroup(...args),
    moveLeader: (...args) => state.moveLeader(...args),
    reset: () =>
      inTurn(async () => {
        faults.clear()
        time.shift.steps = REAL_TIME
        await state.reset()
        activityLog.requests.clear()
        activityLog.groupEvents.clear()
      }),
    snapshot: (name = DEFAULT_SNAPSHOT) => inTurn(() => snapshots.take(name)),
    restore: (name = DEFAULT_SNAPSHOT) =>
      inTurn(async () => {
        faults.clear()
        await snapshots.restore(name)
      }),
  }
}

/** Warns about a fault that a test has set in vain. */
export const newFaults = (logger: Logger): InjectedFaults =>
  new InjectedFaults(({ description }) => logger.warn('no request met a fault', { fault: description }))

export const newActivityLog = (time: SettableTime): ActivityLog => ({
  requests: new RequestLog(),
  groupEvents: new GroupEvents(() => time.wallMs()),
})

export interface NodeHooksOptions {
  readonly faults: InjectedFaults
  readonly activityLog: ActivityLog
  readonly controls: TestControls
  readonly time: AdjustableTime
  /** Real timers, for the waits of HTTP requests. */
  readonly timers: Timers
}

/** Connects one node to the controls. */
export const nodeHooks = ({ faults, activityLog, controls, time, timers }: NodeHooksOptions): NodeHooks => ({
  faults,
  time,
  groupTime: time,
  requests: activityLog.requests,
  onGroupEvent: activityLog.groupEvents.add,
  loadControlsHandler: async (token) => {
    const { answerControls } = await import('./http-controls.ts')
    return (request) => answerControls(request, { controls, timers, token })
  },
})
