import type { Log } from '../../log/log.ts'
import { writerOf } from '../../log/space/volume.ts'
import { MetadataDelta } from '../../metadata/delta.ts'
import { type MetadataImage, RESOURCE } from '../../metadata/image.ts'
import { record } from '../../metadata/record.ts'
import { RECOVERED_NOTE } from '../../metadata/tiered-topics.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'

const FOREVER = String(2n ** 63n - 1n)

/** Compaction is put off instead of turned off, since Kafka Streams and Connect check `cleanup.policy`. */
const KEEP_ALL = {
  'retention.ms': '-1',
  'retention.bytes': '-1',
  'min.compaction.lag.ms': FOREVER,
  'max.compaction.lag.ms': FOREVER,
}
const TIERED = { 'remote.storage.enable': 'true', 'cleanup.policy': 'delete' }

export const KEPT_RECORDS = `retention and compaction are off until you reset ${Object.keys(KEEP_ALL).join(', ')} of each topic`

interface Survivors {
  readonly logs: readonly Log[]
  readonly hasStore: boolean
  readonly nowMs: number
}

/** Returns a rebuilt image under which no record is deleted or hidden, whichever changes of configs it has lost. */
export function keepingRecords(image: MetadataImage, { logs, hasStore, nowMs }: Survivors): MetadataImage {
  const delta = new MetadataDelta(image)
  const set = (resourceType: number, resourceName: string, configs: Readonly<Record<string, string>>) => {
    for (const [name, value] of Object.entries(configs))
      delta.replay(record('ConfigRecord', 0, { resourceType, resourceName, name, value }))
  }
  const offloaded = new Set(
    logs.filter((log) => log.logStartOffset < log.localLogStartOffset).map((log) => log.topicId),
  )
  for (const { id, name } of image.topics.byId.values()) {
    if (writerOf(name) === 'internal' || name === REMOTE_METADATA_TOPIC) continue
    set(RESOURCE.TOPIC, name, { ...KEEP_ALL, ...(hasStore && offloaded.has(id) && TIERED) })
  }
  if (hasStore) set(RESOURCE.BROKER, '', { [RECOVERED_NOTE]: String(nowMs) })
  return delta.apply(image.offset, image.epoch)
}
