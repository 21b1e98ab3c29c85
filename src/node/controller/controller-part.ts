import type { ApiKey } from '../../../protocol/api/index.ts'
import { Dispatcher } from '../../api/dispatch/dispatcher.ts'
import type { Services } from '../../api/services.ts'
import type { Dispatch } from '../../base/request.ts'
import { configRules } from '../../controller/config-rules.ts'
import { Controller } from '../../controller/controller.ts'
import { topicConfig } from '../../log/topic-config.ts'
import { SUPPORTED_FEATURES } from '../../metadata/features.ts'
import { brokerConfig } from '../config/config.ts'
import type { ControllerClient } from '../controller-client.ts'
import { reportFailedAssertions } from '../failed-assertions.ts'
import type { DiskWatch } from '../health/disk-watch.ts'
import type { Measurements } from '../metrics/measurements.ts'
import type { NodeResources } from '../node-resources.ts'
import { metadataDirOf } from '../storage/data-dirs.ts'
import { askLogEnds } from './ask-log-ends.ts'
import { BrokerWatch } from './broker-watch.ts'
import { connectToBroker } from './connect-to-broker.ts'
import { ControllerRegistration } from './controller-registration.ts'
import { ControllerRole } from './controller-role.ts'
import { hasEnded } from './former-broker.ts'
import { rebalancing } from './rebalancing.ts'

/** Limits the elections if all controllers have slower disks than the brokers. */
const SLOW_HAND_OVER_PAUSE_MS = 600_000

export interface ControllerPartOptions {
  readonly resources: NodeResources
  readonly services: Services
  readonly client: ControllerClient
  readonly measurements: Measurements
}

/**
 * Implements the controller role of a node. It creates a Controller each time the node becomes the quorum's leader,
 * serves the controller APIs, and keeps the node registered as a controller.
 */
export class ControllerPart {
  readonly role: ControllerRole
  /** Handles requests on the controller listeners. */
  readonly dispatch: Dispatch
  readonly mayBeOfNode: Dispatcher['mayBeOfNode']
  readonly #api: Dispatcher
  readonly #resources: NodeResources
  readonly #watch: BrokerWatch
  #slowHandOverMs = Number.NEGATIVE_INFINITY

