// The part of a restore that changes nothing, neither in the store nor in the cluster.
import { count, offsetRange } from '../../base/words.ts'
import { RESTORED_AS } from '../../metadata/tiered-topics.ts'
import type { TieringContext } from '../context.ts'
import { refusal } from '../failures.ts'
import { piecesFrom } from '../metadata/lineage.ts'
import { CLAIM_NOTE, notesIn, RESTORING_NOTE } from '../owner/notes.ts'
import type { NewTopic } from '../ports.ts'
import { type Addition, planAdditions } from './additions.ts'
import { type Damage, findDamage, withoutDamage } from './damage.ts'
import { type DumpedRecords, type PartitionInDump, partitionIn } from './dumped-records.ts'
import { takeInventory } from './inventory.ts'
import { type Losses, lossesOf } from './losses.ts'
import { type DumpMatch, matchDump } from './match-dump.ts'
import { repeated } from './repeated.ts'
import { type ChosenSource, chooseSource, ensureAbandoned, patienceMs } from './source.ts'
import type { FoundPartition } from './survey.ts'
import { type FoundTopic, newestUploadMs, TopicSearch } from './topics.ts'

const MAX_NAMED_PROBLEMS = 20

export interface RestoreChoices {
  /** Needed if several clusters share the store. */
  readonly owner: string | undefined
  readonly acceptsLoss: boolean
  /** Makes the cluster only read the store, for good. */
  readonly rehearses?: boolean | undefined
}

export interface PlannedPartition extends FoundPartition, Losses {
  readonly additions: readonly Addition[]
  /** The catalog has only those of these segments that are mended. The additions replace the others. */
  readonly damage: readonly Damage[]
}

export interface PlannedTopic extends FoundTopic {
  readonly partitions: readonly PlannedPartition[]
  /** What the store has. */
  readonly bytes: number
  readonly newestMs: number | undefined
  readonly recordsFromDump: number
}

export interface RestorePlan {
  readonly source: ChosenSource
  /** False for a rehearsal, and if an interrupted restore has taken the store already. */
  readonly takesOver: boolean
  readonly topics: readonly PlannedTopic[]
  /** The topics of the dump that are not for its load: those of the store, and those that are left out. */
  readonly ofDump: Pick<DumpMatch, 'dropped' | 'unproven'> & { readonly joined: readonly string[] }
  /** Sentences about all that is lost, left out or guessed. */
  readonly notes: readonly string[]
}

/** Throws a refusal if the restore would fail, or lose more than the user has accepted. */
export async function planRestore(
  context: TieringContext,
  choices: RestoreChoices,
  dump: DumpedRecords | undefined,
): Promise<RestorePlan> {
  const { cluster, store } = context
  const source = await chooseSource(context, choices.owner, notesIn(cluster.image()).get(RESTORING_NOTE))
  const { content, newest } = source
  // A wrong setting should not show only after the wait for the owner.
  for (const topic of content?.topics ?? [])
    await validate(context, { ...topic, retention: content!.retention[topic.name]! }, topic.partitions)
  const takesOver = !choices.rehearses && !(newest && notesIn(cluster.image()).has(CLAIM_NOTE + newest.name))
  if ((await store.objects.list('')[Symbol.asyncIterator]().next()).done) throw refusal(`${store.name} is empty`)
  if (takesOver) await ensureAbandoned(context, source)
  const search = new TopicSearch(context, source, dump)
  const found = await search.run(await takeInventory(store))
  // The dump may have topics whose tiering was turned off.
  if (found.length === 0 && (content === undefined || dump === undefined))
    throw refusal([`${store.name} has no tiered topics`, ...search.notes].join('; '))
  for (const topic of found) await validate(context, topic, topic.partitions.length)
  const match = await matchDump(context, dump, found, content?.gone)
  const topics: PlannedTopic[] = []
  for (const topic of found) {
    const dumped = match.joined.get(topic.name)
    topics.push(await planTopic(context, topic, (index) => dumped && partitionIn(dump!, dumped, index)))
  }
  const partitions = topics.flatMap((topic) => topic.partitions)
  const problems = [...search.problems, ...match.problems, ...partitions.flatMap((one) => one.problems)]
  if (problems.length > 0 && !choices.acceptsLoss) throw refusal(refusalText(problems, match.problems.length > 0))
  const notes = [
    ...doubtsAbout(context, source, found, takesOver),
    ...search.notes,
    ...match.notes,
    ...partitions.flatMap(({ damage, notes }) => [...damage.map(damageText), ...notes]),
    ...(choices.rehearses ? partitions.flatMap(unservedText) : []),
    ...problems.map((problem) => `${problem}; the loss is accepted`),
  ]
  const { joined, dropped, unproven } = match
  return { source, takesOver, topics, ofDump: { joined: [...joined.keys()], dropped, unproven }, notes }
}

type Settings = Pick<FoundTopic, 'name' | 'id' | 'configs' | 'retention'>

