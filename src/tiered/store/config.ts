import { isAbsolute, relative, resolve, sep } from 'node:path'
import { configTable, string } from '../../base/config.ts'

export const storeConfig = configTable({
  'odradek.tiered.storage': string({
    default: null,
    notEmpty: true,
    doc: 'Store for tiered storage: s3://bucket/prefix, or a directory. It sets remote.log.storage.system.enable.',
  }),
  'remote.log.storage.manager.class.name': string({
    default: null,
    notEmpty: true,
    doc: "Without odradek.tiered.storage, the class of LocalTieredStorage or of Aiven's plugin selects the built-in store with its layout.",
  }),
  'remote.log.storage.manager.impl.prefix': string({
    default: 'rsm.config.',
    notEmpty: true,
    doc: 'Prefix of the keys that configure the store for tiered storage.',
  }),
})

/** DescribeConfigs and messages show the address of a store, so it must not have credentials. */
export const problemOfStoreAddress = (address: string | null): string | undefined =>
  /^\w+:\/\/([^/]*@|[^/]*:.*@|.*\?)/.test(address ?? '')
    ? 'the address of a bucket takes no credentials or parameters: write s3://bucket/prefix, and set ' +
      'AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_ENDPOINT_URL'
    : undefined

/** Returns whether an address has a scheme, so that `gs://bucket` and `s3//bucket` are not taken for a directory. */
export const isUrl = (address: string): boolean => /^[a-z][\w+.-]+:\/\/|^s3(:|;?\/\/)/i.test(address)

/** A start takes the folders of a log directory for partitions, and renames or refuses the others. */
export function problemOfStorePlace(
  address: string | null | undefined,
  logDirs: readonly string[],
): string | undefined {
  if (!address || isUrl(address)) return undefined
  const around = logDirs.find((dir) => {
    const way = relative(resolve(dir), resolve(address))
    return way.split(sep)[0] !== '..' && !isAbsolute(way)
  })
  return around && `the store ${address} lies in the log directory ${around}: choose or move it to a place outside`
}
