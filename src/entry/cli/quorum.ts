import { ZERO_UUID } from '../../../protocol/wire/uuid.ts'
import type { Client } from '../../tools/client/client.ts'
import { clusterInfo } from '../../tools/client/cluster-info.ts'
import { type QuorumInfo, type QuorumReplica, quorumInfo } from '../../tools/client/quorum-info.ts'
import { command, commandGroup, type JsonArguments, onlyJson } from './common/command.ts'
import type { Outage } from './common/controller-watch.ts'
import { jsonLine } from './common/json.ts'
import { bootstrapServer, tabbedTable } from './common/options.ts'
import { fromController, withClient } from './common/with-client.ts'
import { voterCommands } from './voters.ts'

async function show({ bootstrapServer, json }: JsonArguments, textOf: typeof quorumStatus): Promise<void> {
  process.stdout.write(await withClient(bootstrapServer, (client) => textOf(client, json)))
}

export async function quorumStatus(client: Client, json = false): Promise<string> {
  const { clusterId } = await clusterInfo(client)
  const quorum = await fromController(client, quorumInfo(client), (outage) =>
    json
      ? outageJson(outage, { clusterId })
      : statusText([
          ['ClusterId', clusterId],
          ['LeaderId', 'none'],
        ]) + votersText(outage),
  )
  const { leaderId, leaderEpoch, highWatermark, currentVoters, observers } = quorum
  const { lag, lagMs } = furthestBehind(quorum)
  if (json) {
    const nodes = (replicas: readonly QuorumReplica[]) => replicas.map((one) => nodeOf(quorum, one))
    const lags = { maxFollowerLag: lag, maxFollowerLagTimeMs: lagMs < 0 ? null : lagMs }
    const members = { voters: nodes(currentVoters), observers: nodes(observers) }
    return jsonLine({ clusterId, leaderId, leaderEpoch, highWatermark, ...lags, ...members })
  }
  const list = (replicas: readonly QuorumReplica[]) =>
    `[${replicas.map((one) => nodeJson(nodeOf(quorum, one))).join(', ')}]`
  const lines: [string, string | number][] = [
    ['ClusterId', clusterId],
    ['LeaderId', leaderId],
    ['LeaderEpoch', leaderEpoch],
    ['HighWatermark', highWatermark],
    ['MaxFollowerLag', lag],
    ['MaxFollowerLagTimeMs', lagMs],
    ['CurrentVoters', list(currentVoters)],
    ['CurrentObservers', list(observers)],
  ]
  return statusText(lines)
}

const statusText = (lines: readonly [string, string | number][]): string =>
  lines.map(([name, value]) => `${`${name}:`.padEnd(24)}${value}\n`).join('')

function votersText({ voters, down, silent }: Outage): string {
  const lists = Object.entries({ CurrentVoters: voters, Down: down, NotAnswering: silent })
  return statusText(
    lists
      .filter(([, ids]) => ids.length > 0)
      .map(([name, ids]) => [name, `[${ids.map((id) => `{"id": ${id}}`).join(', ')}]`]),
  )
}

const outageJson = ({ voters, down, silent }: Outage, known: object = {}): string =>
  jsonLine({ ...known, leaderId: null, voters: voters.map((id) => ({ id })), down, notAnswering: silent })

/**
 * Returns how far the slowest voter is behind the leader, in offsets and in milliseconds. `lagMs` is -1 if it cannot be
 * determined.
 */
function furthestBehind({ leaderId, currentVoters }: QuorumInfo): { lag: number; lagMs: number } {
  const leader = currentVoters.find(({ replicaId }) => replicaId === leaderId)
  if (leader === undefined) return { lag: 0, lagMs: -1 }
  const last = currentVoters.reduce((one, other) => (other.logEndOffset < one.logEndOffset ? other : one))
  const lag = leader.logEndOffset - last.logEndOffset
  if (last === leader) return { lag, lagMs: 0 }
  const known = leader.lastCaughtUpTimestamp >= 0 && last.lastCaughtUpTimestamp >= 0
  return { lag, lagMs: known ? leader.lastCaughtUpTimestamp - last.lastCaughtUpTimestamp : -1 }
}

const COLUMNS = [
  'NodeId',
  'DirectoryId',
  'LogEndOffset',
  'Lag',
  'LastFetchTimestamp',
  'LastCaughtUpTimestamp',
  'Status',
]

export async function quorumReplication(client: Client, json = false): Promise<string> {
  const { leaderId, currentVoters, observers } = await fromController(
    client,
    quorumInfo(client),
    json ? outageJson : votersText,
  )
  const leader = currentVoters.filter(({ replicaId }) => replicaId === leaderId)
  const followers = currentVoters.filter(({ replicaId }) => replicaId !== leaderId)
  const end = leader[0]?.logEndOffset ?? 0
  const rows = [
    ...leader.map((one) => rowOf(one, end, 'Leader')),
    ...followers.map((one) => rowOf(one, end, 'Follower')),
    ...observers.map((one) => rowOf(one, end, 'Observer')),
  ]
  return json ? jsonLine({ leaderId, replicas: rows }) : tabbedTable(COLUMNS, rows.map(Object.values))
}

/** Returns the fields in the order of COLUMNS. */
const rowOf = (replica: QuorumReplica, end: number, status: string) => ({
  id: replica.replicaId,
  directoryId: replica.replicaDirectoryId,
  logEndOffset: replica.logEndOffset,
  lag: end - replica.logEndOffset,
  lastFetchTimestamp: replica.lastFetchTimestamp,
  lastCaughtUpTimestamp: replica.lastCaughtUpTimestamp,
  status,
})

function nodeOf({ nodes }: QuorumInfo, { replicaId, replicaDirectoryId }: QuorumReplica) {
  const listeners = nodes.find(({ nodeId }) => nodeId === replicaId)?.listeners ?? []
  return {
    id: replicaId,
    directoryId: replicaDirectoryId === ZERO_UUID ? null : replicaDirectoryId,
    endpoints: listeners.map(({ name, host, port }) => `${name}://${host.includes(':') ? `[${host}]` : host}:${port}`),
  }
}

/** Formats a node as kafka-metadata-quorum does: JSON with a space after colons and commas. */
function nodeJson({ id, directoryId, endpoints }: ReturnType<typeof nodeOf>): string {
  const fields = [
    `"id": ${id}`,
    ...(directoryId === null ? [] : [`"directoryId": "${directoryId}"`]),
    ...(endpoints.length === 0 ? [] : [`"endpoints": [${endpoints.map((one) => `"${one}"`).join(', ')}]`]),
  ]
  return `{${fields.join(', ')}}`
}

/**
 * Defines `odradek quorum status|replication`, which prints the state of the metadata quorum in the format of
 * `kafka-metadata-quorum describe`.
 */
export const quorumCommand = commandGroup(
  'quorum',
  'show the metadata quorum, and change its voters',
  bootstrapServer,
  [
    command('status', 'show leader, epoch, lag, voters and observers', onlyJson, (args) => show(args, quorumStatus)),
    command('replication', 'show log end and lag of each voter and observer', onlyJson, (args) =>
      show(args, quorumReplication),
    ),
    ...voterCommands,
  ],
)
