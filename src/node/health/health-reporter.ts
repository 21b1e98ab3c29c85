import type { BrokerHealth, SteppedBack } from '../../../protocol/api/63-broker-heartbeat.ts'
import { stepBackCause } from '../../../protocol/observations.ts'
import type { Logger } from '../../base/logger.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'
import { brokerAddress } from '../broker/broker-client.ts'
import type { ClientReferral } from '../broker/client-referral.ts'
import type { NodeResources } from '../node-resources.ts'
import type { DiskWatch } from './disk-watch.ts'

const CONNECT_MS = 2000
/** A broker that has stepped back gets this long to find its successors in the metadata. */
const METADATA_MS = 1000
const MAX_INT32 = 2 ** 31 - 1

interface Parts {
  readonly disks: DiskWatch
  readonly replicas: ReplicaManager
  readonly referral: ClientReferral
}

/** A broker's side of stepping back: what its heartbeats report, and what it does with the answer (ADR 27). */
export class HealthReporter {
  /** The broker that has stepped back, as the controller last said. */
  steppedBack: SteppedBack | null = null
  /** How often this broker has stepped back. */
  stepBacks = 0
  readonly #resources: NodeResources
  readonly #parts: Parts
  readonly #nodeId: number
  readonly #logger: Logger
  readonly #tasks: Scheduler
  #isReporting = false
  /** The result of the last connection to an unreachable broker. */
  #contact: { readonly brokerId: number; readonly isReached: boolean } | undefined
  #isConnecting = false
  #handOverOffset = -1

  constructor(resources: NodeResources, parts: Parts) {
    this.#resources = resources
    this.#parts = parts
    this.#nodeId = resources.live.values['node.id']
    this.#logger = resources.logger.child({}, 'odradek.broker')
    this.#tasks = new Scheduler(resources.system.timers)
  }

  /** Call it when the broker serves: until then its followers cannot reach it. */
  start(): void {
    this.#isReporting = this.#resources.live.values['odradek.step.back.enable']
  }

  close(): void {
    this.#isReporting = false
    this.#tasks.stop()
  }

  report(): BrokerHealth | null {
    const { probes } = this.#parts.disks
    const [slowest] = probes.toSorted((one, other) => other.lowMs - one.lowMs)
    if (!this.#isReporting || slowest === undefined) return null
    const contacts = this.#parts.replicas.fetchers?.contacts() ?? new Map<number, boolean>()
    if (this.#contact && !contacts.has(this.#contact.brokerId))
      contacts.set(this.#contact.brokerId, this.#contact.isReached)
    return {
      lowDiskMs: Math.min(slowest.lowMs, MAX_INT32),
      highDiskMs: Math.min(Math.max(...probes.map(({ highMs }) => highMs)), MAX_INT32),
      slowDir: slowest.isSlow ? slowest.volume.dir : '',
      fullDir: probes.find(({ volume }) => volume.isFull)?.volume.dir ?? '',
      isNearlyFull: probes.some(({ volume }) => volume.isNearlyFull),
      reached: [...contacts.keys()].filter((id) => contacts.get(id)),
      unreached: [...contacts.keys()].filter((id) => !contacts.get(id)),
      steppedBack: this.steppedBack,
    }
  }

  apply(steppedBack: SteppedBack | null): void {
    if (this.#tasks.isStopped) return
    const wasOwn = this.steppedBack?.brokerId === this.#nodeId
    this.steppedBack = steppedBack
    this.#parts.replicas.setSteppedBack(steppedBack?.brokerId)
    if (steppedBack?.brokerId === this.#nodeId) {
      this.#stepBack(steppedBack, wasOwn)
      return
    }
    if (wasOwn) this.#logger.info('this broker takes up its work again')
    if (steppedBack?.reason === 'unreachable') void this.#tryToReach(steppedBack.brokerId)
    else this.#contact = undefined
  }

  #stepBack(steppedBack: SteppedBack, isKnown: boolean): void {
    if (!isKnown) {
      this.stepBacks++
      this.#logger.warn(`this broker hands its partitions over: ${stepBackCause(steppedBack)}`, undefined, 'step-back')
    }
    if (steppedBack.metadataOffset <= this.#handOverOffset) return
    this.#handOverOffset = steppedBack.metadataOffset
    this.#tasks.after(METADATA_MS, () => this.#referClientsIfOutdated())
  }

  /**
   * A voter whose syncs hang stops following the metadata log. It would name itself as the leader for ever, and take
   * records that no follower copies.
   */
  #referClientsIfOutdated(): void {
    const { referral, replicas } = this.#parts
    const isOutdated = () => replicas.image.offset < this.#handOverOffset
    if (isOutdated()) referral.referWhile(isOutdated, 'it has stepped back, and does not follow the metadata log')
  }

  /** No follower fetches from a broker that leads nothing, so only a connection shows that it is reachable again. */
  async #tryToReach(brokerId: number): Promise<void> {
    if (this.#isConnecting) return
    this.#isConnecting = true
    this.#contact ??= { brokerId, isReached: false }
    const { connectors, listeners, quorum } = this.#resources
    const connect = async () => {
      const address = brokerAddress(quorum.loader.image, brokerId, listeners.interBroker)
      const limits = { connectTimeoutMs: CONNECT_MS, requestTimeoutMs: CONNECT_MS }
      const peer = await connectors.toBrokers.connect(address, { clientId: `broker-${this.#nodeId}-admin`, ...limits })
      peer.close()
      return true
    }
    this.#contact = { brokerId, isReached: await connect().catch(() => false) }
    this.#isConnecting = false
  }
}
