import type { AppendRequest, ProduceResult } from '../replica/types.ts'
import { failed } from './failed-produce.ts'
import type { RequestContext } from './handler.ts'
import type { Services } from './services.ts'

const lastChecks = new WeakMap<object, Promise<unknown>>()

/**
 * Validates the records of a Produce request against their schemas, and appends the records of each partition that
 * passes the validation. The requests of a connection are validated one after the other, so that pipelined requests are
 * appended in order.
 */
export async function appendChecked(
  services: Services,
  { connection }: RequestContext,
  request: AppendRequest,
): Promise<ProduceResult[]> {
  const check = () => services.valueCheck!.refusals(request.entries)
  const checking = lastChecks.get(connection)?.then(check, check) ?? check()
  lastChecks.set(connection, checking)
  const refusals = await checking
  const refused = request.entries.flatMap((entry, at) => {
    const refusal = refusals[at]
    if (refusal === undefined) return []
    services.replicas.refuseBatch(connection, entry, refusal.errorCode)
    return { ...failed(entry.topic, entry.topicId, entry.partition, refusal.errorCode), ...refusal }
  })
  const entries = request.entries.filter((_, at) => refusals[at] === undefined)
  return [...refused, ...(await services.replicas.append({ ...request, entries }))]
}
