import { observationValues, parseObservationKey } from '../../../protocol/observations.ts'
import { CONFIG_SOURCE, type ConfigEntry } from '../../metadata/effective-config.ts'
import { rightTo } from '../authorize.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'

/**
 * Serves the diagnostic data that the broker collects about its clients. Kafka has no API for this, so tools send
 * DescribeConfigs with a single special key (see protocol/observations.ts). The answer is filtered by the caller's
 * DESCRIBE permissions. Returns undefined for any other DescribeConfigs request.
 */
export function describeObservations(
  services: Services,
  keys: readonly string[] | null,
  context: RequestContext,
): ConfigEntry[] | undefined {
  const asked = keys?.length === 1 ? parseObservationKey(keys[0]!) : undefined
  if (asked === undefined || services.observer === undefined) return undefined
  const answer = services.observer.answer(asked.question, asked.about, {
    group: rightTo(services, context, 'DESCRIBE', 'GROUP'),
    topic: rightTo(services, context, 'DESCRIBE', 'TOPIC'),
    transactionalId: rightTo(services, context, 'DESCRIBE', 'TRANSACTIONAL_ID'),
  })
  return observationValues(answer).map((value) => ({
    name: keys![0]!,
    value,
    source: CONFIG_SOURCE.DEFAULT,
    readOnly: true,
    sensitive: false,
    type: 0,
    documentation: '',
    synonyms: [],
  }))
}
