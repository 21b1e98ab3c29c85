import { MIB } from '../../base/byte-size.ts'
import { boolean, type ConfigOf, configTable, int, parseConfig, password, string } from '../../base/config.ts'
import { ObjectStoreError } from '../../base/object-store.ts'
import { DEFAULT_CHUNK_BYTES } from './aiven-layout.ts'

/** The keys of LocalTieredStorage and of Aiven's plugin that have an effect, without their prefix `rsm.config.`. */
export const storeSettings = configTable({
  dir: string({ default: null, notEmpty: true, doc: 'Directory of LocalTieredStorage.' }),
  'key.prefix': string({ default: '', doc: 'Beginning of all keys.' }),
  'chunk.size': int({ default: DEFAULT_CHUNK_BYTES, min: 1, doc: 'Chunk size that manifests state.' }),
  'segment.format': string({ default: 'kafka', doc: 'Only kafka is supported.' }),
  'encryption.enabled': boolean({ default: false, doc: 'Only false is supported.' }),
  'storage.backend.class': string({ default: null, doc: 'S3Storage or FileSystemStorage.' }),
  'storage.root': string({ default: null, notEmpty: true, doc: 'Directory of FileSystemStorage.' }),
  'storage.s3.bucket.name': string({ default: null, doc: 'Bucket of S3Storage.' }),
  'storage.s3.region': string({ default: null, doc: 'Region of the bucket.' }),
  'storage.s3.endpoint.url': string({ default: null, doc: "Server other than Amazon's." }),
  'storage.s3.path.style.access.enabled': boolean({ default: null, doc: 'Whether the path names the bucket.' }),
  'storage.s3.multipart.upload.part.size': int({ default: 8 * MIB, min: 5 * MIB, doc: 'Bytes of a part.' }),
  'storage.s3.api.call.attempt.timeout': int({
    default: 10_000,
    min: 1,
    max: 86_400_000,
    doc: 'Milliseconds of silence after which an attempt fails.',
  }),
  'storage.aws.access.key.id': password({ default: null, doc: 'Access key.' }),
  'storage.aws.secret.access.key': password({ default: null, doc: 'Secret of the access key.' }),
  'storage.aws.session.token': password({ default: null, doc: 'Token of temporary credentials.' }),
  'storage.aws.credentials.file': string({ default: null, doc: 'File with credentials, read for each request.' }),
})
export type StoreSettings = ConfigOf<typeof storeSettings>

export function parseSettings(given: Readonly<Record<string, string>>, prefix = 'rsm.config.') {
  const { errors, ...parsed } = parseConfig(storeSettings, given)
  if (errors.length > 0) throw invalidSetting(errors.map((error) => prefix + error).join('; '))
  return parsed
}

export type Environment = Readonly<Record<string, string | undefined>>

export const invalidSetting = (message: string): ObjectStoreError => new ObjectStoreError('refused', message)
