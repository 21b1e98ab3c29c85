import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import type { Services } from '../api/services.ts'
import { ClientTelemetry } from '../api/telemetry/client-telemetry.ts'
import { assert } from '../base/assert.ts'
import { SUPPORTED_FEATURES } from '../metadata/features.ts'
import { RESOURCE, resourceKey } from '../metadata/image.ts'
import type { MetadataLoader, MetadataPublisher } from '../metadata/loader.ts'
import type { MetadataQuorum } from '../quorum/metadata-quorum.ts'
import { ClientQuotas } from '../quota/client-quotas.ts'
import { ConnectionRates, MAX_RATE } from '../quota/connection-rates.ts'
import { authorizerOf } from '../security/authorizer.ts'
import { BrokerPart } from './broker/broker-part.ts'
import { unreachableBrokers } from './broker/reach.ts'
import { ClusterEvents } from './cluster-events.ts'
import { isBroker, isController } from './config/listeners.ts'
import { ControllerPart } from './controller/controller-part.ts'
import { ControllerClient } from './controller-client.ts'
import { damageOf, damageOfVoters } from './damage-evidence.ts'
import { DiskWatch } from './health/disk-watch.ts'
import { ImageWatch } from './image-watch.ts'
import type { Measurements } from './metrics/measurements.ts'
import { Mismatches } from './mismatches/mismatches.ts'
import type { NodeResources } from './node-resources.ts'
import { Scrubber } from './scrub/scrubber.ts'

/**
 * How long a client's request waits for a missing topic to be created automatically. During this wait, later requests
 * on the same connection are held up too.
 */
const TOPIC_ON_DEMAND_MS = 5000

/**
 * The parts of a running node: its broker and controller roles, and what both roles share, such as the metadata quorum.
 */
export interface NodeComponents {
  readonly live: NodeResources['live']
  readonly logs: NodeResources['logs']
  readonly registry: NodeResources['registry']
  readonly tls: NodeResources['tls']
  readonly connectors: NodeResources['connectors']
  readonly quorum: MetadataQuorum
  readonly loader: MetadataLoader
  readonly scrubber: Scrubber
  readonly watch: ImageWatch
  readonly disks: DiskWatch
  readonly measurements: Measurements
  readonly events: ClusterEvents
  readonly quotas: ClientQuotas
  readonly telemetry: ClientTelemetry
  readonly connectionRates: ConnectionRates
  readonly client: ControllerClient
  readonly controller: ControllerPart | undefined
  readonly broker: BrokerPart | undefined
}

/** Creates the broker, the controller or both, as `process.roles` says. It does not start them. */
export function createComponents(resources: NodeResources): NodeComponents {
  const { system, live, logs, quorum, measurements } = resources
  const { loader } = quorum
  const watch = new ImageWatch(loader, system.timers)
  const scrubber = new Scrubber(resources)
  const events = new ClusterEvents({
    nodeId: live.values['node.id'],
    system,
    logger: resources.logger,
    isActive: () => controller?.role.isActive ?? false,
    epochStartOf(topic, index) {
      const partition = broker?.replicas.partition(topic, index)
      return partition?.isLeader ? partition.epochStartOffset : undefined
    },
  })
  quorum.onLeaderChange((leader) => measurements.leaderChanged(leader))
  quorum.contact.onChange((leader) => events.leaderChanged(leader))
  let isCaughtUp = false
  void quorum.caughtUp().then(() => {
    isCaughtUp = true
    // Count and log metadata changes only after the node has caught up. The records that it replays before that are
    // old: they must not be reported as new events, and their configs may have been replaced long ago.
    const applyConfigs = configFollower(resources)
    loader.subscribe((delta, image) => {
      applyConfigs(delta, image)
      measurements.controller.count(delta)
      events.apply(delta, image)
    })
  })

  const client: ControllerClient = new ControllerClient(resources, watch, (key, body) => {
    assert(controller !== undefined, 'a node without the controller role leads the quorum')
    return controller.call(key, body)
  })
  const quotas = new ClientQuotas({ clock: system.clock, config: live.values, image: () => loader.image })
  const disks = new DiskWatch(resources)
  const telemetry = new ClientTelemetry({
    ...system,
    config: live.values,
    image: () => loader.image,
    // This is the node's part of `caches`, which all nodes of a process share.
    scale: () => resources.memory.scaleOf('sessions'),
  })
  resources.memory.meter('caches', () => telemetry.heldBytes)
  const parts = {
    mismatches: new Mismatches(resources),
    scrubber,
    disks,
    quotas,
    telemetry,
    isCaughtUp: () => isCaughtUp,
    client,
    controller: () => controller,
    broker: () => broker,
  }
  const options = { resources, services: servicesOf(resources, parts), client, measurements, disks }
  const controller: ControllerPart | undefined = isController(live.values) ? new ControllerPart(options) : undefined
  const broker: BrokerPart | undefined = isBroker(live.values) ? new BrokerPart(options) : undefined
  const connectionRates = connectionRatesOf(resources)
  scrubber.compare = broker && ((log, pace) => broker.replicas.compare(log, pace))
  broker?.server.limitAcceptRates(connectionRates)
  live.onChange(() => {
    logs.reconfigured()
    broker?.reconfigured()
    scrubber.reconfigured()
  })
  return {
    live,
    logs,
    registry: resources.registry,
    tls: resources.tls,
    connectors: resources.connectors,
    quorum,
    loader,
    scrubber,
    disks,
    watch,
    measurements,
    events,
    quotas,
    telemetry,
    connectionRates,
    client,
    controller,
    broker,
  }
}

