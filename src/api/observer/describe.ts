import {
  type DamageEvidence,
  observationValues,
  parseObservationKey,
  unrepairedIn,
} from '../../../protocol/observations.ts'
import { parseStoreTask } from '../../../protocol/store-observations.ts'
import { CONFIG_SOURCE, type ConfigEntry } from '../../metadata/effective-config.ts'
import { METADATA_TOPIC } from '../../metadata/topic-names.ts'
import { senderOf } from '../audit.ts'
import { demand, type Right, rightTo } from '../authorize.ts'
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
  if (
    asked === undefined ||
    asked.question === 'damage' ||
    asked.question === 'scrub' ||
    services.observer === undefined
  )
    return undefined
  const answer = services.observer.answer(asked.question, asked.about, {
    group: rightTo(services, context, 'DESCRIBE', 'GROUP'),
    topic: rightTo(services, context, 'DESCRIBE', 'TOPIC'),
    transactionalId: rightTo(services, context, 'DESCRIBE', 'TRANSACTIONAL_ID'),
  })
  return entriesOf(keys![0]!, answer)
}

/** Serves the keys for damage and scrubs, which controllers answer too. Returns undefined for any other keys. */
export function describeDamage(
  services: Services,
  keys: readonly string[] | null,
  context: RequestContext,
): Promise<ConfigEntry[]> | undefined {
  const asked = askedBy(keys)
  if (asked?.question === 'tiering' && asked.about !== '')
    return askStore(services, asked.about, context)?.then((answer) => entriesOf(keys![0]!, answer))
  if (asked?.question !== 'damage' && asked?.question !== 'scrub') return undefined
  const { question, about: voters } = asked
  if (question === 'scrub') demand(services, context, 'ALTER', 'CLUSTER')
  if (question === 'scrub' && voters === '') {
    services.logger.info('a client has started a scrub', senderOf(context))
    services.startScrub()
  }
  const mayDescribe = rightTo(services, context, 'DESCRIBE', 'TOPIC')
  const ids = new Set(voters.split(',').map(Number))
  const answers = voters === '' ? Promise.resolve([services.damage()]) : services.damageOfVoters(ids, question)
  return answers.then((all) => {
    const visible = all.map((one) => ('failure' in one ? one : visibleDamage(services, one, mayDescribe)))
    return entriesOf(keys![0]!, visible)
  })
}

function askStore(services: Services, about: string, context: RequestContext) {
  const task = parseStoreTask(about)
  if (task !== undefined) {
    demand(services, context, 'ALTER', 'CLUSTER')
    if (task.kind !== 'scrub')
      services.logger.info(`a client has asked tiered storage for ${task.kind}`, senderOf(context))
  }
  const mayDescribe = rightTo(services, context, 'DESCRIBE', 'TOPIC')
  return services.observer?.askStore(task).then((answer) => {
    if (answer?.scrub === undefined) return answer
    const { scrub } = answer
    const partitions = scrub.partitions.filter(({ topic }) => mayDescribe(topic))
    const losses = scrub.losses.filter(({ topic }) => mayDescribe(topic))
    return {
      ...answer,
      scrub: { ...scrub, partitions, losses, moreLosses: scrub.moreLosses + scrub.losses.length - losses.length },
    }
  })
}

const askedBy = (keys: readonly string[] | null) => (keys?.length === 1 ? parseObservationKey(keys[0]!) : undefined)

function visibleDamage(services: Services, all: DamageEvidence, mayDescribe: Right): DamageEvidence {
  const visible = <Item extends { topic: string }>(items: readonly Item[]) =>
    items.filter(({ topic }) => topic === METADATA_TOPIC || mayDescribe(topic))
  const shown = {
    ...all,
    logs: visible(all.logs),
    lost: visible(all.lost ?? []),
    scrub: { ...all.scrub, flaws: visible(all.scrub.flaws) },
    comparisons: visible(all.comparisons ?? []),
    refusals: visible(all.refusals),
    setAside: visible(all.setAside).filter(({ dir }) => !services.observer?.wasCleared(dir)),
    waiting: visible(all.waiting),
    hiddenDamage: 0,
  }
  const hiddenLosses = (all.lost?.length ?? 0) - shown.lost.length
  return { ...shown, hiddenDamage: unrepairedIn(all) - unrepairedIn(shown) + hiddenLosses }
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
