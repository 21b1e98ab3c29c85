import type { Logger } from '../../base/logger.ts'
import type { Clock } from '../../base/time.ts'
import { type Breakpoints, SUGGESTION } from '../../clients/breakpoints.ts'
import type { AnyMember } from './any-member.ts'
import type { Expulsion } from './group-event.ts'

/** How often a member that has outlived its session is judged again. */
export const OVERTIME_CHECK_MS = 250

/** The silence of a member. Its next heartbeat ends it. */
export interface Silence {
  /** The wall-clock time of the last heartbeat. */
  readonly heardMs: number
  /** The monotonic time at which the member was last found connected; undefined until its session has ended. */
  readonly connectedMs?: number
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

  /** Returns undefined if a member whose session has ended must go, and otherwise the `silence` for the next call. */
  keep(groupId: string, memberId: string, silence: Silence): Silence | undefined {
    const { breakpoints, clock, logger, isConnected, find } = this.#options
    const member = breakpoints === 'on' ? find(groupId, memberId) : undefined
    if (member?.sessionTimeoutMs === undefined || member.isAwaited) return undefined
    const { sessionTimeoutMs, clientId } = member
    const { heardMs, connectedMs } = silence
    if ((clock.jumpedSince?.(heardMs) ?? 0) >= sessionTimeoutMs) return undefined
    const nowMs = clock.monotonicMs()
    // After its pause, a client may replace its connection before it sends a heartbeat.
    if (!isConnected(groupId, memberId))
      return connectedMs !== undefined && nowMs - connectedMs < sessionTimeoutMs ? silence : undefined
    if (connectedMs === undefined)
      logger.info(
        `kept a connected member that sent no heartbeat for ${sessionTimeoutMs} ms, because of --breakpoints. ` +
          'Apache Kafka would have removed it now',
        { group: groupId, client: clientId, member: memberId },
      )
    return { heardMs, connectedMs: nowMs }
  }

  logExpulsion({ groupId, memberId, clientId, reason, note, isSilent }: Expulsion): void {
    const { breakpoints, logger, isConnected } = this.#options
    const sentences = [`removed a member from its group: ${reason}`]
    if (note !== undefined) sentences.push(note)
    if (isConnected(groupId, memberId)) {
      sentences.push('It was still connected')
      if (isSilent && breakpoints === 'suggest') sentences.push(SUGGESTION)
    }
    logger.info(sentences.join('. '), { group: groupId, client: clientId, member: memberId })
  }
}
