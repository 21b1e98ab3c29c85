import { type MetadataImage, RESOURCE, type TopicImage } from './image.ts'

export const tieredTopics = ({ topics, configs }: MetadataImage): TopicImage[] =>
  [...topics.byName.values()].filter(
    ({ name }) => configs.of(RESOURCE.TOPIC, name).get('remote.storage.enable')?.trim().toLowerCase() === 'true',
  )
