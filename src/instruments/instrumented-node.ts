import { AdjustableTime } from '../base/adjustable-time.ts'
import type { Logger } from '../base/logger.ts'
import type { System } from '../base/ports.ts'
import type { NodeSetup } from '../node/config/options.ts'
import { Node } from '../node/node.ts'
import type { TestControls } from './controls.ts'
import { newActivityLog, newFaults, nodeHooks, testControls } from './test-controls.ts'

export interface InstrumentedNodeOptions {
  readonly logger: Logger
  /** Gets the warnings about faults that no request has met. Default: `logger`. */
  readonly warnings?: Logger
  onFatal(error: Error): void
}

/** Creates a node together with the test controls for this node alone. */
export function instrumentedNode(
  system: System,
  setup: NodeSetup,
  { logger, warnings = logger, onFatal }: InstrumentedNodeOptions,
): { readonly node: Node; readonly controls: TestControls } {
  const { timers } = system
  const time = new AdjustableTime(system)
  const shared = { time, timers, faults: newFaults(warnings), activityLog: newActivityLog(time) }
  const controls = testControls({
    ...shared,
    topics: () => setup.topics,
    nodes: () => (node.components ? [node.components] : []),
  })
  const node: Node = new Node(system, { ...setup, hooks: nodeHooks({ ...shared, controls }) }, logger, onFatal)
  return { node, controls }
}
