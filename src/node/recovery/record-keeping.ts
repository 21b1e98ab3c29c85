import type { Log } from '../../log/log.ts'
import { writerOf } from '../../log/shared/space/volume.ts'
import { MetadataDelta } from '../../metadata/delta.ts'
import { type MetadataImage, RESOURCE } from '../../metadata/image.ts'
import { record } from '../../metadata/record.ts'
import { holdNoteOf, RECOVERED_NOTE, tieredTopics } from '../../metadata/tiered-topics.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import { holdText } from './cleaning-holds.ts'

const TIERED = { 'remote.storage.enable': 'true', 'cleanup.policy': 'delete' }

interface Survivors {
  readonly logs: readonly Log[]
  /** The logs whose cleaning is put on hold. The default is all partitions. */
  readonly doubted: readonly Log[] | undefined
  readonly hasStore: boolean
  readonly nowMs: number
}

/** Returns a rebuilt image under which no record is deleted or hidden, whichever changes of configs it has lost. */
export function keepingRecords(image: MetadataImage, { logs, doubted, hasStore, nowMs }: Survivors): MetadataImage {
  const delta = new MetadataDelta(image)
  const set = (resourceType: number, resourceName: string, configs: Readonly<Record<string, string>>) => {
    for (const [name, value] of Object.entries(configs))
      delta.replay(record('ConfigRecord', 0, { resourceType, resourceName, name, value }))
  }
  const offloaded = new Set(
    logs.filter((log) => log.logStartOffset < log.localLogStartOffset).map((log) => log.topicId),
  )
  for (const { id } of tieredTopics(image)) offloaded.delete(id)
  const doubtedByTopic = doubted && Map.groupBy(doubted, ({ topic }) => topic)
  for (const { id, name, partitions } of image.topics.byId.values()) {
    if (writerOf(name) === 'internal' || name === REMOTE_METADATA_TOPIC) continue
    if (hasStore && offloaded.has(id)) set(RESOURCE.TOPIC, name, TIERED)
    const held = doubtedByTopic ? doubtedByTopic.get(name)?.map((log) => log.partition) : partitions.keys()
    if (held !== undefined) set(RESOURCE.BROKER, '', { [holdNoteOf(id)]: holdText(image, id, held) })
  }
  if (hasStore) set(RESOURCE.BROKER, '', { [RECOVERED_NOTE]: String(nowMs) })
  return delta.apply(image.offset, image.epoch)
}
