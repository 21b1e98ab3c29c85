import type { BrokerRegistrationRequest } from '../../../protocol/api/62-broker-registration.ts'
import type { BrokerHealth, BrokerHeartbeatResponse, SteppedBack } from '../../../protocol/api/63-broker-heartbeat.ts'
import { API_KEY } from '../../../protocol/api/index.ts'
import { ErrorCode, errorName, ProtocolError } from '../../../protocol/errors.ts'
import { ExpectedError } from '../../../protocol/expected-error.ts'
import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { randomUuid } from '../../base/random.ts'
import { Scheduler } from '../../base/scheduling/scheduler.ts'
import type { Timer } from '../../base/time.ts'
import { pause } from '../../base/time.ts'
import type { LogEnd } from '../../controller/most-complete.ts'
import type { VersionRange } from '../../metadata/image.ts'
import type { OpenListener } from '../../net/server.ts'
import type { ControllerChannel } from '../controller-channel.ts'
import { registeredFeatures, registeredListeners } from '../registration-fields.ts'

/**
 * The heartbeat interval during startup, until the broker is unfenced. Apache Kafka returns to the normal interval
 * earlier, as soon as the broker has caught up with the metadata.
 */
const STARTING_HEARTBEAT_MS = 10
const FIRST_REGISTRATION_RETRY_MS = 100
const LAST_REGISTRATION_RETRY_MS = 1000
/** A controlled shutdown is given up if no controller answers for this long. */
const NO_CONTROLLER_MS = 3000
/**
 * The heartbeat interval at the start of a controlled shutdown, as in Apache Kafka. It is short, so that the broker
 * learns quickly that it may stop.
 */
const FIRST_SHUTDOWN_INTERVAL_MS = 50
/**
 * During a controlled shutdown, the heartbeat interval doubles after each heartbeat, up to this maximum. The broker
 * backs off because each of these heartbeats makes the controller scan all partitions.
 */
const LAST_SHUTDOWN_INTERVAL_MS = 500

/**
 * The states of a broker, numbered as in Kafka's BrokerState. A broker is STARTING while it registers and catches up
 * with the metadata, and RUNNING once it is unfenced. It enters PENDING_CONTROLLED_SHUTDOWN when a controlled shutdown
 * begins. SHUTTING_DOWN can follow any state.
 */
const BROKER_STATE = {
  NOT_RUNNING: 0,
  STARTING: 1,
  RECOVERY: 2,
  RUNNING: 3,
  PENDING_CONTROLLED_SHUTDOWN: 6,
  SHUTTING_DOWN: 7,
} as const
export type BrokerState = (typeof BROKER_STATE)[keyof typeof BROKER_STATE]

export interface LifecycleOptions {
  readonly system: Pick<System, 'timers' | 'random' | 'clock'>
  readonly logger: Logger
  readonly channel: ControllerChannel
  readonly config: {
    readonly 'broker.heartbeat.interval.ms': number
    readonly 'broker.session.timeout.ms': number
    readonly 'initial.broker.registration.timeout.ms': number
  }
  readonly nodeId: number
  readonly clusterId: string
  readonly features: ReadonlyMap<string, VersionRange>
  readonly rack: string | null
  /** Ids of all log directories (KIP-858). */
  readonly logDirs: readonly string[]
  maxReplicas?(): number
  /** The broker epoch from this broker's previous run, or -1 if that run did not end in a clean shutdown (KIP-966). */
  previousBrokerEpoch(): bigint
  /** Returns the offset of the last metadata record that the broker has applied. */
  metadataOffset(): number
  /** Returns the ids of the log directories that have failed since the broker started. */
  offlineLogDirs(): readonly string[]
  /** Returns the ids of log directories that must not get new replicas (KIP-1066). */
  cordonedLogDirs(): readonly string[]
  /** Describes this broker's logs of the partitions without a leader. */
  logEnds(): LogEnd[]
  health(): BrokerHealth | null
  /** Called with each answer of the controller. */
  onSteppedBack(broker: SteppedBack | null): void
}

