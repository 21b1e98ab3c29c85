import type { DamageQuestion, Observations } from '../../../protocol/observation-requests.ts'
import { type DamageEvidence, unrepairedIn } from '../../../protocol/observations.ts'
import { METADATA_TOPIC } from '../../metadata/topic-names.ts'
import { senderOf } from '../audit.ts'
import type { Caller } from './extension.ts'

/** Reads ids such as `4,5`. Without any, the request is about this node. */
export function parseVoters(text: string): ReadonlySet<number> | undefined {
  const ids = text === '' ? [] : text.split(',')
  return ids.every((id) => /^\s*\d+\s*$/.test(id)) ? new Set(ids.map(Number)) : undefined
}

export async function askDamage(
  voters: ReadonlySet<number>,
  caller: Caller,
  question: DamageQuestion = 'damage',
): Promise<Observations['damage']> {
  const { services } = caller
  const all = voters.size === 0 ? [services.damage()] : await services.damageOfVoters(voters, question)
  return all.map((one) => ('failure' in one ? one : visibleDamage(one, caller)))
}

export function scrub(voters: ReadonlySet<number>, caller: Caller): Promise<Observations['scrub']> {
  const { services, context } = caller
  if (voters.size === 0) {
    services.logger.info('a client has started a scrub', senderOf(context))
    services.startScrub()
  }
  return askDamage(voters, caller, 'scrub')
}

function visibleDamage(all: DamageEvidence, { services, may }: Caller): DamageEvidence {
  const visible = <Item extends { topic: string }>(items: readonly Item[]) =>
    items.filter(({ topic }) => topic === METADATA_TOPIC || may.topic(topic))
  const shown = {
    ...all,
    logs: visible(all.logs),
    lost: visible(all.lost),
    scrub: { ...all.scrub, flaws: visible(all.scrub.flaws) },
    uncheckedGaps: visible(all.uncheckedGaps),
    comparisons: visible(all.comparisons),
    refusals: visible(all.refusals),
    setAside: visible(all.setAside).filter(({ dir }) => !services.observer?.wasCleared(dir)),
    held: visible(all.held),
    // Brokers and tools of the last release fail without this list, which they read during a rolling upgrade.
    overwritten: [],
    waiting: visible(all.waiting),
    hiddenDamage: 0,
  }
  const hiddenLosses = all.lost.length - shown.lost.length
  return { ...shown, hiddenDamage: unrepairedIn(all) - unrepairedIn(shown) + hiddenLosses }
}
