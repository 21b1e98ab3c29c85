import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../base/time.ts'
import { type Breakpoints, SUGGESTION } from '../../clients/breakpoints.ts'
import type { AnyMember } from './any-member.ts'
import type { Expulsion } from './group-event.ts'

/** How often a member that has outlived its session is judged again. */
export const OVERTIME_CHECK_MS = 250

/** The time for which a member has outlived its session. Its next heartbeat ends it. */
export interface Overtime {
  /** The wall-clock time of the last heartbeat. */
  readonly heardMs: number
  /** The monotonic time at which the member was last found connected. */
  readonly connectedMs: number
}

interface Options {
  readonly breakpoints: Breakpoints
  readonly clock: Clock
  readonly logger: Logger
  isConnected(groupId: string, memberId: string): boolean
  find(groupId: string, memberId: string): AnyMember | undefined
}

/** Decides whether a member outlives its session, as with `--breakpoints`, and logs what becomes of it. */
export class SilentMembers {
  readonly #options: Options

  constructor(options: Options) {
    this.#options = options
  }

  /**
   * Returns undefined if a member whose session has ended must go.
   * @param overtime the result of the last call, if the member has sent no heartbeat since
   */
  keep(groupId: string, memberId: string, overtime: Overtime | undefined): Overtime | undefined {
    const { breakpoints, clock, logger, isConnected, find } = this.#options
    const member = breakpoints === 'on' ? find(groupId, memberId) : undefined
    if (member?.sessionTimeoutMs === undefined || member.isAwaited) return undefined
    const { sessionTimeoutMs, clientId } = member
    const heardMs = overtime?.heardMs ?? clock.wallMs() - sessionTimeoutMs
    if (clock.hasJumpedSince?.(heardMs)) return undefined
    const nowMs = clock.monotonicMs()
    // After its pause, a client may replace its connection before it sends a heartbeat.
    if (!isConnected(groupId, memberId))
      return overtime && nowMs - overtime.connectedMs < sessionTimeoutMs ? overtime : undefined
    if (overtime === undefined)
      logger.info(
        `kept a connected member that sent no heartbeat for ${sessionTimeoutMs} ms, because of --breakpoints. ` +
          'Apache Kafka would have expelled it now',
        { group: groupId, client: clientId, member: memberId },
      )
    return { heardMs, connectedMs: nowMs }
  }

  logExpulsion({ groupId, memberId, clientId, reason, note, isSilent }: Expulsion): void {
    const { breakpoints, logger, isConnected } = this.#options
    const sentences = [`expelled a member: ${reason}`]
    if (note !== undefined) sentences.push(note)
    if (isConnected(groupId, memberId)) {
      sentences.push('It was still connected')
      if (isSilent && breakpoints === 'suggest') sentences.push(SUGGESTION)
    }
    logger.info(sentences.join('. '), { group: groupId, client: clientId, member: memberId })
  }
}
