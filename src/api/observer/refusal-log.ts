import { isRetriable } from '../../../protocol/errors.ts'
import { type LoggedRefusal, RECENT_MS } from '../../../protocol/observations.ts'
import { isAnswer, REMEDIES, remedyFor } from '../../../protocol/remedies.ts'
import { BoundedMap } from '../../base/bounded.ts'
import type { Logger } from '../../base/logger.ts'
import { clientKey } from '../../clients/identity.ts'
import type { Failure } from '../witness/failure.ts'

const MAX_REFUSALS = 200
const LINES = { most: 20, withinMs: 60_000 }

/** Errors that the protocol calls final, but from which every client recovers without its application. */
const RECOVERED = [
  'OFFSET_OUT_OF_RANGE',
  'ILLEGAL_GENERATION',
  'UNKNOWN_MEMBER_ID',
  'FENCED_MEMBER_EPOCH',
  'STALE_MEMBER_EPOCH',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'DUPLICATE_SEQUENCE_NUMBER',
  'UNKNOWN_PRODUCER_ID',
  'OPERATION_NOT_ATTEMPTED',
  'GROUP_ID_NOT_FOUND',
  'REBOOTSTRAP_REQUIRED',
]

function isIncurable(api: string, code: number, { error, isInjected }: Failure): boolean {
  if (isInjected || isAnswer(api, error)) return false
  if (error === 'CORRUPT_MESSAGE') return api === 'Produce'
  return Object.hasOwn(REMEDIES, error) || !(isRetriable(code) || RECOVERED.includes(error))
}

/** Logs each refusal that no retry cures, once for a client, error and subject, and keeps the recent ones for `doctor`. */
export class RefusalLog {
  readonly #logger: Logger
  readonly #refusals = new BoundedMap<string, LoggedRefusal>(MAX_REFUSALS)
  #lines = { count: 0, sinceMs: 0 }

  constructor(logger: Logger) {
    this.#logger = logger
  }

  add(client: { clientId: string; host: string }, api: string, code: number, failure: Failure, nowMs: number): void {
    if (!isIncurable(api, code, failure)) return
    const { clientId, host } = client
    const { error, topic, groupId, transactionalId, message } = failure
    const key = JSON.stringify([clientKey(client), error, topic, groupId, transactionalId])
    const count = (this.#refusals.get(key)?.count ?? 0) + 1
    const subjects = { topic, groupId, transactionalId }
    this.#refusals.set(key, { clientId, host, api, error, ...subjects, message, count, lastMs: nowMs })
    if (count > 1 || !this.#mayLog(nowMs)) return
    const fields = { client: clientId, host, topic, group: groupId, transactionalId, reason: message }
    this.#logger.warn(
      `refused ${api} with ${error}. ${remedyFor(error)}`,
      Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)),
    )
  }

  recent(nowMs: number): LoggedRefusal[] {
    return [...this.#refusals.values()].filter(({ lastMs }) => nowMs - lastMs <= RECENT_MS)
  }

  clear(): void {
    this.#refusals.clear()
  }

  #mayLog(nowMs: number): boolean {
    if (nowMs - this.#lines.sinceMs > LINES.withinMs) this.#lines = { count: 0, sinceMs: nowMs }
    if (++this.#lines.count === LINES.most + 1)
      this.#logger.warn('further refusals of this minute are not logged; odradek doctor lists the recent ones')
    return this.#lines.count <= LINES.most
  }
}
