import type { PartitionImage } from '../../metadata/image.ts'

/**
 * A follower's answer to the question "Do you know a newer leader epoch for this partition than this node does?". The
 * value is 'unknown' if there was no usable answer.
 */
export type EpochAnswer = 'newer' | 'notNewer' | 'unknown'

/**
 * Checks whether a partition's leader has been replaced, by asking the followers if they know a newer leader epoch.
 * Resolves once so many followers have said no that a newer leader cannot have acknowledged any write yet. Rejects if a
 * follower knows a newer epoch, or if too few followers answer.
 */
export function confirmEpoch(
  { leader, replicas, isr, elr }: Pick<PartitionImage, 'leader' | 'replicas' | 'isr' | 'elr'>,
  minIsr: number,
  ask: (follower: number) => Promise<EpochAnswer>,
): Promise<void> {
  const followers = replicas.filter((id) => id !== leader)
  // The followers that might know a newer leader epoch than this node. Each is removed when it answers 'notNewer'.
  const unconfirmed = new Set(followers)
  const isEnough = () =>
    // To acknowledge a write, a newer leader needs `minIsr` replicas that know its epoch. The newer leader must itself
    // come from the ISR or the eligible leader replicas (ELR).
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
