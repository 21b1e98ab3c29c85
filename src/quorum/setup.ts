import type { HostPort } from '../base/network.ts'
import type { RaftConfig, Voter, VoterSet } from '../raft/types.ts'
import { KRAFT_VERSIONS } from '../raft/voters.ts'
import { parseBootstrapServers, parseStaticVoters } from './addresses.ts'
import type { QuorumConfig } from './config.ts'
import { formatBootstrap, formatVoters, readBootstrap } from './format.ts'
import type { MetadataLog } from './metadata-log.ts'
import type { QuorumOptions } from './metadata-quorum.ts'
import { QuorumError } from './quorum-error.ts'

export const raftConfigOf = (config: QuorumConfig): RaftConfig => ({
  electionTimeoutMs: config['controller.quorum.election.timeout.ms'],
  electionBackoffMaxMs: config['controller.quorum.election.backoff.max.ms'],
  fetchTimeoutMs: config['controller.quorum.fetch.timeout.ms'],
  requestTimeoutMs: config['controller.quorum.request.timeout.ms'],
  retryBackoffMs: config['controller.quorum.retry.backoff.ms'],
  fetchMaxBytes: config['controller.quorum.fetch.max.bytes'],
  fetchSnapshotMaxBytes: config['controller.quorum.fetch.snapshot.max.bytes'],
  autoJoin: config['controller.quorum.auto.join.enable'],
  startWaitMs: config['odradek.quorum.start.wait.ms'],
  ignoresRefusals: !config['odradek.quorum.early.election.enable'],
})

const DEFAULT_LISTENER = 'CONTROLLER'

export interface Addresses {
  readonly listenerName: string
  readonly staticVoters: VoterSet
  readonly bootstrapServers: readonly HostPort[]
}

export function addressesOf(config: QuorumConfig): Addresses {
  const listenerName = config['controller.listener.names']?.split(',')[0]?.trim() || DEFAULT_LISTENER
  return {
    listenerName,
    staticVoters: parseStaticVoters(config['controller.quorum.voters'], listenerName),
    bootstrapServers: parseBootstrapServers(config['controller.quorum.bootstrap.servers']),
  }
}

/**
 * Formats a controller's directory if its metadata log is empty. Writes the cluster's initial metadata records to
 * bootstrap.checkpoint, unless the directory already has such records. Returns the files that it has written, which
 * are not synced yet.
 */
export function formatIfEmpty(log: MetadataLog, options: QuorumOptions, { staticVoters }: Addresses): string[] {
  const { environment, dir, nodeId: id, directoryId, isController, endpoints, freshRecords } = options
  if (log.endOffset > 0 || log.latestSnapshot || !isController) return []
  const { disk, clock, logger } = environment
  const nowMs = clock.wallMs()
  const isForgetful = log.progress.current.standing.kind === 'forgetful'
  const records = readBootstrap(disk, dir, { skipDamaged: isForgetful })
  const isFresh = records.length === 0
  const files = isFresh ? [formatBootstrap(disk, dir, freshRecords(), { nowMs })] : []
  if (log.voterSet === undefined && staticVoters.length === 0 && !isForgetful) {
    // No voters are known yet. If controller.quorum.bootstrap.servers points to other nodes, join their quorum as an
    // observer. Otherwise start a new quorum, with this node as the only voter.
    if (!options.hasOtherControllers) {
      const voter: Voter = { id, directoryId, endpoints: [...endpoints], kRaftVersionFeature: KRAFT_VERSIONS }
      files.push(formatVoters(disk, dir, [voter], { nowMs }, records))
      log.formatted()
    } else {
      logger.warn('this controller follows the quorum and does not vote until it is added to the voters', {
        servers: options.config['controller.quorum.bootstrap.servers'].join(', '),
        remedy:
          'run odradek quorum add-controller on it; only the first voters are formatted with odradek storage format --initial-controllers or --standalone',
      })
    }
  }
  return files
}

interface Node {
  readonly nodeId: number
  readonly directoryId: string
  readonly dir: string
  readonly isController: boolean
  readonly config: QuorumConfig
}

/** Largest epoch that the protocol can express. */
export const LAST_EPOCH = 2 ** 31 - 1

interface Found {
  /** The epoch in the quorum-state file or the last epoch of the log, whichever is higher. */
  readonly epoch: number
  /** The voter set that is recorded in the metadata log, or undefined under kraft.version 0. */
  readonly logged: VoterSet | undefined
  readonly configured: VoterSet
  readonly bootstrapServers: readonly HostPort[]
  readonly recoverCommand: string
}

/**
 * Checks that this node can be part of the quorum. The check runs before the node contacts other nodes.
 *
 * @throws QuorumError if the node cannot take part. The message gives the reason.
 */
export function validateNode(node: Node, found: Found): void {
  const problem =
    roleProblem(node) ??
    epochProblem(node, found) ??
    (found.logged ? loggedProblem(node, found) : configuredProblem(node, found))
  if (problem !== undefined) throw new QuorumError(problem)
}

function roleProblem({ isController, config }: Node): string | undefined {
  return !isController && config['controller.quorum.auto.join.enable']
    ? 'controller.quorum.auto.join.enable needs the controller role: remove the key or add controller to process.roles'
    : undefined
}

/**
 * Returns an error message if a controller has run out of Raft epochs, so that no new leader can be elected.
 * Broker-only nodes are exempt, because they can still follow the leader of the final epoch.
 */
function epochProblem({ isController, dir }: Node, { epoch }: Found): string | undefined {
  if (!isController || epoch < LAST_EPOCH) return undefined
  return `the metadata log in ${dir} is in epoch ${epoch}, the last possible one: no leader can be elected`
}

function loggedProblem(
  { nodeId, directoryId, dir }: Node,
  { logged = [], bootstrapServers, recoverCommand }: Found,
): string | undefined {
  const [only, ...others] = logged
  if (only?.id === nodeId && others.length === 0 && only.directoryId !== directoryId) {
    return `the metadata log in ${dir} belongs to directory id ${only.directoryId}, not ${directoryId}: correct directory.id in meta.properties, or run "${recoverCommand}"`
  }
  const isMember = logged.some(({ id }) => id === nodeId)
  const isReachable = bootstrapServers.length > 0 || logged.some(({ endpoints }) => endpoints.length > 0)
  if (isMember || isReachable) return undefined
  const ids = logged.map(({ id }) => id).join(', ')
  return `node ${nodeId} has no address of the voters ${ids}: set controller.quorum.bootstrap.servers`
}

function configuredProblem(
  { nodeId, isController }: Node,
  { configured, bootstrapServers }: Found,
): string | undefined {
  if (configured.length === 0 && bootstrapServers.length === 0) {
    return 'no address of a controller is configured: set controller.quorum.bootstrap.servers or controller.quorum.voters'
  }
  if (configured.length === 0 || !isController || configured.some(({ id }) => id === nodeId)) return undefined
  const ids = configured.map(({ id }) => id).join(', ')
  return `controller ${nodeId} is not in controller.quorum.voters, which has ${ids}`
}
