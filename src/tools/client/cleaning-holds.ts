import { RESOURCE } from '../../metadata/image.ts'
import { holdNoteOf } from '../../metadata/tiered-topics.ts'
import type { Client } from './client.ts'
import { alterConfigs } from './configs.ts'
import { inParts } from './in-parts.ts'
import { observationsOf } from './observations.ts'
import { checkAll } from './outcomes.ts'

/** Ends the hold on retention and compaction in these topics, or in all. Returns the topics that had one. */
export async function resumeCleaning(client: Client, names: readonly string[] | null): Promise<string[]> {
  const topics = await client.topics(names)
  const reports = await observationsOf(client, [...client.brokers.keys()][0]!, 'damage')
  const held = new Set(reports.flatMap((one) => ('held' in one ? one.held : [])).map(({ topic }) => topic))
  const resumed = topics.filter(({ name }) => held.has(name))
  for await (const part of inParts(client, resumed)) {
    const configs = part.map(({ topicId }) => ({ name: holdNoteOf(topicId), value: null }))
    checkAll(await alterConfigs(client, [{ resourceType: RESOURCE.BROKER, resourceName: '', configs }]))
  }
  return resumed.map(({ name }) => name).sort()
}
