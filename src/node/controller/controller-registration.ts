import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { System } from '../../base/ports.ts'
import { randomUuid } from '../../base/random.ts'
import { METADATA_VERSION } from '../../metadata/features.ts'
import type { MetadataImage, VersionRange } from '../../metadata/image.ts'
import type { OpenListener } from '../../net/server.ts'
import type { ControllerChannel } from '../controller-channel.ts'
import { registeredFeatures, registeredListeners } from '../registration-fields.ts'

/** Time limit of a registration request; the same as in Apache Kafka. */
const TIMEOUT_MS = 5000
const RETRY_MS = 1000

export interface ControllerRegistrationOptions {
  readonly nodeId: number
  readonly system: Pick<System, 'random' | 'timers'>
  readonly channel: ControllerChannel
  readonly features: ReadonlyMap<string, VersionRange>
  listeners(): readonly OpenListener[]
}

/** Registers this controller's listeners and supported features with the active controller (KIP-919). */
export class ControllerRegistration {
  readonly #options: ControllerRegistrationOptions
  readonly #incarnationId: string
  #sending = false

  constructor(options: ControllerRegistrationOptions) {
    this.#options = options
    this.#incarnationId = randomUuid(options.system.random)
  }

  /**
   * Registers this controller if the metadata does not yet show its current incarnation. Call it with every new
   * metadata image.
   */
  apply({ cluster, features }: MetadataImage): void {
    const { nodeId } = this.#options
    if (features.metadataVersion < METADATA_VERSION.CONTROLLER_REGISTRATION) return
    if (cluster.controllers.get(nodeId)?.incarnationId !== this.#incarnationId) void this.#register()
  }

  async #register(): Promise<void> {
    if (this.#sending) return
    this.#sending = true
    const { channel, system } = this.#options
    const accepted = await channel
      .send(API_KEY.CONTROLLER_REGISTRATION, this.#request(), { timeoutMs: TIMEOUT_MS })
      .then(({ errorCode }) => errorCode === ErrorCode.NONE)
      .catch((error: unknown) => {
        if (error instanceof ProtocolError) return false
        throw error
      })
    if (accepted) this.#sending = false
    // The registration is retried unless the channel is closed, which means that the node is stopping.
    else if (!channel.isClosed) {
      system.timers.after(RETRY_MS, () => {
        this.#sending = false
        void this.#register()
      })
    }
  }

  #request() {
    const { nodeId, listeners, features } = this.#options
    return {
      controllerId: nodeId,
      incarnationId: this.#incarnationId,
      zkMigrationReady: false,
      listeners: registeredListeners(listeners()),
      features: registeredFeatures(features),
    }
  }
}
