import type { Services } from '../../../api/services.ts'
import { FEATURE } from '../../../metadata/features.ts'
import { durationMs } from '../../../metadata/group-config.ts'
import type { ShareSettings } from '../../../replica/share/ports.ts'

/** The lowest level of the feature share.version that supports dead-letter topics (KIP-1191). */
const DEAD_LETTERS_SINCE = 2

/** Returns the settings that a partition leader needs in order to serve a share group. */
export function shareSettings({ image, configs }: Services, groupId: string): ShareSettings {
  const { values } = configs.groupConfigs(image(), groupId)
  const start = values['share.auto.offset.reset']
  const hasDeadLetters = (image().features.levels.get(FEATURE.SHARE_VERSION) ?? 0) >= DEAD_LETTERS_SINCE
  return {
    lockMs: values['share.record.lock.duration.ms'],
    maxLocks: values['share.partition.max.record.locks'],
    deliveryLimit: values['share.delivery.count.limit'],
    mayRenew: values['share.renew.acknowledge.enable'],
    isReadCommitted: values['share.isolation.level'] === 'read_committed',
    start: start === 'earliest' ? start : (durationMs(start) ?? 'latest'),
    deadLetterTopic: hasDeadLetters ? values['errors.deadletterqueue.topic.name'] : '',
    copiesDeadLetters: values['errors.deadletterqueue.copy.record.enable'],
  }
}
