import { resolve } from 'node:path'
import type { ConfigOf } from '../../base/config.ts'
import type { ObjectStore, StoreLocation } from '../../base/object-store.ts'
import { AivenLayout } from './aiven-layout.ts'
import { bucketLocation, locationOfUrl } from './bucket-location.ts'
import { isUrl, type storeConfig } from './config.ts'
import { LocalLayout } from './local-layout.ts'
import type { SegmentStore } from './segment-store.ts'
import { type Environment, invalidSetting, parseSettings, type StoreSettings } from './settings.ts'

const LOCAL_CLASS = 'org.apache.kafka.server.log.remote.storage.LocalTieredStorage'
const AIVEN_CLASS = 'io.aiven.kafka.tieredstorage.RemoteStorageManager'
const S3_BACKEND = 'io.aiven.kafka.tieredstorage.storage.s3.S3Storage'
const FILE_BACKEND = 'io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage'

/** The settings that `odradek.tiered.storage` replaces. */
const PLACES = ['dir', 'key.prefix', 'storage.root', 'storage.s3.bucket.name']

interface ChosenStore {
  readonly location: StoreLocation
  layout(store: ObjectStore): SegmentStore
}

/**
 * Finds the store that a node's configuration names. Throws an ObjectStoreError if it names none that can be used.
 * @param given the `rsm.config.` settings, without that prefix
 */
export function chooseStore(
  config: ConfigOf<typeof storeConfig>,
  given: Readonly<Record<string, string>>,
  environment: Environment,
): ChosenStore & { readonly withoutEffect: readonly string[] } {
  const { 'odradek.tiered.storage': address, 'remote.log.storage.manager.impl.prefix': prefix } = config
  const { values: settings, unknown } = parseSettings(given, prefix)
  if (settings['encryption.enabled'])
    throw invalidSetting(`${prefix}encryption.enabled=true is not supported: let the bucket encrypt its objects`)
  if (settings['segment.format'].toLowerCase() !== 'kafka')
    throw invalidSetting(`${prefix}segment.format must be kafka`)
  const replaced = address === null ? [] : PLACES.filter((key) => key in given)
  const withoutEffect = [...unknown, ...replaced].map((key) => prefix + key)
  if (address === null) return { ...storeOfClass(config, settings, environment), withoutEffect }
  const chosen = isUrl(address) ? aiven(locationOfUrl(address, environment, settings), settings) : local(address)
  return { ...chosen, withoutEffect }
}

function storeOfClass(
  config: ConfigOf<typeof storeConfig>,
  settings: StoreSettings,
  environment: Environment,
): ChosenStore {
  const { 'remote.log.storage.manager.class.name': name, 'remote.log.storage.manager.impl.prefix': prefix } = config
  const required = (key: 'dir' | 'storage.backend.class' | 'storage.root' | 'storage.s3.bucket.name'): string => {
    if (settings[key]) return settings[key]
    throw invalidSetting(`${name} needs ${prefix}${key}`)
  }
  const instead = 'name a bucket or a directory with --tiered-storage or odradek.tiered.storage'
  if (name === LOCAL_CLASS) return local(required('dir'))
  if (name !== AIVEN_CLASS) throw invalidSetting(`${name ? `${name} is not built in` : 'no store is set'}: ${instead}`)
  const backend = required('storage.backend.class')
  const keyPrefix = settings['key.prefix']
  if (backend === S3_BACKEND)
    return aiven(bucketLocation(required('storage.s3.bucket.name'), keyPrefix, environment, settings), settings)
  if (backend !== FILE_BACKEND) throw invalidSetting(`${backend} is not built in: ${instead}`)
  if (/[^/]$/.test(keyPrefix)) throw invalidSetting(`${prefix}key.prefix must end with / for a directory`)
  return aiven({ kind: 'directory', path: resolve(required('storage.root'), keyPrefix) }, settings)
}

const local = (dir: string): ChosenStore => ({
  location: { kind: 'directory', path: resolve(dir, 'kafka-tiered-storage') },
  layout: (store) => new LocalLayout(store),
})

const aiven = (location: StoreLocation, settings: StoreSettings): ChosenStore => ({
  location,
  layout: (store) => new AivenLayout(store, settings['chunk.size']),
})
