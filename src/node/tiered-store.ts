import { assert } from '../base/assert.ts'
import type { Logger } from '../base/logger.ts'
import { type ObjectStore, ObjectStoreError } from '../base/object-store.ts'
import type { System } from '../base/ports.ts'
import { chooseStore } from '../tiered/store/choose-store.ts'
import { LocalLayout } from '../tiered/store/local-layout.ts'
import type { SegmentStore } from '../tiered/store/segment-store.ts'
import { ConfigError, type ResolvedConfig } from './config/config.ts'

/**
 * Opens the store for tiered storage, without waiting for it. An invalid `odradek.tiered.storage` is a ConfigError. A
 * configuration that was written for a plugin of Apache Kafka always starts: if it cannot be followed, every use of the
 * store fails with the reason, and so all segments stay on the local disk.
 */
export async function openNodeStore(
  { values, ofStore }: Pick<ResolvedConfig, 'values' | 'ofStore'>,
  system: Pick<System, 'openObjectStore'>,
  logger: Logger,
  noteDirs: readonly string[] = [],
): Promise<SegmentStore> {
  assert(system.openObjectStore !== undefined, 'tiered storage needs a system with object stores')
  try {
    const environment = { ...process.env, ...ofStore.environment }
    const { location, layout, withoutEffect } = chooseStore(values, ofStore.settings, environment)
    if (withoutEffect.length > 0) logger.warn(`these settings have no effect here: ${withoutEffect.join(', ')}`)
    const objects = await system.openObjectStore(location.kind === 'directory' ? { ...location, noteDirs } : location)
    void warnIfUnusable(objects, logger)
    return layout(objects)
  } catch (error) {
    if (!(error instanceof ObjectStoreError)) throw error
    if (values['odradek.tiered.storage'] !== null) throw new ConfigError(`Tiered storage: ${error.message}.`)
    logger.warn(`tiered storage can neither upload nor read: ${error.message}`)
    const fail = () => Promise.reject(error)
    const list = () => ({ [Symbol.asyncIterator]: () => ({ next: fail }) })
    return new LocalLayout({ name: 'no store', put: fail, get: fail, read: fail, list, delete: fail, close() {} })
  }
}

/** Wrong credentials would otherwise show only at the first upload, which may be days away. */
async function warnIfUnusable(objects: ObjectStore, logger: Logger): Promise<void> {
  try {
    await objects.list('start-check/')[Symbol.asyncIterator]().next()
  } catch (error) {
    if (!(error instanceof ObjectStoreError)) throw error
    if (error.code !== 'closed') logger.warn(`tiered storage does not work yet: ${error.message}`)
  }
}
