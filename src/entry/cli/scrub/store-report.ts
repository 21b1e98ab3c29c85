import type { RemoteLoss, StoreScrubRound } from '../../../../protocol/store-observations.ts'
import type { ClusterCommands } from '../../../base/advice.ts'
import { byteSize } from '../../../base/byte-size.ts'
import type { ClusterStoreScrub } from '../../../tools/client/tiering.ts'
import { partitionKey } from '../../../tools/client/topic-partitions.ts'
import { count, offsetRange, withCommas } from '../../../tools/findings/words.ts'

type Figure = 'segments' | 'bytes' | 'readBytes' | 'repaired' | 'moreLosses'

const total = (rounds: Iterable<StoreScrubRound>, figure: Figure): number =>
  [...rounds].reduce((sum, round) => sum + round[figure], 0)

export const storeProgress = (rounds: readonly StoreScrubRound[]): string =>
  `Checked ${count(total(rounds, 'segments'), 'segment')} in tiered storage, read ${byteSize(total(rounds, 'readBytes'))}`

export const lossesIn = ({ rounds }: ClusterStoreScrub): RemoteLoss[] =>
  [...rounds.values()].flatMap(({ losses }) => losses)

/** Returns a broker that still has some of the lost records on its disk. */
export const keeperOf = ({ rounds }: ClusterStoreScrub, loss: RemoteLoss): number | undefined =>
  [...rounds].find(([, { partitions }]) =>
    partitions.some(
      (one) =>
        partitionKey(one) === partitionKey(loss) &&
        one.localStart <= Math.max(loss.start, loss.end - 1) &&
        !loss.isBeyondDisks,
    ),
  )?.[0]

export function lossLine(scrub: ClusterStoreScrub, loss: RemoteLoss): string {
  const { start, end, reason, isGivenUp } = loss
  const what = start < end ? offsetRange(start, end) : `the indexes from offset ${start} on`
  const keeper = keeperOf(scrub, loss)
  const fate =
    keeper === undefined ? 'no broker has a copy' : `broker ${keeper} has a copy, and uploads it as the leader`
  return `${partitionKey(loss)} in ${scrub.name}: ${what}: ${reason}; ${isGivenUp ? 'given up' : fate}`
}

export function storeReport(scrub: ClusterStoreScrub, hasRead: boolean, commands: ClusterCommands) {
  const figure = (name: Figure) => total(scrub.rounds.values(), name)
  const losses = lossesIn(scrub)
  const damaged = losses.length + figure('moreLosses')
  const results = [
    ...(figure('repaired') > 0 ? [`${count(figure('repaired'), 'range')} repaired`] : []),
    ...(damaged > 0 ? [`${withCommas(damaged)} lost or damaged`] : []),
  ]
  const hopeless = new Set(losses.filter((loss) => keeperOf(scrub, loss) === undefined).map(({ topic }) => topic))
  const segments = `${count(figure('segments'), 'segment')} (${byteSize(figure('bytes'))}) in ${scrub.name}`
  const lines = [
    ...losses.map((loss) => lossLine(scrub, loss)),
    ...Array.from(
      hopeless,
      (topic) => `Put the objects back, or give up just these records: ${commands.giveUpStored(topic)}`,
    ),
    ...scrub.unchecked.map((text) => `Not checked: ${text}`),
    `${hasRead ? 'Read' : 'Checked the names and sizes of'} ${segments}: ${results.join(', ') || (hasRead ? 'no damage' : 'none is missing')}.`,
    ...(hasRead ? [] : ['Their content was not checked: --read-store downloads it.']),
  ]
  return { lines, isDamaged: damaged > 0, isComplete: scrub.unchecked.length === 0 }
}

export const hasTieredPartitions = ({ rounds, unchecked }: ClusterStoreScrub): boolean =>
  unchecked.length > 0 || [...rounds.values()].some(({ partitions }) => partitions.length > 0)
