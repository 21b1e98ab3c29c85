// Reads ranges of a topic although their leaders end. Committed records are the same in each replica.
import type { Partition } from '../../../replica/partition.ts'
import type { ClusterView } from '../../local-cluster/cluster-view.ts'
import { unlessInterrupted } from '../../local-cluster/waits.ts'
import { committedPages, type LoggedRecord, type LogRange } from '../messages.ts'

const partitionsOf = (ranges: readonly LogRange[]): Partition[] => ranges.map(({ partition }) => partition)

const atNewLeaders = (view: ClusterView, ranges: readonly LogRange[]): Promise<LogRange[]> =>
  Promise.all(
    ranges.map(async (range) => {
      const { topic, topicId, index } = range.partition
      if (view.hasBroker && view.findTopic(topic)?.id !== topicId)
        throw new RangeError(`topic ${topic} was deleted while it was read: await the read before a reset`)
      return { ...range, partition: (await view.leaderOf(topic, index)).partition }
    }),
  )

/** Begins `read` anew after each interruption. */
export async function readAtLeaders<Result extends object>(
  view: ClusterView,
  given: readonly LogRange[],
  read: (ranges: readonly LogRange[]) => Promise<Result>,
): Promise<Result> {
  for (let ranges = given; ; ranges = await atNewLeaders(view, ranges)) {
    const result = await view.reading(partitionsOf(ranges), read(ranges)).catch(unlessInterrupted)
    if (result !== undefined) return result
  }
}

/** Like `committedPages`, and goes on after the last page that it has yielded. */
export async function* pagesAtLeaders(view: ClusterView, given: readonly LogRange[]): AsyncGenerator<LoggedRecord[]> {
  const nextOffsets = new Map<number, number>()
  for (let ranges = given; ; ranges = await atNewLeaders(view, ranges)) {
    const pages = committedPages(
      ranges.map((one) => ({ ...one, from: nextOffsets.get(one.partition.index) ?? one.from })),
    )
    for (;;) {
      const next = await view.reading(partitionsOf(ranges), pages.next()).catch(unlessInterrupted)
      if (next === undefined) break
      if (next.done) return
      for (const { partition, record } of next.value) nextOffsets.set(partition.index, record.offset + 1)
      yield next.value
    }
  }
}
