import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { Node } from '../../node/node.ts'
import { type SetupWithBackup, withInitialData } from '../initial-data/initial-data.ts'
import type { TestControls } from './controls.ts'
import { Instruments } from './instruments.ts'

export interface InstrumentedNodeOptions {
  readonly logger: Logger
  /**
   * The logger that warns a test's author of likely mistakes, such as an injected fault that matched no request, or a
   * `waitForMessages` call that was left pending. Defaults to `logger`.
   */
  readonly warnings?: Logger
  readonly waitTimeoutMs?: number | undefined
  onFatal(error: Error): void
}

export interface InstrumentedNode {
  readonly node: Node
  readonly controls: TestControls
  /** Removes the injected faults, rejects the test's pending waits, and stops the node. */
  stop(): Promise<void>
}

/** Creates a single node, together with the API through which a test controls that node. */
export function instrumentedNode(
  system: System,
  setup: SetupWithBackup,
  { logger, warnings = logger, waitTimeoutMs, onFatal }: InstrumentedNodeOptions,
): InstrumentedNode {
  const instruments = new Instruments(system, {
    logger: warnings,
    waitTimeoutMs,
    formats: setup.formats,
    dataDirs: setup.dataDirs,
    initialData: () => setup,
    nodes: () => (node.components ? [node.components] : []),
  })
  const hooks = instruments.hooksOf(system)
  const node: Node = new Node(system, { ...withInitialData(setup, system, warnings), hooks }, logger, onFatal)
  const stop = () => {
    instruments.close()
    return node.stop()
  }
  return { node, controls: instruments.controls, stop }
}
