// A topic that returns from its directories has lost its configs. A note says so until their files come back (ADR 30).
import type { MetadataRecord } from '../../../protocol/metadata/index.ts'
import { internalTopic } from '../../api/internal-topics.ts'
import { defaultsOf } from '../../base/config.ts'
import type { Disk } from '../../base/disk.ts'
import { MetadataDelta } from '../../metadata/delta.ts'
import { type MetadataImage, RESOURCE } from '../../metadata/image.ts'
import { record } from '../../metadata/record.ts'
import { STORE_NOTE } from '../../metadata/tiered-topics.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import { TopicHistory } from '../../quorum/damage/topic-history.ts'
import { SCHEMAS_TOPIC } from '../../registry/config.ts'
import { topicSettings, topicToCreate } from '../../tiered/metadata/topic-settings.ts'
import type { BrokerConfig } from '../config/config.ts'
import { SCHEMAS_CONFIGS } from '../registry/schemas-configs.ts'

const noteOf = (topicId: string): string => `${STORE_NOTE}lost.configs.${topicId}`

const note = (topicId: string, value: string | null): MetadataRecord =>
  record('ConfigRecord', 0, { resourceType: RESOURCE.BROKER, resourceName: '', name: noteOf(topicId), value })

export const hasLostConfigs = ({ configs }: MetadataImage, topicId: string): boolean =>
  configs.of(RESOURCE.BROKER, '').has(noteOf(topicId))

/** Returns the configs of a topic that the cluster creates for itself, and otherwise the note. */
export function configRecordsOf(
  { name: resourceName, id }: { readonly name: string; readonly id: string },
  replicas: number,
  config: BrokerConfig,
): MetadataRecord[] {
  const configs = ownConfigs(resourceName, replicas, config)
  if (configs === undefined) return [note(id, 'true')]
  return Object.entries(configs).map(([name, value]) =>
    record('ConfigRecord', 0, { resourceType: RESOURCE.TOPIC, resourceName, name, value: String(value) }),
  )
}

function ownConfigs(topic: string, replicas: number, config: BrokerConfig): object | undefined {
  if (topic === SCHEMAS_TOPIC) return SCHEMAS_CONFIGS
  if (topic !== REMOTE_METADATA_TOPIC) return internalTopic(topic)?.settings(config).configs
  const { configs } = topicToCreate(defaultsOf(topicSettings), replicas)
  return Object.fromEntries(configs.map(({ name, value }) => [name, value]))
}

/** Adds the configs in files from before the rebuild, except those that were set since. Without such files, returns the same image. */
export function withReturnedConfigs(disk: Disk, logDirs: readonly string[], image: MetadataImage): MetadataImage {
  const lacking = [...image.topics.byId.values()].filter(({ id }) => hasLostConfigs(image, id))
  const history = new TopicHistory(disk, logDirs, new Set(lacking.map(({ id }) => id)), { onlySuperseded: true })
  const returned = lacking.filter(({ id }) => history.describes(id))
  if (returned.length === 0) return image
  const delta = new MetadataDelta(image)
  for (const { id, name } of returned) {
    const own = image.configs.of(RESOURCE.TOPIC, name)
    for (const [key, config] of history.configsOf(id)) if (!own.has(key)) delta.replay(config)
    delta.replay(note(id, null))
  }
  return delta.apply(image.offset, image.epoch)
}
