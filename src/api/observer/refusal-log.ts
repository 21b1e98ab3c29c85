import { type Denial, denialKey } from '../../../protocol/denial.ts'
import { isRetriable } from '../../../protocol/errors.ts'
import { type LoggedRefusal, RECENT_MS } from '../../../protocol/observations.ts'
import { isAnswer, NOTHING_TO_CHANGE, REMEDIES, remedyFor } from '../../../protocol/remedies.ts'
import { clusterCommands } from '../../base/advice.ts'
import { BoundedMap } from '../../base/bounded.ts'
import { LineLimit } from '../../base/line-limit.ts'
import type { Logger } from '../../base/logger.ts'
import { clientKey } from '../../clients/identity.ts'
import { denialText, operationWord, remedyOfDenial, resourceText } from '../../journal/denial-text.ts'
import type { Failure } from '../witness/failure.ts'

const MAX_REFUSALS = 200
const LINES_A_MINUTE = 20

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

function isIncurable(api: string, code: number, { error, message, isInjected }: Failure): boolean {
  if (isInjected || isAnswer(api, error) || message?.startsWith(NOTHING_TO_CHANGE)) return false
  if (error === 'CORRUPT_MESSAGE') return api === 'Produce'
  return Object.hasOwn(REMEDIES, error) || !(isRetriable(code) || RECOVERED.includes(error))
}

type Client = Pick<LoggedRefusal, 'clientId' | 'host'>

const defined = (fields: object) =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined))

const fieldsOf = (denial: Denial) => ({
  user: denial.principal,
  operation: operationWord(denial.operation),
  resource: resourceText(denial),
})

/** Logs each refusal that no retry cures, once for a client, error and subject, and keeps the recent ones for `doctor`. */
export class RefusalLog {
  readonly #logger: Logger
  readonly #refusals = new BoundedMap<string, LoggedRefusal>(MAX_REFUSALS)
  readonly #looks = new BoundedMap<string, LoggedRefusal>(MAX_REFUSALS)
  readonly #lines: LineLimit

  constructor(logger: Logger) {
    this.#logger = logger
    this.#lines = new LineLimit(LINES_A_MINUTE, () =>
      logger.warn('further refusals of this minute are not logged; odradek doctor lists the recent ones'),
    )
  }

  add(client: Client, api: string, code: number, failure: Failure, nowMs: number): void {
    if (!isIncurable(api, code, failure)) return
    const { error, topic, groupId, transactionalId, message, denial } = failure
    if (!this.#isNew(this.#refusals, client, api, failure, nowMs) || !this.#lines.admits(nowMs)) return
    const { clientId, host } = client
    const fields = { client: clientId, host, topic, group: groupId, transactionalId }
    if (denial === undefined)
      this.#logger.warn(
        `refused ${api} with ${error}. ${remedyFor(error, message)}`,
        defined({ ...fields, reason: message }),
      )
    else {
      const { advice, command } = remedyOfDenial(denial, clusterCommands())
      const remedy = command === undefined ? advice : `${advice} "${command}"`
      this.#logger.warn(
        `refused ${api} with ${error}: ${denialText(denial)}. ${remedy}`,
        defined({ ...fields, ...fieldsOf(denial) }),
      )
    }
  }

  /** Logs what a tool was denied to look at. It has asked by itself and goes on without, so nothing is to be done. */
  addLook(client: Client, api: string, failure: Failure, nowMs: number): void {
    if (!this.#isNew(this.#looks, client, api, failure, nowMs) || !this.#lines.admits(nowMs)) return
    const fields = { client: client.clientId, host: client.host, ...fieldsOf(failure.denial!) }
    this.#logger.info(`refused ${api} of a tool: ${denialText(failure.denial!)}`, fields)
  }

  /** Counts a refusal. A denial is new again after a pause, since its user may have had the right meanwhile. */
  #isNew(known: Map<string, LoggedRefusal>, client: Client, api: string, failure: Failure, nowMs: number): boolean {
    const { clientId, host } = client
    const { error, topic, groupId, transactionalId, message, denial } = failure
    const key = JSON.stringify([clientKey(client), error, denialKey(denial) ?? [topic, groupId, transactionalId]])
    const last = known.get(key)
    const count = last === undefined || (denial && nowMs - last.lastMs > RECENT_MS) ? 1 : last.count + 1
    const subjects = { topic, groupId, transactionalId }
    known.set(key, { clientId, host, api, error, ...subjects, message, denial, count, lastMs: nowMs })
    return count === 1
  }

  recent(nowMs: number): LoggedRefusal[] {
    return [...this.#refusals.values()].filter(({ lastMs }) => nowMs - lastMs <= RECENT_MS)
  }

  clear(): void {
    this.#refusals.clear()
    this.#looks.clear()
  }
}
