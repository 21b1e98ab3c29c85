import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { Controller } from '../../controller/controller.ts'

export interface ControllerRoleOptions {
  readonly logger: Logger
  /** Creates the controller for a new term, from the current metadata image. */
  make(): Controller
  /** Makes `controller` the active controller. It then appends the first metadata records of its term. */
  activate(controller: Controller): Promise<void>
  /**
   * Starts the task that rebalances replicas across brokers. The task runs until this node stops being the active
   * controller.
   */
  startRebalancing(controller: Controller): { stop(): void }
  /** Called if a controller's activation fails for a reason other than lost leadership. The node must then stop. */
  onFault(cause: unknown): void
}

/**
 * Holds this node's Controller while the node leads the quorum. A standby node has no Controller. A new Controller is
 * created each time the node becomes the leader, because the previous Controller may hold decisions that were never
 * committed and are no longer valid.
 */
export class ControllerRole {
  readonly #options: ControllerRoleOptions
  /** The number of times that this node has become the active controller since it started. */
  claims = 0
  #controller: Controller | undefined
  #rebalancing: { stop(): void } | undefined

  constructor(options: ControllerRoleOptions) {
    this.#options = options
  }

  get isActive(): boolean {
    return this.#controller !== undefined
  }

  /** The partitions whose election waits for absent replicas. Only the active controller knows them. */
  get waitingPartitions(): Controller['waitingPartitions'] {
    return this.#controller?.waitingPartitions ?? []
  }

  /** The active controller. Throws a ProtocolError with NOT_CONTROLLER if this node is not the active controller. */
  get controller(): Controller {
    if (this.#controller === undefined) throw new ProtocolError(ErrorCode.NOT_CONTROLLER)
    return this.#controller
  }

  /**
   * Creates and activates a Controller for this epoch. Call this method once this node leads the quorum and has applied
   * all metadata records of earlier epochs.
   */
  async claim(epoch: number): Promise<void> {
    const controller = this.#options.make()
    this.#controller = controller
    this.claims += 1
    this.#options.logger.debug('is the active controller', { epoch }, 'quorum-change')
    try {
      await this.#options.activate(controller)
      if (this.#controller === controller) this.#rebalancing = this.#options.startRebalancing(controller)
    } catch (error) {
      // A ProtocolError here means that this node has lost leadership. That is not a fault: the next leader activates
      // its own controller.
      if (!(error instanceof ProtocolError)) this.#options.onFault(error)
    }
  }

  resign(): void {
    const controller = this.#controller
    this.#controller = undefined
    this.#rebalancing?.stop()
    this.#rebalancing = undefined
    controller?.deactivate()
  }
}
