import { basename } from 'node:path'
import { LOGGER_NAME } from '../../api/journal/notebook.ts'
import { JournalRecorder } from '../../api/journal/recorder.ts'
import { Observer } from '../../api/observer/observer.ts'
import { type CurrentOffset, currentOffsetOf } from '../../api/observer/trends.ts'
import type { Services } from '../../api/services.ts'
import { Witness } from '../../api/witness/witness.ts'
import type { System } from '../../base/ports.ts'
import { ConnectedClients } from '../../clients/connected-clients.ts'
import { parseDirName } from '../../log/file-names.ts'
import { statusWithoutStore } from '../../log/operations/remote/remote-logs.ts'
import type { NodeResources } from '../node-resources.ts'
import type { BrokerPart } from './broker-part.ts'

type Time = Pick<System, 'clock' | 'timers'>

/** Creates the witness of a broker's requests and its listeners. They use the other parts of `broker` only later. */
export function createDiagnostics(resources: NodeResources, services: Services, broker: BrokerPart, time: Time) {
  const { live, logger, quorum, setup, system } = resources
  const clients = setup.clients ?? new ConnectedClients(system.clock, live.values)
  const observer = createObserver(resources, services, broker, clients, time)
  let journals = 0
  const journal = new JournalRecorder({
    nodeId: live.values['node.id'],
    clock: time.clock,
    logger: logger.child({}, LOGGER_NAME),
    scale: () => resources.memory.scaleOf('diagnostics'),
    newId: () => `${Math.floor(system.clock.wallMs())}-${journals++}`,
    keepsTraffic: () => live.values['odradek.journal.traffic.enable'],
    memberOf: ({ groupId, memberId }) => broker.groups.departures.find(groupId, memberId),
    partitionCountOf: (topic) => quorum.loader.image.topics.byName.get(topic)?.partitions.size ?? 0,
  })
  resources.logs.environment.onRemoved = (dir, start, end) => {
    const name = parseDirName(basename(dir))
    const replica = name && broker.replicas.partition(name.topic, name.partition)
    if (replica?.isLeader && replica.log.dir === dir) journal.removed(replica, { start, end })
  }
  resources.memory.meter('diagnostics', () => journal.heldBytes)
  setup.hooks?.onJournal(live.values['node.id'], journal)
  const witness = new Witness({
    services,
    listeners: [clients, ...observer.listeners, ...journal.listeners, ...(setup.hooks?.listeners ?? [])],
    guest: () => setup.hooks?.listener(),
    image: () => quorum.loader.image,
    replicas: () => broker.replicas,
    isInjected: (code) => setup.hooks?.faults.hasInjected(code) ?? false,
  })
  return { clients, observer, journal, witness }
}

function createObserver(
  resources: NodeResources,
  services: Pick<Services, 'authorizer'>,
  broker: BrokerPart,
  clients: ConnectedClients,
  { clock, timers }: Time,
): Observer {
  const { live, logger, logs, quorum, setup, system } = resources
  function* currentOffsets(): Iterable<CurrentOffset> {
    const { image } = quorum.loader
    for (const partition of broker.replicas.partitions()) yield currentOffsetOf(partition, image)
    yield* broker.groups.allOffsets()
  }
  return new Observer({
    clock,
    timers,
    logger,
    scale: () => resources.memory.scaleOf('diagnostics'),
    image: () => quorum.loader.image,
    authorizer: () => services.authorizer,
    quorum: () => ({ leaderId: quorum.answeringLeaderId, voters: quorum.voters.map(({ id }) => id) }),
    replicas: () => broker.replicas,
    savedBatches: () => broker.replicas.firstBatchGuard.saved,
    connections: () => broker.server.connections,
    transactionalIds: clients.transactionalIds,
    isListeningOn: (port) => broker.server.listeners.some(({ bound }) => bound[0]?.port === port),
    earlyAcks: setup.hooks?.earlyAcks,
    budgets: () =>
      [broker.groups.budget, broker.transactions.budget, broker.replicas.producerBudget].flatMap(
        (one) => one.use() ?? [],
      ),
    tiering: () => broker.tiering?.status() ?? statusWithoutStore(logs.all(), logs.environment.clock.wallMs()),
    store: (task) => broker.tiering?.ask(task),
    setAsideDirs: () => [...logs.environment.setAside.list(), ...logs.strays.reported].map(({ dir }) => dir),
    judgesRepeats: () => live.values['odradek.findings.repeats.enable'],
    isReleaseNamed: Boolean(live.values['odradek.as.version']),
    isCleanerOn: () => live.values['log.cleaner.enable'],
    trends: { time: system, offsets: currentOffsets, isServing: () => !broker.lifecycle.isFenced },
  })
}
