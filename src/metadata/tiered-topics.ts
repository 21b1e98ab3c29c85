import { type MetadataImage, RESOURCE, type TopicImage } from './image.ts'

export const tieredTopics = ({ topics, configs }: MetadataImage): TopicImage[] =>
  [...topics.byName.values()].filter(
    ({ name }) => configs.of(RESOURCE.TOPIC, name).get('remote.storage.enable')?.trim().toLowerCase() === 'true',
  )

/**
 * Tiered storage keeps a few notes in the cluster's metadata (ADR 28). They are default configs of all brokers, of which
 * every controller stores unknown ones. No client sees them.
 */
export const STORE_NOTE = 'odradek.store.note.'

/** The time at which a start has rebuilt the metadata, which may have lost the notes of earlier claims. */
export const RECOVERED_NOTE = `${STORE_NOTE}recovered.ms`

/** Lists the partitions of a topic whose retention and compaction a start has put on hold (ADR 30). */
export const holdNoteOf = (topicId: string): string => `${STORE_NOTE}hold.${topicId}`

/** In CreateTopics, a restore gives a topic its former id and a leader epoch as the value `ID:EPOCH` of this config. */
export const RESTORED_AS = 'odradek.restored.as'
