import { ProduceRequest } from '../../../protocol/api/00-produce.ts'
import { encodeRequest } from '../dispatch/forwarding.ts'
import type { Respond } from '../dispatch/respond.ts'
import type { Services } from '../services.ts'
import type { Call } from './consequences.ts'
import type { FaultPorts, InjectedFaults, Run } from './faults.ts'

/** Wraps `respond`, so that the faults that a test has injected apply to each request. */
export function withFaults(unpaused: Respond, faults: InjectedFaults, services: Services, call: Call): Respond {
  const respond = faults.pause.wrap(unpaused)
  const ports: FaultPorts = {
    timers: services.timers,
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
      const isIntact = request === decoded.request || !handler.forwarded
      const frame = isIntact ? incoming.frame : encodeRequest(handler, incoming.header, request)
      return respond({ handler, request, incoming: { ...incoming, frame }, context })
    }
    const { handler, request, context } = decoded
    const apply = (next: Run) => faults.apply(next, handler, request, context, ports)
    if (handler.key !== ProduceRequest.key) return apply(run)
    return order.keep(context.connection, request as ProduceRequest, run, apply)
  }
}
