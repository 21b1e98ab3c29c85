import { ProduceRequest } from '../../../protocol/api/00-produce.ts'
import { pause } from '../../base/time.ts'
import { encodeRequest } from '../dispatch/forwarding.ts'
import type { Respond } from '../dispatch/respond.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import type { Call } from './consequences.ts'
import type { FaultPorts, InjectedFaults, Run } from './faults.ts'

/** Wraps `respond`, so that the faults that a test has injected apply to each request. */
export function withFaults(unpaused: Respond, faults: InjectedFaults, services: Services, call: Call): Respond {
  const respond = faults.pause.wrap(unpaused)
  const ports: FaultPorts = {
    delay: (delayMs) => pause(services.timers, delayMs),
    nameOf: ({ name, topic, topicId }) =>
      String(name || topic || services.image().topics.byId.get(String(topicId))?.name),
    call,
  }
  const order = faults.produceOrder
  return (decoded) => {
    if (faults.isEmpty && order.isEmpty) return respond(decoded)
    const { incoming } = decoded
    const run: Run = (handler, request, context) => {
      // Requests are forwarded to the controller as raw bytes, so a request must be encoded again if a fault has
      // removed topics from it.
      const isPart = request !== decoded.request
      const frame = isPart && handler.forwarded ? encodeRequest(handler, incoming.header, request) : incoming.frame
      const sharesBuffer = isPart && handler.reusesRequestBuffer
      return respond({
        handler,
        request,
        incoming: { ...incoming, frame },
        context: sharesBuffer ? withoutRelease(context) : context,
      })
    }
    const { handler, request, context } = decoded
    if (handler.key !== ProduceRequest.key) return faults.apply(run, handler, request, context, ports)
    return order.keep(context.connection, request as ProduceRequest, run, (runInTurn, endedEarly) =>
      faults.apply(runInTurn, handler, request, context, {
        ...ports,
        delay: (delayMs) => Promise.race([ports.delay(delayMs), endedEarly]),
      }),
    )
  }
}

/** The parts of a request lie in one buffer, so none of them may release it. The connection does, after the answer. */
const withoutRelease = ({ incoming: _, ...context }: RequestContext): RequestContext => context
