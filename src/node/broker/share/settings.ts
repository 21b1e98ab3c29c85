import type { Services } from '../../../api/services.ts'
import { FEATURE } from '../../../metadata/features.ts'
import { durationMs, groupSetting } from '../../../metadata/group-config.ts'
import { RESOURCE } from '../../../metadata/image.ts'
import type { ShareSettings } from '../../../replica/share/ports.ts'

/** The lowest level of the feature share.version that supports dead-letter topics (KIP-1191). */
const DEAD_LETTERS_SINCE = 2

/** Returns the settings that a partition leader needs in order to serve a share group. */
export function shareSettings({ image, config }: Services, groupId: string): ShareSettings {
  const { configs, features } = image()
  const own = configs.of(RESOURCE.GROUP, groupId)
  const text = (name: string) => own.get(name)?.trim() ?? ''
  const start = text('share.auto.offset.reset')
  const hasDeadLetters = (features.levels.get(FEATURE.SHARE_VERSION) ?? 0) >= DEAD_LETTERS_SINCE
  return {
    lockMs: groupSetting('share.record.lock.duration.ms', own, config),
    maxLocks: groupSetting('share.partition.max.record.locks', own, config),
    deliveryLimit: groupSetting('share.delivery.count.limit', own, config),
    mayRenew: text('share.renew.acknowledge.enable').toLowerCase() !== 'false',
    isReadCommitted: text('share.isolation.level').toLowerCase() === 'read_committed',
    start: start === 'earliest' ? start : (durationMs(start) ?? 'latest'),
    deadLetterTopic: hasDeadLetters ? text('errors.deadletterqueue.topic.name') : '',
    copiesDeadLetters: text('errors.deadletterqueue.copy.record.enable').toLowerCase() === 'true',
  }
}
