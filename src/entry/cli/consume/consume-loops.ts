// This file has three loops that read and print records: one that reads without a group, one for a member of a consumer
// group, and one for a member of a share group.
import type { Client } from '../../../tools/client/client.ts'
import { GroupConsumer } from '../../../tools/client/group-consumer.ts'
import { describeGroup } from '../../../tools/client/groups.ts'
import { ISOLATION } from '../../../tools/client/offsets.ts'
import { retrying } from '../../../tools/client/retry.ts'
import { ShareConsumer } from '../../../tools/client/share-consumer.ts'
import { namedPartitions, partitionKey } from '../../../tools/client/topic-partitions.ts'
import { type Position, TopicReader } from '../../../tools/client/topic-reader.ts'
import { CommandError } from '../common/command-error.ts'
import { stopSignal } from '../common/stop-signal.ts'
import type { Printer } from './consume-printer.ts'
import { printNote, type Range, startPositions } from './consume-range.ts'

/** How long a group member that has no assigned partitions sleeps before it checks for a rebalance again. */
const IDLE_MS = 200

interface Membership {
  readonly topics: readonly string[]
  readonly group: string
  /** Whether to commit offsets. If false, the consumer group's offsets stay unchanged. */
  readonly commits: boolean
  /**
   * Whether the user gave a start position. If so, the command tells the user that the group's committed offsets take
   * precedence over that position.
   */
  readonly isStartNamed: boolean
}

/** Returns texts such as `orders` and `orders:0,2`. */
export const namesOf = (topics: readonly string[], partition: number | undefined): string[] =>
  topics.map((topic) => (partition === undefined ? topic : `${topic}:${partition}`))

export async function consume(client: Client, range: Range, printer: Printer, names: readonly string[]): Promise<void> {
  const partitions = await retrying(client, () => namedPartitions(client, names))
  const whole = printer.stopsAtEnd ? [] : names.filter((name) => !name.includes(':'))
  const reader = new TopicReader(client, await startPositions(client, partitions, range), readerOptions(range))
  while (!printer.isDone(reader)) {
    await printer.print(reader)
    reader.followNewPartitions(whole)
  }
  printer.summarize()
}

/** Consumes as a member of a group. Offsets are committed only after their records are written to standard output. */
export async function consumeInGroup(
  client: Client,
  range: Range,
  printer: Printer,
  options: Membership,
): Promise<void> {
  const { topics, group, commits } = options
  const lookUp = () => retrying(client, () => namedPartitions(client, topics))
  // A missing topic is reported before the group is joined.
  const atStart = new Set((await lookUp()).map(partitionKey))
  const { type } = await retrying(client, async () => describeGroup(await client.coordinator(group), group))
  if (type === 'share') return consumeInShareGroup(client, range, printer, options)
  const member = new GroupConsumer(client, group, [...new Set(topics)])
  const stop = stopSignal()
  let isWarned = false
  let positions: readonly Position[] = []
  try {
    while (stop.signal === undefined) {
      const assigned = await Promise.race([member.join(), stop.received])
      if (assigned === undefined) break
      const committed = new Map(assigned.map((one) => [partitionKey(one), one.committed]))
      const partitions = (await lookUp()).filter((one) => committed.has(partitionKey(one)))
      const continued = assigned.find((one) => one.committed !== undefined)
      if (!isWarned && positions.length === 0 && options.isStartNamed && continued !== undefined) {
        isWarned = true
        process.stderr.write(`${startIgnored(client, group, continued.topic)}\n`)
      }
      const commit = committer(member, commits, committed)
      keepPositions(positions, committed)
      beginNewPartitions(committed, atStart)
      positions = await startPositions(client, partitions, range, committed)
      // Without an offset, the next run would skip what is written until then.
      await commit(positions)
      const reader = new TopicReader(client, positions, readerOptions(range))
      printer.endIdleness()
      while (!member.mustRejoin && stop.signal === undefined) {
        const isDone = printer.isDone(reader)
        if (isDone && !(printer.left > 0 && (await member.mayGetMore()))) return
        await (isDone || positions.length === 0
          ? client.pause(IDLE_MS)
          : printer.print(reader).finally(() => commit(positions)))
      }
    }
  } finally {
    await member.leave()
    printer.summarize()
    stop.resend()
  }
}

/** Returns a function that commits the positions which differ from the group's offsets. */
function committer(member: GroupConsumer, commits: boolean, committed: ReadonlyMap<string, number | undefined>) {
  const stored = new Map(committed)
  return async (positions: readonly Position[]): Promise<void> => {
    const moved = positions.filter((one) => one.offset >= 0 && one.offset !== stored.get(partitionKey(one)))
    for (const one of moved) stored.set(partitionKey(one), one.offset)
    if (commits) await member.commit(moved)
  }
}

/** A partition that is new has only records that were written while this command ran. */
function beginNewPartitions(committed: Map<string, number | undefined>, known: ReadonlySet<string>): void {
  for (const [key, offset] of committed) if (!known.has(key)) committed.set(key, offset ?? 0)
}

/**
 * Lets a member go on where it was in the partitions that it keeps after a rebalance. The group may have refused the last
 * commit, or may have no offset, in which case a new start at the end would skip records. Raises the offsets in
 * `committed`.
 */
function keepPositions(positions: readonly Position[], committed: Map<string, number | undefined>): void {
  for (const one of positions) {
    const key = partitionKey(one)
    if (committed.has(key) && one.offset > (committed.get(key) ?? -1)) committed.set(key, one.offset)
  }
}

/**
 * Consumes as a member of a share group, and acknowledges records only after they have been written to standard output.
 * With --exit, it stops at the first fetch that returns no records.
 */
async function consumeInShareGroup(client: Client, range: Range, printer: Printer, options: Membership): Promise<void> {
  const { topics, group } = options
  if (range.untilMs !== undefined && range.untilMs <= Date.now())
    throw notForShareGroup('--until with a past time', group)
  if (!options.commits) throw notForShareGroup('enable.auto.commit=false', group)
  if (range.isolationLevel === ISOLATION.READ_COMMITTED) process.stderr.write(`${isolationIgnored(group)}\n`)
  if (options.isStartNamed) process.stderr.write(`${startIgnored(client, group, topics[0]!)}\n`)
  const member = new ShareConsumer(client, group, [...new Set(topics)])
  const stop = stopSignal()
  try {
    let isAtEnd = false
    while (stop.signal === undefined && !printer.isDone({ isAtEnd, ensureAllRead: () => member.ensureAllRead() })) {
      isAtEnd = await member.poll(
        () => printer.left,
        (records, source) => printer.write(records, () => source),
      )
    }
  } finally {
    await member.leave()
    printer.summarize()
    stop.resend()
  }
}

export const readerOptions = ({ isolationLevel, resetsTo }: Range) => ({ isolationLevel, resetsTo, onNote: printNote })

const startIgnored = ({ commands }: Client, group: string, topic: string): string =>
  `Group ${group} has offsets in ${topic} and continues from them. To read from elsewhere, move them first: ` +
  commands.moveGroupToStart(group, topic)

const isolationIgnored = (group: string): string =>
  `Group ${group} is a share group: it leaves out aborted records only if its config share.isolation.level is ` +
  'read_committed.'

const notForShareGroup = (option: string, group: string): CommandError =>
  new CommandError(
    `${option} cannot be used with the share group ${group}, which counts each fetched record as delivered. ` +
      'To read without changing the group, leave out --group.',
  )
