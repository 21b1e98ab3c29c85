import type { QuorumState } from './quorum-state.ts'
import type { Peer, VoterEndpoint } from './types.ts'
import { voterOf } from './voters.ts'

const isSameAddress = (one: Peer, other: Peer | undefined): boolean =>
  one.host === other?.host && one.port === other.port

/**
 * Chooses the address at which this node reaches the leader. A static voter can have two: the one in this node's
 * controller.quorum.voters, and the one that it advertises. Either may be wrong or outdated here, so they take turns
 * until one answers. Other nodes are told the advertised one, since the files of the nodes may differ.
 */
export class LeaderRoute {
  readonly #quorum: QuorumState
  /** For each static voter, the address that has answered last. */
  readonly #answered = new Map<number, Peer>()
  #unanswered: { readonly epoch: number; readonly to: Peer } | undefined

  constructor(quorum: QuorumState) {
    this.#quorum = quorum
  }

  /** The address for the next request to the leader. */
  get next(): Peer | undefined {
    const [best, other] = this.#addresses
    const failed = this.#unanswered?.epoch === this.#quorum.role.epoch ? this.#unanswered.to : undefined
    return other && isSameAddress(best!, failed) ? other : best
  }

  /** The leader's endpoints for the rest of this node. */
  get endpoints(): readonly VoterEndpoint[] {
    const { role, options } = this.#quorum
    const [best, other] = this.#addresses
    return other ? [{ name: options.listenerName, host: best!.host, port: best!.port }] : role.leaderEndpoints
  }

  /** Returns whether a refused connection to this address tells something about the leader, and not about the address. */
  isTrusted(address: Peer): boolean {
    const [best, other] = this.#addresses
    return isSameAddress(address, other ? this.#answered.get(other.id) : best)
  }

  /** Call this before each request to the leader. A failure has no call, because a change of role drops the request. */
  sending(to: Peer): void {
    this.#unanswered = { epoch: this.#quorum.role.epoch, to }
  }

  /** Call this when any request has succeeded. */
  answered(from: Peer): void {
    if (from.id === this.#unanswered?.to.id) this.#unanswered = undefined
    if (voterOf(this.#quorum.options.staticVoters, from.id)) this.#answered.set(from.id, from)
  }

  /** The leader's different addresses, the best first. */
  get #addresses(): Peer[] {
    const quorum = this.#quorum
    const { leaderId, leaderEndpoints } = quorum.role
    const advertised = quorum.peer(leaderId, leaderEndpoints)
    if (advertised === undefined) return []
    const isStatic = quorum.log.voterSet === undefined && leaderId !== quorum.local.id
    const listed = isStatic ? quorum.peer(leaderId, voterOf(quorum.voters, leaderId)?.endpoints ?? []) : undefined
    if (listed === undefined || isSameAddress(listed, advertised)) return [advertised]
    return isSameAddress(advertised, this.#answered.get(leaderId)) ? [advertised, listed] : [listed, advertised]
  }
}