/** Returns what passes the dynamic configs of each image on, beginning with the one at which the node has caught up. */
function configFollower({ live, tls }: NodeResources): MetadataPublisher {
  const own = resourceKey(RESOURCE.BROKER, String(live.values['node.id']))
  let isStarting = true
  return (delta, image) => {
    const hasAssumed = isStarting && live.ownTexts.size > 0
    live.apply(delta, image)
    if (hasAssumed || delta.configs.has(own)) tls?.apply(live.ownTexts, isStarting)
    tls?.brokersChanged()
    isStarting = false
  }
}

const connectionRatesOf = ({ system, live, listeners, quorum }: NodeResources) =>
  new ConnectionRates({
    clock: system.clock,
    config: live.values,
    limitOf: (listener) => live.effective.listenerValue(quorum.loader.image, listener, MAX_RATE) as number | undefined,
    protectedListener: listeners.clients.length > 1 ? listeners.interBroker : undefined,
    image: () => quorum.loader.image,
  })

interface Parts {
  readonly mismatches: Mismatches
  readonly scrubber: Scrubber
  readonly disks: DiskWatch
  readonly telemetry: ClientTelemetry
  readonly quotas: ClientQuotas
  readonly client: ControllerClient
  isCaughtUp(): boolean
  controller(): ControllerPart | undefined
  broker(): BrokerPart | undefined
}

/**
 * Returns the services for API handlers. On a node without the broker role, accessing a broker service such as
 * `replicas` fails an assertion.
 */
function servicesOf(
  { system, setup, live, logger, logs, quorum, tls, connectors, registry, memory }: NodeResources,
  parts: Parts,
): Services {
  const { values, effective } = live
  const { features = SUPPORTED_FEATURES } = setup
  const { client, disks, scrubber } = parts
  const nodeId = values['node.id']
  const image = () => quorum.loader.image
  const broker = (): BrokerPart => {
    const part = parts.broker()
    assert(part !== undefined, 'a request that needs the broker role reached a node without it')
    return part
  }
  const settled = async () => parts.broker()?.publisher.settled()
  return {
    nodeId,
    clusterId: logs.clusterId!,
    config: values,
    configs: effective,
    memory,
    problemOfTls: (dynamic) => tls?.problemOf(dynamic),
    clock: system.clock,
    timers: system.timers,
    logger,
    faults: setup.hooks?.faults,
    requests: setup.hooks?.requests,
    // Until this node has caught up with the metadata log, only super users are authorized. The ACLs read so far could
    // allow a request that an unread DENY entry forbids.
    authorizer: authorizerOf(values, () => (parts.isCaughtUp() ? image().security.acls : undefined)),
    quotas: parts.quotas,
    telemetry: parts.telemetry,
    valueCheck: registry?.valueCheck,
    image,
    quorum,
    controllerId: () => nodeId,
    kraftVersion: () => quorum.kraftVersion,
    supportedFeatures: [...features].map(([name, { min, max }]) => ({ name, minVersion: min, maxVersion: max })),
    damage: () => ({
      setup: parts.mismatches.evidence,
      ...damageOf(nodeId, {
        logs,
        quorum,
        disks,
        tls,
        connectors,
        scrubber,
        broker: parts.broker(),
        controller: parts.controller(),
      }),
    }),
    startScrub: () => void scrubber.runNow(),
    unreachableBrokers(ids) {
      const broker = parts.broker()
      const known = [...quorum.loader.image.cluster.brokers.keys()].filter((id) => ids.has(id))
      return broker && unreachableBrokers(broker.offsetsClient, known)
    },
    damageOfVoters: (ids, question) =>
      damageOfVoters(
        client,
        quorum.voters.filter(({ id }) => ids.has(id)),
        question,
      ),
    logDirs() {
      parts.broker()?.replicas.openAll()
      return logs.usage()
    },
    isActiveController: () => parts.controller()?.role.isActive ?? false,
    get controller() {
      const part = parts.controller()
      if (part === undefined) throw new ProtocolError(ErrorCode.NOT_CONTROLLER)
      return part.role.controller
    },
    forward: (frame, connection) => client.forward(frame, connection),
    createTopic: async (topic) => {
      const outcome = await client.createTopic(topic, TOPIC_ON_DEMAND_MS)
      // Wait until this broker is ready to serve the topic that was just created. The client may send its next request
      // for the topic to this broker.
      await settled()
      return outcome
    },
    fewestReplicas: (topic) => client.fewestReplicas(topic),
    settled,
    appliedOffset: () => parts.broker()?.publisher.appliedOffset ?? -1,
    changeVisible: (committedEnd) => broker().visibility.applied(committedEnd),
    get observer() {
      return parts.broker()?.observer
    },
    get witness() {
      return parts.broker()?.witness
    },
    get journal() {
      return parts.broker()?.journal
    },
    get clients() {
      return parts.broker()?.clients
    },
    get referral() {
      return parts.broker()?.referral
    },
    get replicas() {
      return broker().replicas
    },
    get fetchWaits() {
      return broker().fetchWaits
    },
    get groups() {
      return broker().groups
    },
    get transactions() {
      return broker().transactions
    },
    get shareCoordinator() {
      return broker().shares.coordinator
    },
    get sharePartitions() {
      return broker().shares.partitions
    },
    get fetchSessions() {
      return broker().fetchSessions
    },
    get producerIds() {
      return broker().producerIds
    },
  }
}
