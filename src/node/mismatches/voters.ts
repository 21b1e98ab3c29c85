// Finds where a node's configuration and the stored voters disagree.
import type { Mismatch } from '../../../protocol/observations.ts'
import { listed } from '../../base/words.ts'
import { formatHostPort } from '../../net/listener.ts'
import type { MetadataQuorum } from '../../quorum/metadata-quorum.ts'
import { voterOf } from '../../raft/voters.ts'
import type { BrokerConfig } from '../config/config.ts'
import { isController, staticVoterIds } from '../config/listeners.ts'
import { MANUAL } from './mismatch.ts'

const ADD = '"odradek quorum add-controller --config FILE"'

/** A controller has lost controller.quorum.voters, although the log has no voters. This shows without a leader too. */
export function votersMissing(config: BrokerConfig, quorum: MetadataQuorum): Mismatch[] {
  if (!isController(config) || quorum.voters.length > 0 || quorum.nextOffset === 0) return []
  return [
    {
      kind: 'controller-not-voting',
      isUnsafe: true,
      summary: `Controller ${config['node.id']} does not vote: it lacks controller.quorum.voters, and kraft.version is 0.`,
      advice: 'Restart no other controller. Put the key back, and restart this one. Remove the key only after:',
      command: ['features', 'set', 'kraft.version=1'],
    },
  ]
}

export function votersOverruled(config: BrokerConfig, { kraftVersion, voters }: MetadataQuorum): Mismatch[] {
  const given = config['controller.quorum.voters']
  if (kraftVersion === 0 || given.length === 0 || Math.max(given.length, voters.length) === 1) return []
  const stored = voters.flatMap(({ id, endpoints }) => endpoints.map((one) => `${id}@${formatHostPort(one)}`))
  if (given.length === voters.length && given.every((voter) => stored.includes(voter))) return []
  const missing = staticVoterIds(config).filter((id) => !voterOf(voters, id))
  const add = missing.length > 0 ? `These nodes do not vote: ${listed(missing)}. Run ${ADD} on each of them. ` : ''
  return [
    {
      kind: missing.length > 0 ? 'controller-not-voting' : 'setting-overruled',
      isUnsafe: voters.length < given.length,
      summary: `controller.quorum.voters has no effect, because the metadata log stores other voters: ${listed(stored.sort())}.`,
      advice: `${add}Replace the key by controller.quorum.bootstrap.servers. ${MANUAL}`,
    },
  ]
}

export function replacedVoter(config: BrokerConfig, { kraftVersion, voters, state }: MetadataQuorum): Mismatch[] {
  const id = config['node.id']
  if (kraftVersion === 0 || state !== 'observer' || !voterOf(voters, id)) return []
  const cause = isController(config) ? 'has another metadata directory' : 'lacks the controller role'
  return [
    {
      kind: 'controller-not-voting',
      isUnsafe: !config['controller.quorum.auto.join.enable'],
      summary: `The quorum counts on voter ${id}, but node ${id} ${cause} now, and does not vote.`,
      advice: isController(config) ? `Run ${ADD} on it, after removing the old voter:` : 'Remove the voter:',
      command: ['quorum', 'remove-controller', String(id)],
    },
  ]
}

/** These may be deliberate, or about to be added. */
export function standbyControllers(config: BrokerConfig, { kraftVersion, voters, loader }: MetadataQuorum): Mismatch[] {
  if (kraftVersion === 0) return []
  return [...loader.image.cluster.controllers.keys()]
    .filter((id) => !voterOf(voters, id) && !staticVoterIds(config).includes(id))
    .map((id) => ({
      kind: 'controller-not-voting',
      isUnsafe: false,
      summary: `Controller ${id} is registered, but is not a voter.`,
      advice: `To let it vote, run ${ADD} on it. If it is gone for good:`,
      command: ['cluster', 'unregister', '--controller', String(id)],
    }))
}

/** Returns the change that may be why a starting controller finds no leader, with its remedy. */
export function causeOfNoLeader(config: BrokerConfig, quorum: MetadataQuorum): string | undefined {
  const { kraftVersion, voters, formerStaticVoters: former, endpoints } = quorum
  if (votersMissing(config, quorum).length > 0)
    return 'this controller does not vote, because kraft.version is 0: put controller.quorum.voters back on all nodes'
  if (kraftVersion === 0) {
    if (former.length === 0 || voters.every(({ id }) => former.includes(id))) return undefined
    return `controller.quorum.voters had only ${listed(former)} before, and new voters do not vote until a leader has given them the log: put the former value back, and add voters as in docs/changes.md`
  }
  const stored = voterOf(voters, config['node.id'])?.endpoints.map(formatHostPort) ?? []
  if (stored.length === 0 || endpoints.some((own) => stored.includes(formatHostPort(own)))) return undefined
  return `the voters look for this controller at ${listed(stored)}, and only a leader can store its new address: go back to the old addresses, and change one controller at a time. If they are gone, stop all nodes and run "${quorum.recoverCommand}"`
}