type HeartbeatResponse = { errorCode: number } & Partial<BrokerHeartbeatResponse>

/**
 * The error codes after which retrying is pointless, because the configuration or the data of this node does not fit
 * the cluster.
 */
const FINAL_ERRORS: readonly number[] = [
  ErrorCode.INCONSISTENT_CLUSTER_ID,
  ErrorCode.UNSUPPORTED_VERSION,
  ErrorCode.INVALID_REGISTRATION,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
]

class RegistrationError extends ExpectedError {
  override name = 'RegistrationError'
}

/** Registers a broker with the controller, sends its heartbeats, and does its controlled shutdown (KIP-631). */
export class BrokerLifecycle {
  readonly #options: LifecycleOptions
  readonly #incarnationId: string
  #state: BrokerState = BROKER_STATE.NOT_RUNNING
  #epoch = -1n
  #fenced = true
  #timer: Timer | undefined
  #answerCheck: Timer | undefined
  #reporting = false
  /** True if the heartbeat in flight lacks something that the controller should know now. */
  #isOutdated = false
  #shutdownIntervalMs = FIRST_SHUTDOWN_INTERVAL_MS
  /** Error of the last heartbeat. */
  #lastError: number = ErrorCode.NONE
  /**
   * Whether a controller has answered a heartbeat since the last check. A controlled shutdown checks this periodically,
   * so that it does not keep waiting for an unreachable controller.
   */
  #isAnswered = false
  /**
   * Whether the broker is ready to be unfenced. While this flag is false, heartbeats ask the controller to fence the
   * broker. At startup, the flag stays false until the broker has applied the metadata log.
   */
  #isReady = false
  #onCaughtUp: (() => void) | undefined
  #onUnfenced: (() => void) | undefined
  #onMayStop: (() => void) | undefined

  constructor(options: LifecycleOptions) {
    this.#options = options
    this.#incarnationId = randomUuid(options.system.random)
  }

  get state(): BrokerState {
    return this.#state
  }

  /** The broker epoch, or -1 before the broker has registered. */
  get epoch(): bigint {
    return this.#epoch
  }

  get isFenced(): boolean {
    return this.#fenced
  }

  /**
   * Registers the broker with the controller, and waits until the registration appears in the broker's own metadata.
   * Until then the metadata is stale, and may wrongly show this broker as a partition's leader. Rejects if the cluster
   * does not accept the broker.
   */
  async register(listeners: readonly OpenListener[]): Promise<void> {
    this.#state = BROKER_STATE.STARTING
    this.#epoch = await this.#register(listeners)
    const caughtUp = new Promise<void>((resolve) => {
      this.#onCaughtUp = resolve
    })
    void this.#report()
    await caughtUp
  }

  /**
   * Asks the controller to unfence this broker, and resolves when the broker is unfenced. Call this method only after
   * the broker has applied its metadata image.
   */
  async unfence(): Promise<void> {
    this.#isReady = true
    const unfenced = new Promise<void>((resolve) => {
      this.#onUnfenced = resolve
    })
    void this.#report()
    await unfenced
  }

