import type { NodeMemory } from '../../base/budgets/node-memory.ts'
import { processMemory } from '../../base/system/memory.ts'
import type { DecodedRequest, Respond } from './respond.ts'

/** Each connection may hold a request of this size anyway. */
const SMALL_BYTES = 64 * 1024
/** A larger fetch waits no longer than this, since it keeps its place even if its client has gone. */
const MAX_WAIT_MS = 30_000

/**
 * Wraps `respond` so that a request that waits for other clients does not make them wait for queued.max.request.bytes.
 * What remains of a JoinGroup or a SyncGroup counts as the memory of its group. A large fetch is answered at once if
 * too many others wait.
 */
export function withWaitingRequests(respond: Respond, memory: NodeMemory | undefined): Respond {
  let waitingBytes = 0
  memory?.meter('waitingFetches', () => waitingBytes)
  const respondToLarge = async (decoded: DecodedRequest, fetch: { maxWaitMs: number }) => {
    const { bytes } = decoded.incoming
    const isFull = waitingBytes + bytes > (memory ?? processMemory()).limitOf('waitingFetches')
    fetch.maxWaitMs = Math.min(fetch.maxWaitMs, isFull ? 0 : MAX_WAIT_MS)
    // A fetch that does not wait keeps its share of the request memory while it reads.
    if (fetch.maxWaitMs <= 0) return respond(decoded)
    decoded.context.incoming?.release()
    waitingBytes += bytes
    try {
      return await respond(decoded)
    } finally {
      waitingBytes -= bytes
    }
  }
  return (decoded) => {
    const { handler, request, incoming, context } = decoded
    if (!handler.waitsForClients) return respond(decoded)
    if (incoming.bytes > SMALL_BYTES && isFetch(request)) return respondToLarge(decoded, request)
    context.incoming?.release()
    return respond(decoded)
  }
}

const isFetch = (request: unknown): request is { maxWaitMs: number } => 'maxWaitMs' in (request as object)
