import { ZERO_UUID } from '../../protocol/wire/uuid.ts'
import type { HostPort } from '../base/network.ts'
import type { Voter, VoterSet } from '../raft/types.ts'
import { QuorumError } from './quorum-error.ts'

/**
 * The kraft.version range that a static voter is assumed to support until it reports its range with UpdateRaftVoter.
 */
const STATIC_KRAFT_VERSIONS = { minSupportedVersion: 0, maxSupportedVersion: 0 }
const PORTS = 65535

/**
 * Parses controller.quorum.voters, whose entries have the form id@host:port. Throws a QuorumError if an entry is
 * invalid.
 */
export const parseStaticVoters = (voters: readonly string[], listenerName: string): VoterSet =>
  voters.map((text): Voter => {
    const [, id, address] = /^(\d+)@(.+)$/.exec(text) ?? []
    if (id === undefined) throw new QuorumError(`controller.quorum.voters: expected id@host:port, not ${text}`)
    const endpoint = { name: listenerName, ...parseAddress(address!, 'controller.quorum.voters') }
    return { id: Number(id), directoryId: ZERO_UUID, endpoints: [endpoint], kRaftVersionFeature: STATIC_KRAFT_VERSIONS }
  })

/**
 * Parses controller.quorum.bootstrap.servers, whose entries have the form host:port. Throws a QuorumError if an entry
 * is invalid.
 */
export const parseBootstrapServers = (servers: readonly string[]): HostPort[] =>
  servers.map((server) => parseAddress(server, 'controller.quorum.bootstrap.servers'))

function parseAddress(text: string, key: string): HostPort {
  const [, bracketed, plain, port] = /^(?:\[([^\]]+)\]|([^:]+)):(\d+)$/.exec(text) ?? []
  const host = bracketed ?? plain
  if (host === undefined || Number(port) > PORTS) throw new QuorumError(`${key}: expected host:port, not ${text}`)
  // Other nodes cannot connect to a wildcard address.
  if (host === '0.0.0.0' || host === '::')
    throw new QuorumError(`${key}: other nodes cannot connect to ${host}; use a host name or address of this node`)
  return { host, port: Number(port) }
}
