import type { Clock } from '../../base/time.ts'
import type { Respond } from '../dispatch/respond.ts'
import { CloseConnection } from '../handler.ts'
import { errorIn, type RequestLog } from './request-log.ts'

/** Wraps `respond`, so that each request is added to the request log once its response is ready. */
export const recorded =
  (respond: Respond, requests: RequestLog, clock: Clock): Respond =>
  async (decoded) => {
    const { header, bytes } = decoded.incoming
    const startedMs = clock.monotonicMs()
    requests.witness?.requested(decoded)
    const response = await respond(decoded)
    requests.witness?.answered(decoded, response)
    const failure = response instanceof CloseConnection ? response.message : errorIn(response)
    requests.add(clock.wallMs(), header, bytes, clock.monotonicMs() - startedMs, failure)
    return response
  }