  /** Sends a heartbeat immediately, for example to report a failed log directory. */
  reportNow(): void {
    if (this.#state === BROKER_STATE.RUNNING) void this.#report()
  }

  /**
   * Performs a controlled shutdown, in which the controller moves partition leadership to other brokers. Resolves when
   * the controller allows the broker to stop, or after `timeoutMs`. The broker must serve requests until then.
   *
   * @param atOnce true if no other broker can take over. The first heartbeat then asks the controller to fence this
   *   broker.
   */
  async controlledShutdown(timeoutMs: number, { atOnce = false } = {}): Promise<void> {
    if (this.#epoch < 0n || this.#state === BROKER_STATE.SHUTTING_DOWN) return
    this.#state = BROKER_STATE.PENDING_CONTROLLED_SHUTDOWN
    const mayStop = new Promise<void>((resolve) => {
      this.#onMayStop = resolve
    })
    const scheduler = new Scheduler(this.#options.system.timers)
    const ended = scheduler.atMost(timeoutMs, mayStop)
    this.#isAnswered = false
    this.#answerCheck = scheduler.every(NO_CONTROLLER_MS, () => this.#endUnlessAnswered())
    // Clearing `#isReady` makes the next heartbeat ask the controller to fence this broker.
    if (atOnce) this.#isReady = false
    void this.#report()
    await ended
    this.stop()
  }

  /**
   * Abandons the controlled shutdown if no controller has answered since the last check. Without a controller,
   * leadership cannot move to other brokers, so waiting is pointless.
   */
  #endUnlessAnswered(): void {
    if (this.#isAnswered)
      this.#options.logger.info('still stopping: other brokers take over partitions that this one leads')
    else this.#onMayStop?.()
    this.#isAnswered = false
  }

  /** Ends the heartbeats. */
  stop(): void {
    this.#state = BROKER_STATE.SHUTTING_DOWN
    this.#timer?.cancel()
    this.#answerCheck?.cancel()
    this.#options.channel.close()
  }

  async #register(listeners: readonly OpenListener[]): Promise<bigint> {
    const { channel, config, system, logger } = this.#options
    const limitMs = config['initial.broker.registration.timeout.ms']
    const deadlineMs = system.clock.monotonicMs() + limitMs
    const request = this.#registration(listeners)
    for (let retryMs = FIRST_REGISTRATION_RETRY_MS; ; retryMs = Math.min(2 * retryMs, LAST_REGISTRATION_RETRY_MS)) {
      const leftMs = deadlineMs - system.clock.monotonicMs()
      if (leftMs <= 0)
        throw new RegistrationError(
          `No controller has registered this broker within ${limitMs} ms (initial.broker.registration.timeout.ms).`,
        )
      const { errorCode, brokerEpoch = -1n } = await channel
        .send(API_KEY.BROKER_REGISTRATION, request, { timeoutMs: leftMs })
        .catch(timedOut)
      if (errorCode === ErrorCode.NONE) return brokerEpoch
      if (FINAL_ERRORS.includes(errorCode)) {
        throw new RegistrationError(`The controller refused the registration of this broker: ${errorName(errorCode)}.`)
      }
      const isDuplicate = errorCode === ErrorCode.DUPLICATE_BROKER_REGISTRATION
      const reason = isDuplicate
        ? `another process is registered as broker ${this.#options.nodeId}: waiting until it is fenced`
        : 'the controller does not register this broker yet'
      logger.info(reason, { error: errorName(errorCode) })
      await pause(system.timers, Math.min(retryMs, leftMs))
    }
  }

  #registration(listeners: readonly OpenListener[]): (typeof BrokerRegistrationRequest)['Input'] {
    const { nodeId, clusterId, features, rack, logDirs, previousBrokerEpoch } = this.#options
    return {
      brokerId: nodeId,
      clusterId,
      incarnationId: this.#incarnationId,
      listeners: registeredListeners(listeners),
      features: registeredFeatures(features),
      maxReplicas: this.#options.maxReplicas?.() ?? -1,
      rack,
      isMigratingZkBroker: false,
      logDirs: [...logDirs],
      previousBrokerEpoch: previousBrokerEpoch(),
    }
  }

  /**
   * Sends a heartbeat, handles its response, and schedules the next heartbeat. If a heartbeat is in flight, the next
   * one follows its response.
   */
  async #report(): Promise<void> {
    this.#timer?.cancel()
    this.#isOutdated = this.#reporting
    if (this.#reporting) return
    this.#reporting = true
    const { channel, config, nodeId, system } = this.#options
    const sentMs = system.clock.monotonicMs()
    const wantShutDown = this.#state === BROKER_STATE.PENDING_CONTROLLED_SHUTDOWN
    const response = await channel
      .send(
        API_KEY.BROKER_HEARTBEAT,
        {
          brokerId: nodeId,
          brokerEpoch: this.#epoch,
          currentMetadataOffset: this.#options.metadataOffset(),
          wantFence: !this.#isReady,
          wantShutDown,
          logEnds: this.#isReady && !wantShutDown ? this.#options.logEnds() : [],
          health: wantShutDown ? null : this.#options.health(),
          maxReplicas: this.#options.maxReplicas?.() ?? -1,
          offlineLogDirs: [...this.#options.offlineLogDirs()],
          // Send null until the broker is ready. cordoned.log.dirs (KIP-1066) may have been changed while the broker
          // was down, and the broker does not know the current value until it has caught up on the metadata.
          cordonedLogDirs: this.#isReady ? [...this.#options.cordonedLogDirs()] : null,
        },
        { timeoutMs: config['broker.session.timeout.ms'] / 2 },
      )
      .catch(timedOut)
    this.#reporting = false
    this.#handleResponse(response, system.clock.monotonicMs() - sentMs)
  }

  #handleResponse(response: HeartbeatResponse, tookMs: number): void {
    if (this.#state === BROKER_STATE.SHUTTING_DOWN) return
    this.#logRefusal(response.errorCode)
    if (response.errorCode === ErrorCode.NONE) {
      this.#isAnswered = true
      this.#fenced = response.isFenced ?? true
      this.#options.onSteppedBack(response.steppedBack ?? null)
      if (response.shouldShutDown) {
        this.#onMayStop?.()
        return
      }
      if (response.isCaughtUp) this.#onCaughtUp?.()
      if (!this.#fenced && this.#state === BROKER_STATE.STARTING) {
        this.#state = BROKER_STATE.RUNNING
        this.#onUnfenced?.()
      }
    }
    // The broker's timers do not keep the process alive, so during a shutdown it could exit before one fires.
    if (this.#isOutdated) void this.#report()
    else this.#timer = this.#options.system.timers.after(this.#nextIntervalMs(tookMs), () => void this.#report())
  }

  /**
   * Warns that the controller has refused a heartbeat. A repeated error is logged only once, so that a broker whose
   * registration was removed does not flood the log.
   */
  #logRefusal(errorCode: number): void {
    const isNew = errorCode !== this.#lastError
    this.#lastError = errorCode
    if (!isNew || errorCode === ErrorCode.NONE || errorCode === ErrorCode.REQUEST_TIMED_OUT) return
    const epoch = Number(this.#epoch)
    this.#options.logger.warn('the controller refuses the heartbeats', { error: errorName(errorCode), epoch })
  }

  /**
   * Returns the delay until the next heartbeat. The time spent waiting for the last response (`tookMs`) normally counts
   * as part of the interval. Otherwise a slow controller response could delay the next heartbeat enough to get a
   * healthy broker fenced.
   */
  #nextIntervalMs(tookMs: number): number {
    const normalMs = this.#options.config['broker.heartbeat.interval.ms']
    if (this.#state === BROKER_STATE.STARTING) return STARTING_HEARTBEAT_MS
    if (this.#state !== BROKER_STATE.PENDING_CONTROLLED_SHUTDOWN) return Math.max(normalMs - tookMs, 0)
    const intervalMs = this.#shutdownIntervalMs
    this.#shutdownIntervalMs = Math.min(2 * intervalMs, LAST_SHUTDOWN_INTERVAL_MS)
    return Math.min(intervalMs, normalMs)
  }
}

function timedOut(error: unknown): { errorCode: number; brokerEpoch?: bigint } {
  if (error instanceof ProtocolError) return { errorCode: error.code }
  throw error
}
