import t from 'tap'
import { OFFSETS_IN_PART, offsetsInParts } from '../../../src/tools/client/group-offsets.ts'

/** Returns the number of groups in each request, for 300 groups with this many offsets each. */
async function partsFor(offsets: number) {
  const ids = Array.from({ length: 300 }, (_, at) => `job-${at}`)
  const partitions = Array.from({ length: offsets }, (_, partitionIndex) => ({ partitionIndex, committedOffset: 1 }))
  const [sizes, found]: [number[], string[]] = [[], []]
  const send = async (_: number, { groups }: { groups: { groupId: string }[] }) => {
    sizes.push(groups.length)
    return { groups: groups.map(({ groupId }) => ({ groupId, errorCode: 0, topics: [{ name: 't', partitions }] })) }
  }
  for await (const { groupId } of offsetsInParts({} as never, { versions: new Map(), send } as never, 'classic', ids))
    found.push(groupId)
  t.same(found, ids)
  return sizes
}

t.same(await partsFor(1), [8, 32, 128, 132], 'small groups take few requests')
t.equal(Math.max(...(await partsFor(200))), OFFSETS_IN_PART / 200, 'large groups come a few at a time')
