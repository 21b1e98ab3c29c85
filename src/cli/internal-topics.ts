import { CommandError } from './command-error.ts'

/** What coordinators keep in each internal topic. They find a key by the number of its partitions. */
const CONTENTS: ReadonlyMap<string, string> = new Map([
  ['__consumer_offsets', 'all consumer groups and their offsets'],
  ['__transaction_state', 'the state of all transactions'],
  ['__share_group_state', 'the progress of all share groups'],
])

export const allowInternalOption = {
  'allow-internal': { type: 'boolean', default: false, describe: 'allow this for topics such as __consumer_offsets' },
} as const

/** Throws CommandError if `change`, such as `Deleting`, would damage an internal topic. */
export function refuseInternal(change: string, topics: readonly string[]): void {
  const topic = topics.find((name) => CONTENTS.has(name))
  if (topic !== undefined)
    throw new CommandError(`${change} ${topic} loses ${CONTENTS.get(topic)}. To do it anyway, add --allow-internal.`)
}
