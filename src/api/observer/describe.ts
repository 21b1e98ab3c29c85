import { type Observations, observationValues, parseObservationKey } from '../../../protocol/observations.ts'
import { CONFIG_SOURCE, type ConfigEntry } from '../../metadata/effective-config.ts'
import { type Right, rightTo } from '../authorize.ts'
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
  const asked = askedBy(keys)
  if (asked === undefined || asked.question === 'damage' || services.observer === undefined) return undefined
  const answer = services.observer.answer(asked.question, asked.about, {
    group: rightTo(services, context, 'DESCRIBE', 'GROUP'),
    topic: rightTo(services, context, 'DESCRIBE', 'TOPIC'),
    transactionalId: rightTo(services, context, 'DESCRIBE', 'TRANSACTIONAL_ID'),
  })
  return entriesOf(keys![0]!, answer)
}

/** Serves the key that asks for damage, which controllers answer too. Returns undefined for any other keys. */
export function describeDamage(
  services: Services,
  keys: readonly string[] | null,
  context: RequestContext,
): Promise<ConfigEntry[]> | undefined {
  const asked = askedBy(keys)
  if (asked?.question !== 'damage') return undefined
  const mayDescribe = rightTo(services, context, 'DESCRIBE', 'TOPIC')
  return damageOf(services, asked.about, mayDescribe).then((answer) => entriesOf(keys![0]!, answer))
}

const askedBy = (keys: readonly string[] | null) => (keys?.length === 1 ? parseObservationKey(keys[0]!) : undefined)

async function damageOf(services: Services, voters: string, mayDescribe: Right): Promise<Observations['damage']> {
  const ids = new Set(voters.split(',').map(Number))
  const answers = voters === '' ? [services.damage()] : await services.damageOfVoters(ids)
  const visible = <Item extends { topic: string }>(items: readonly Item[]) =>
    items.filter(({ topic }) => mayDescribe(topic))
  return answers.map((one) =>
    'failure' in one
      ? one
      : {
          ...one,
          logs: visible(one.logs),
          refusals: visible(one.refusals),
          setAside: visible(one.setAside).filter(({ dir }) => !services.observer?.wasCleared(dir)),
          waiting: visible(one.waiting),
        },
  )
}

function entriesOf(name: string, answer: unknown): ConfigEntry[] {
  return observationValues(answer).map((value) => ({
    name,
    value,
    source: CONFIG_SOURCE.DEFAULT,
    readOnly: true,
    sensitive: false,
    type: 0,
    documentation: '',
    synonyms: [],
  }))
}