  constructor(options: ControllerPartOptions) {
    const { resources, services, client } = options
    this.#resources = resources
    this.role = controllerRole(options)
    this.#watch = watchBrokers(resources, this.role)
    this.#api = new Dispatcher(services, 'controller')
    this.dispatch = reportFailedAssertions(this.#api.dispatch, resources.onFatal)
    this.mayBeOfNode = this.#api.mayBeOfNode
    if (resources.controllerListeners.length > 0) keepRegistered(resources, client)
  }

  /**
   * Allows this node to become the active controller from now on. This method must be called before the quorum starts.
   */
  start(): void {
    const { quorum } = this.#resources
    quorum.onClaim((epoch) => void this.role.claim(epoch).then(() => this.#watch.retry()))
    quorum.onResign(() => this.role.resign())
  }

  /** Lets another voter lead the quorum if the disk of this node's metadata log is much slower than the brokers' disks. */
  handOverIfSlow({ probes }: DiskWatch): void {
    const { system, setup, quorum, logger } = this.#resources
    const probe = probes.find(({ isSlow, volume }) => isSlow && volume.dir === metadataDirOf(setup))
    const nowMs = system.clock.monotonicMs()
    if (probe === undefined || !this.role.isActive || nowMs - this.#slowHandOverMs < SLOW_HAND_OVER_PAUSE_MS) return
    const { stepBacks, image } = this.role.controller
    if (!stepBacks.isSlowerThanOthers(image, setup.config.values['node.id'], probe.lowMs)) return
    quorum.handOver()
    if (this.role.isActive) return
    this.#slowHandOverMs = nowMs
    logger.warn(`the active controller has stepped back: the disk of ${probe.volume.dir} is slow`)
  }

  stop(): void {
    this.#watch.close()
    this.role.resign()
  }

  /** Handles a request from this process, without the network. */
  call(key: ApiKey, body: unknown): Promise<unknown> {
    return this.#api.call(key, body)
  }
}

const accessOf = ({ setup, listeners, connectors }: NodeResources) => ({
  nodeId: setup.config.values['node.id'],
  listener: listeners.interBroker,
  connector: connectors.toBrokers,
  config: setup.config.values,
})

function controllerRole({ resources, measurements }: ControllerPartOptions): ControllerRole {
  const { system, setup, live, logs, quorum, onFatal } = resources
  const logger = resources.logger.child({}, 'odradek.controller')
  const { loader } = quorum
  const nodeId = setup.config.values['node.id']
  const image = () => loader.image
  const access = accessOf(resources)
  return new ControllerRole({
    logger,
    onFault: onFatal,
    activate: (controller) => controller.activate(quorum.bootstrapRecords, loader.transactionOpen),
    make: () =>
      new Controller({
        nodeId,
        clusterId: logs.clusterId!,
        image: loader.image,
        log: measurements.timed(quorum),
        counters: measurements.controller,
        rules: configRules({ topic: topicConfig, broker: brokerConfig }, live.effective),
        ignoresCase: logs.ignoresCase,
        config: { ...setup.config.values, topicValue: live.topicValue },
        system,
        logger,
        kraftVersion: () => quorum.kraftVersion,
        asRelease: setup.config.values['odradek.as.version'],
        upgradeKRaftVersion: (level, options) => quorum.upgradeKRaftVersion(level, options),
        voterIds: () => quorum.voters.map(({ id }) => id),
        onFault: onFatal,
        onUnexpectedError: () => quorum.resign(),
        committed: image,
        isOnlyVoter: quorum.voters.length === 1,
        isDiskFull: () => logs.environment.volumes.isAnyFull,
        askLogEnds: (broker, asked) => askLogEnds(broker, asked, access),
        hasEnded: (broker, successor) => hasEnded(system, broker, successor),
      }),
    startRebalancing: (controller) => rebalancing(controller, { ...access, system, logger, image }),
  })
}

/**
 * Detects crashed brokers by connecting to their addresses. The detection begins only when this node's metadata is up
 * to date, because an outdated address may now belong to another process.
 */
function watchBrokers(resources: NodeResources, role: ControllerRole): BrokerWatch {
  const { system, setup, listeners, quorum, connectors } = resources
  const { values } = setup.config
  const watch = new BrokerWatch({
    system,
    nodeId: values['node.id'],
    // A node that is only a controller has no inter-broker listener of its own, so it takes that listener's name from
    // inter.broker.listener.name.
    listener: listeners.interBroker || values['inter.broker.listener.name']?.toUpperCase(),
    greet: async (broker) => (await connectToBroker(broker, 'watch', accessOf(resources)))?.close(),
    isProxied: connectors.isProxied,
    onRefused: (broker, askedMs) => {
      // If this node is no longer the active controller, it can leave the broker alone, because the next active
      // controller will check the broker again. Errors are dropped, because the controller logs its own failures.
      if (role.isActive) role.controller.fenceEndedBroker(broker, askedMs).catch(() => {})
    },
  })
  if (!values['odradek.fast.failover.enable']) return watch
  let leaderId = -1
  quorum.contact.onChange(({ id }) => {
    watch.doubt(leaderId)
    leaderId = id
  })
  void quorum.caughtUp().then(() => {
    watch.apply(quorum.loader.image)
    quorum.loader.subscribe((_delta, image) => watch.apply(image))
  })
  return watch
}

/** Registers this controller (KIP-919) whenever the metadata image lacks its registration. */
function keepRegistered({ system, setup, quorum, controllerListeners }: NodeResources, client: ControllerClient): void {
  const { loader } = quorum
  const registration = new ControllerRegistration({
    nodeId: setup.config.values['node.id'],
    system,
    features: setup.features ?? SUPPORTED_FEATURES,
    channel: client.channel('registration'),
    listeners: () => controllerListeners,
  })
  loader.subscribe(() => system.timers.soon(() => registration.apply(loader.image)))
}
