import type { PartitionImage } from '../../metadata/image.ts'

/**
 * A follower's answer when this node asks whether the follower has seen a newer leader epoch for a partition. The value
 * is 'unknown' if there was no usable answer.
 */
export type EpochAnswer = 'newer' | 'notNewer' | 'unknown'

/**
 * Guards against stale reads from a leader that has been replaced without knowing it. Asks the followers whether they
 * have seen a newer leader epoch. Resolves once enough followers have said no to prove that no other leader has
 * committed a write. Rejects if any follower says yes, or if too few answer.
 */
export function confirmEpoch(
  { leader, replicas, isr, elr }: Pick<PartitionImage, 'leader' | 'replicas' | 'isr' | 'elr'>,
  minIsr: number,
  ask: (follower: number) => Promise<EpochAnswer>,
): Promise<void> {
  const followers = replicas.filter((id) => id !== leader)
  // The followers that might know of a newer leader. A follower is removed from this set when it answers that it has
  // seen no newer leader epoch.
  const unconfirmed = new Set(followers)
  const isEnough = () =>
    // The followers that have not confirmed the leader epoch might be following a newer leader. In two cases, that
    // leader cannot have acknowledged a write:
    // - These followers are too few to satisfy min.insync.replicas.
    // - None of them could become leader, since none is in the ISR or the eligible leader replicas (ELR).
    unconfirmed.size < Math.min(minIsr, replicas.length) || ![...isr, ...elr].some((id) => unconfirmed.has(id))
  if (isEnough()) return Promise.resolve()
  return new Promise((resolve, reject) => {
    const answers = followers.map(async (follower) => {
      const answer = await ask(follower)
      if (answer === 'newer') reject(new Error('it has a newer leader than this node knows'))
      if (answer === 'notNewer') unconfirmed.delete(follower)
      if (isEnough()) resolve()
    })
    void Promise.allSettled(answers).then(() => reject(new Error('its followers do not confirm its leader')))
  })
}