/** Returns the request that creates a topic with its former id. Its retention does not follow other defaults. */
export function creationOf(
  { cluster }: TieringContext,
  topic: Settings,
  leaderEpoch: number,
): Pick<NewTopic, 'name' | 'configs'> {
  const { name, id, retention } = topic
  const defaults = cluster.topicConfig(cluster.image(), name)
  const inherited = (['retention.ms', 'retention.bytes'] as const)
    .map((key, i) => [key, retention[i]!] as const)
    .filter(([key, value]) => String(defaults[key]) !== value)
  const own = Object.entries(topic.configs).filter(([key]) => !key.endsWith('.throttled.replicas'))
  const configs = Object.fromEntries([...inherited, ...own, [RESTORED_AS, `${id}:${leaderEpoch}`]])
  return { name, configs: Object.entries<string>(configs).map(([key, value]) => ({ name: key, value })) }
}

async function validate(context: TieringContext, topic: Settings, numPartitions: number): Promise<void> {
  const { cluster } = context
  const { name, id } = topic
  if ((cluster.image().topics.byName.get(name)?.id ?? id) !== id)
    throw refusal(`the topic ${name} exists already: delete it, and leave it out of the topics to create`)
  const creation = { ...creationOf(context, topic, 0), numPartitions, replicationFactor: 1 }
  await repeated(context, () => cluster.createTopic(creation, { validateOnly: true }))
}

async function planTopic(
  context: TieringContext,
  topic: FoundTopic,
  inDump: (partition: number) => PartitionInDump | undefined,
): Promise<PlannedTopic> {
  const partitions: PlannedPartition[] = []
  for (const [index, found] of topic.partitions.entries()) {
    const dumped = inDump(index)
    const damage = dumped ? await findDamage(context, found, dumped) : []
    const intact = await withoutDamage(context, found, damage)
    const additions = await planAdditions(context, intact, dumped)
    // A damaged segment still shows how far the uploads had come.
    const losses = lossesOf({ ...found, flawOfEnd: intact.flawOfEnd }, dumped, additions, damage)
    partitions.push({ ...intact, ...losses, additions, damage })
  }
  const segments = partitions.flatMap(({ catalog, epochs, start }) =>
    piecesFrom(catalog, epochs, start).map(({ segment }) => segment),
  )
  return {
    ...topic,
    partitions,
    bytes: segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    newestMs: segments.reduce((most, { maxTimestampMs }) => Math.max(most, maxTimestampMs), 0) || undefined,
    recordsFromDump: partitions.flatMap(({ additions }) => additions).reduce((sum, { records }) => sum + records, 0),
  }
}

const damageText = ({ segment: { topic, partition, startOffset, endOffset }, reason, mended }: Damage): string =>
  `the dump ${mended ? 'is joined with what is intact of' : 'replaces'} the stored ${offsetRange(startOffset, endOffset + 1)} of ${topic}-${partition}, since ${reason}`

/** A rehearsal can neither fill a gap nor mend a segment, so its log begins behind the last. */
export const rehearsedStart = ({ start, gaps, damage }: PlannedPartition): number =>
  Math.max(gaps.at(-1)?.end ?? start, ...damage.flatMap(({ mended }) => mended?.wreck.end ?? []))

function unservedText(planned: PlannedPartition): string[] {
  const { topic, partition } = planned.catalog.partition
  const start = rehearsedStart(planned)
  if (start === planned.start) return []
  return [`a rehearsal cannot fill the gaps of ${topic}-${partition}, and serves it from offset ${start} on`]
}

function refusalText(problems: readonly string[], isOfDump: boolean): string {
  const more = problems.length - MAX_NAMED_PROBLEMS
  const advice = isOfDump
    ? 'give a dump of the same topics, use --load or --restore alone, or add --accept-loss to keep the topics of the store'
    : 'put the objects back, add a dump that has these offsets with --load, or add --accept-loss'
  return [
    ...problems.slice(0, MAX_NAMED_PROBLEMS),
    ...(more > 0 ? [`and ${count(more, 'more problem')}`] : []),
    advice,
  ].join('; ')
}

/** Earlier releases and Apache Kafka use a store without claiming it, so only their uploads tell of them. */
function doubtsAbout(
  context: TieringContext,
  source: ChosenSource,
  topics: readonly FoundTopic[],
  takesOver: boolean,
): string[] {
  const { content, flaw } = source
  const mayRun = takesOver ? '; if a cluster still uses it, stop this one, and start again with --rehearse' : ''
  if (content === undefined)
    return [
      `${flaw}, so the topics are rebuilt from the names of the objects; those that were being deleted come back, and those without a segment do not${mayRun}`,
    ]
  const asOf = new Date(content.atMs).toISOString()
  if (flaw !== undefined) return [`${flaw}; the list of topics from ${asOf} is used instead`]
  if (newestUploadMs(topics.flatMap(({ partitions }) => partitions)) <= content.atMs + patienceMs(context, source))
    return []
  return [
    `${context.store.name} has segments that are newer than its lease from ${asOf}, so it is a slow copy, or an earlier release has used it since${mayRun}`,
  ]
}
