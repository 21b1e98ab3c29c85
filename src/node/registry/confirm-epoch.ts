import type { PartitionImage } from '../../metadata/image.ts'

/**
 * A follower's answer to the question "Do you know a newer leader epoch for this partition than this node does?". The
 * value is 'unknown' if there was no usable answer.
 */
export type EpochAnswer = 'newer' | 'notNewer' | 'unknown'

/**
 * Checks that a partition's leader has not been replaced without this node's knowledge. It asks each follower whether
 * it knows a newer leader epoch. The caller must ask the leader separately. The promise resolves once enough followers
 * have said no to prove that no newer leader acknowledged a write before this call. It rejects if a follower says yes,
 * or if too few followers answer.
 */
export function confirmEpoch(
  { leader, replicas, isr, elr }: Pick<PartitionImage, 'leader' | 'replicas' | 'isr' | 'elr'>,
  minIsr: number,
  ask: (follower: number) => Promise<EpochAnswer>,
): Promise<void> {
  const followers = replicas.filter((id) => id !== leader)
  const unconfirmed = new Set(followers)
  const isEnough = () =>
    // A follower is unconfirmed until it says that it knows no newer leader epoch. Only unconfirmed followers can have
    // stored a write from a newer leader. No such write was acknowledged if they are fewer than the `minIsr` replicas
    // that it needs. There is also no newer leader if none of them could be elected, that is, if none is in the ISR or
    // is an eligible leader replica (ELR).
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
