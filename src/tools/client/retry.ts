// Decides which failures pass by themselves, and for how long an operation is tried again after them.
import { ErrorCode } from '../../../protocol/errors.ts'
import { PeerError } from '../../net/peer.ts'
import type { Client } from './client.ts'
import { ClientError } from './client-error.ts'

const FIRST_PAUSE_MS = 25
const MAX_PAUSE_MS = 200
/** A broker that hangs can use up the time limit twice: as a leader, and as the broker that is asked for the new leader. */
const MIN_ATTEMPTS = 3
/** Failures that last this long are more than a change of leader. */
const STALLED_MS = 3000

/** The codes of connection errors (PeerError) that are caused by wrong client settings. A retry would fail again. */
const LASTING_FAILURES: readonly string[] = ['EAUTH', 'ETLS', 'EPROTOCOL', 'EVERSION']
/** The error codes which mean that a coordinator is still being elected, or is still loading its state. */
export const COORDINATOR_PENDING: ReadonlySet<number | undefined> = new Set([
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
])
const PASSING: ReadonlySet<number | undefined> = new Set([
  ...COORDINATOR_PENDING,
  ErrorCode.BROKER_NOT_AVAILABLE,
  // A damaged range can be read again once another replica leads, or the leader has repaired it.
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.NOT_CONTROLLER,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.OFFSET_NOT_AVAILABLE,
  ErrorCode.REPLICA_NOT_AVAILABLE,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
])

/** Thrown when retries have run out of time. It has the error code of the last failure, which is its `cause`. */
export class NoProgress extends ClientError {
  override readonly cause: Error

  constructor(cause: Error, forMs: number) {
    const missingTopics = cause instanceof ClientError ? cause.missingTopics : []
    super(`No progress for ${forMs / 1000} s: ${cause.message}`, errorCodeOf(cause), undefined, missingTopics)
    this.cause = cause
  }
}

export const errorCodeOf = (error: unknown): number | undefined =>
  error instanceof ClientError ? error.errorCode : undefined

/** Returns whether the error is a temporary connection failure. */
export const isUnreachable = (error: unknown): boolean =>
  error instanceof PeerError && !LASTING_FAILURES.includes(error.code)

export const hasTimedOut = (error: unknown): boolean => error instanceof PeerError && error.code === 'ETIMEDOUT'

/** A broker that stops during a TLS handshake looks like a listener without TLS. */
const isCutHandshake = (error: unknown): boolean =>
  error instanceof Error && ((error as NodeJS.ErrnoException).code === 'ECONNRESET' || isCutHandshake(error.cause))

/** Returns whether a connected client can expect the error to end, as after a restart or a change of leader. */
export const isPassing = (error: unknown): boolean =>
  error instanceof PeerError ? isUnreachable(error) || isCutHandshake(error) : PASSING.has(errorCodeOf(error))

/** Like `isPassing`, for a topic that exists or is being created, of which a broker may not have heard yet. */
export const isPassingForTopic = (error: unknown): boolean =>
  isPassing(error) || errorCodeOf(error) === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION

export const isCoordinatorPending = (error: unknown): boolean => COORDINATOR_PENDING.has(errorCodeOf(error))

export interface RetryOptions {
  /** How long failures may follow each other. The default is the client's time limit. */
  readonly forMs?: number
  /** Chooses the errors that are worth a retry. The default is `isPassing`. */
  readonly passes?: (error: Error) => boolean
}

/** Paces the attempts of one operation, and ends them when they have failed for too long. */
export class Retries {
  readonly #client: Client
  readonly #options: RetryOptions
  #streak: { readonly sinceMs: number; attempts: number; stalledMs?: number } | undefined

  constructor(client: Client, options: RetryOptions = {}) {
    this.#client = client
    this.#options = options
  }

  /** Gives the next failure the full time limit again. */
  progressed(): void {
    this.#streak = undefined
  }

  /** Waits until the next attempt is due. Throws `error` if it does not pass, and NoProgress if the time is over. */
  async after(error: unknown): Promise<void> {
    const client = this.#client
    const { forMs = client.timeoutMs, passes = isPassing } = this.#options
    if (!(error instanceof Error) || error instanceof NoProgress || !passes(error)) throw error
    const nowMs = client.system.clock.monotonicMs()
    this.#streak ??= { sinceMs: nowMs, attempts: 0 }
    const streak = this.#streak
    if (++streak.attempts >= MIN_ATTEMPTS && nowMs - streak.sinceMs >= forMs) throw new NoProgress(error, forMs)
    if (nowMs - (streak.stalledMs ?? streak.sinceMs) >= STALLED_MS) {
      if (streak.stalledMs === undefined) client.onStalled?.(error.message)
      streak.stalledMs = nowMs
      // A broker that is cut off from the controller keeps naming the old leaders.
      client.leaveBootstrapServer()
    }
    await client.pause(Math.min(FIRST_PAUSE_MS * 2 ** (streak.attempts - 1), MAX_PAUSE_MS))
  }
}

/**
 * Runs `step` until it succeeds, or until `Retries.after` throws. The step must be safe to repeat, and must look up the
 * leaders and coordinators that it needs. A long step calls `progressed` to renew the time limit.
 */
export async function retrying<T>(
  client: Client,
  step: (progressed: () => void) => Promise<T>,
  options?: RetryOptions,
): Promise<T> {
  const retries = new Retries(client, options)
  for (;;) {
    try {
      return await step(() => retries.progressed())
    } catch (error) {
      await retries.after(error)
    }
  }
}
