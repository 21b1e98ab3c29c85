// The steps by which a start may rename or give up stored data, in their order, for one node or for all nodes of a
// process (ADR 30). Their switch is `odradek.auto.recover.enable`, which production-mark.ts may have turned off.
import type { Logger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import type { BrokerConfig } from '../config/config.ts'
import type { NodeSetup } from '../config/options.ts'
import type { NodeResources } from '../node-resources.ts'
import { Placement } from './placement.ts'
import { type LoadedNode, maybeRebuildMetadata } from './rebuild-metadata.ts'
import { refuseTakenPorts, type WantedAddress } from './taken-ports.ts'
import { renameWrongFiles } from './wrong-files.ts'

interface Start {
  readonly system: System
  readonly config: BrokerConfig
  readonly logger: Logger
}

interface Unloaded {
  readonly dirs: readonly string[]
  readonly addresses: readonly WantedAddress[]
  /** A cluster first tries the addresses of all its nodes. Then each node comes with its setup. */
  readonly setup?: NodeSetup
}

/** Step 1. The load repairs logs, and removes the signs that the metadata is older, so a refusal must precede it. */
export async function beforeLogsLoad(
  { system, config, logger }: Start,
  { dirs, addresses, setup }: Unloaded,
): Promise<void> {
  if (!config['odradek.auto.recover.enable']) return
  await refuseTakenPorts(system, config, dirs, addresses)
  if (setup !== undefined) renameWrongFiles(system, setup, logger)
}

/** Step 2. `nodes` must include all voters. A rebuild holds the cleaning before any log has its topic's config. */
export function beforeQuorumOpens({ system, config, logger }: Start, nodes: readonly LoadedNode[]): void {
  // The partitions on a disk that is offline would be missed.
  const areOnline = nodes.every(({ logs }) => logs.dirs.every(({ isOnline }) => isOnline))
  if (config['odradek.auto.recover.enable'] && areOnline) maybeRebuildMetadata(system, nodes, config, logger)
}

interface StartingBroker {
  /** Resolves with the broker epoch. */
  register(): Promise<bigint>
  host(): Promise<unknown>
}

/** Step 3, in both profiles, once the broker has caught up with the metadata. */
export async function beforeHosting(resources: NodeResources, broker: StartingBroker): Promise<void> {
  const { logs, quorum } = resources
  const placement = new Placement(resources)
  // The registration says whether the last stop was clean, which these two can revoke.
  logs.topicIds.repair((log) => placement.byName(log))
  logs.found.takeBack((stray) => placement.topicToRestore(stray))
  const brokerEpoch = await broker.register()
  logs.found.resolveDuplicates((log, dirId) =>
    placement.of(log) === undefined ? 0 : placement.isAssignedDirectory(log, dirId) ? 2 : 1,
  )
  logs.found.retainOnly((log) => placement.of(log) !== undefined)
  logs.environment.ownSegments.brokerEpoch = Number(brokerEpoch)
  logs.listOwnSegments()
  // Where a start recovers by itself, a topic may only have lost its metadata.
  if (logs.strays.deletedTopicIds === undefined)
    logs.removePrecautions((topic) => !quorum.loader.image.topics.byName.has(topic))
  await logs.moves.promoteFutures((log, dirId) => placement.isAssignedDirectory(log, dirId))
  await broker.host()
  logs.strays.report((stray) => placement.isMissed(stray))
}
