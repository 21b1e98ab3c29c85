import type { PartitionImage } from '../../metadata/image.ts'

/** The result of asking a follower whether it knows a newer leader epoch than the epoch that is being confirmed. */
export type EpochAnswer = 'newer' | 'notNewer' | 'unknown'

/**
 * Checks that a partition's leader has not been replaced, by asking each follower whether it knows a newer leader
 * epoch. The caller must ask the leader separately. A follower "confirms" by answering that it knows no newer epoch.
 * The promise resolves as soon as it is certain that no newer leader acknowledged a write before this call. Either of
 * two conditions makes that certain. The first is that fewer than `minIsr` followers have yet to confirm, because an
 * acknowledged write needs `minIsr` replicas. The second is that every follower in the ISR and every eligible leader
 * replica has confirmed, because a new leader would be one of those replicas. The promise rejects if a follower knows a
 * newer epoch, or if too few followers confirm.
 */
export function confirmEpoch(
  { leader, replicas, isr, elr }: Pick<PartitionImage, 'leader' | 'replicas' | 'isr' | 'elr'>,
  minIsr: number,
  ask: (follower: number) => Promise<EpochAnswer>,
): Promise<void> {
  const followers = replicas.filter((id) => id !== leader)
  const unconfirmed = new Set(followers)
  const isEnough = () =>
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
