import { ErrorCode } from '../../../protocol/errors.ts'
import { pushed } from '../../base/short-lists.ts'
import { giveBack } from '../../base/slabs.ts'
import { FetchSet } from '../serve/fetch-set.ts'
import {
  type FetchContext,
  hasRecords,
  keyOf,
  NO_SESSION,
  note,
  type Session,
  type SessionAnswer,
  type SessionRequest,
  type SessionResult,
} from './session.ts'

function answer<Result extends SessionResult>(
  errorCode: number,
  sessionId: number,
  results: readonly Result[],
): SessionAnswer<Result> {
  let responses: SessionAnswer<Result>['responses'] = []
  let last: SessionAnswer<Result>['responses'][number] | undefined
  for (const result of results) {
    if (last === undefined || last.topicId !== result.topicId || last.topic !== result.topic) {
      last = { topic: result.topic, topicId: result.topicId, partitions: [] }
      responses = pushed(responses, last)
    }
    last.partitions.push(result)
  }
  return { errorCode, sessionId, responses }
}

/** Answers a Fetch request with an error, because its fetch session does not exist or does not match the request. */
export class ErrorContext implements FetchContext {
  readonly errorCode: number
  readonly partitions = FetchSet.of([])

  constructor(errorCode: number) {
    this.errorCode = errorCode
  }

  build(): SessionAnswer<never> {
    return answer(this.errorCode, NO_SESSION, [])
  }

  throttled(): SessionAnswer<never> {
    return this.build()
  }
}

/** Handles a full Fetch request that uses no fetch session. */
export class SessionlessContext implements FetchContext {
  readonly errorCode = ErrorCode.NONE
  readonly partitions: FetchSet

  constructor(request: SessionRequest) {
    this.partitions = FetchSet.of(request.partitions)
  }

  build<Result extends SessionResult>(results: readonly Result[]): SessionAnswer<Result> {
    return answer(ErrorCode.NONE, NO_SESSION, results)
  }

  throttled(): SessionAnswer<never> {
    return answer(ErrorCode.NONE, NO_SESSION, [])
  }
}

/**
 * Opens a fetch session for a full Fetch request. `results` holds what was fetched for each partition of the request.
 * Returns the session id, or 0 if the session cache is full.
 */
export type OpenSession = (request: SessionRequest, results: readonly SessionResult[]) => number

/** Handles a full Fetch request, and opens a fetch session for it if the session cache has room. */
export class FullContext extends SessionlessContext {
  readonly #request: SessionRequest
  readonly #open: OpenSession

  constructor(request: SessionRequest, open: OpenSession) {
    super(request)
    this.#request = request
    this.#open = open
  }

  override build<Result extends SessionResult>(results: readonly Result[]): SessionAnswer<Result> {
    return answer(ErrorCode.NONE, this.#open(this.#request, results), results)
  }
}

/** Handles a Fetch request in an existing session, where request and response name only the partitions that changed. */
export class IncrementalContext implements FetchContext {
  readonly errorCode = ErrorCode.NONE
  readonly partitions: FetchSet
  readonly #session: Session
  readonly #epoch: number

  constructor(session: Session) {
    this.#session = session
    this.#epoch = session.epoch
    this.partitions = session.set
  }

  build<Result extends SessionResult>(results: readonly Result[]): SessionAnswer<Result> {
    const session = this.#session
    if (session.epoch !== this.#epoch) {
      for (const { records } of results) giveBack(records)
      return answer(ErrorCode.INVALID_FETCH_SESSION_EPOCH, session.id, [])
    }
    const changed: Result[] = []
    for (const result of results) {
      const partition = session.partitions.get(keyOf(result))
      if (partition === undefined || !note(partition, result)) {
        giveBack(result.records)
        continue
      }
      changed.push(result)
      if (hasRecords(result)) session.set.moveToEnd(partition)
    }
    return answer(ErrorCode.NONE, session.id, changed)
  }

  throttled(): SessionAnswer<never> {
    const stale = this.#session.epoch !== this.#epoch
    return answer(stale ? ErrorCode.INVALID_FETCH_SESSION_EPOCH : ErrorCode.NONE, this.#session.id, [])
  }
}
