import { defaultsOf } from '../../base/config.ts'
import { type BucketLocation, checkedCredentials } from '../../base/object-store.ts'
import { problemOfStoreAddress } from './config.ts'
import { type Environment, invalidSetting, type StoreSettings, storeSettings } from './settings.ts'

const RETRY_DELAYS_MS = [50, 300, 1000, 3000]

/** Resolves `s3://bucket/prefix`. Throws an ObjectStoreError for an invalid address or setting. */
export function locationOfUrl(
  address: string,
  environment: Environment,
  settings: StoreSettings = defaultsOf(storeSettings),
): BucketLocation {
  const problem = problemOfStoreAddress(address)
  if (problem !== undefined) throw invalidSetting(problem)
  const [, bucket, path = ''] = /^s3:\/\/([^/]+)(?:\/(.*))?$/i.exec(address) ?? []
  if (bucket === undefined)
    throw invalidSetting(`${address}: write s3://bucket/prefix or a directory; AWS_ENDPOINT_URL names the server`)
  return bucketLocation(bucket, path === '' || path.endsWith('/') ? path : `${path}/`, environment, settings)
}

/** Settings go before variables. */
export function bucketLocation(
  bucket: string,
  prefix: string,
  environment: Environment,
  settings: StoreSettings,
): BucketLocation {
  if (!/^\w[\w.-]{0,254}$/.test(bucket))
    throw invalidSetting(`${bucket} is not the name of a bucket; AWS_ENDPOINT_URL names the server`)
  if (/(^|\/)\.{0,2}\//.test(prefix)) throw invalidSetting(`the prefix ${prefix} has an empty part, . or ..`)
  const variable = (name: string) => environment[name]?.trim()
  const region =
    settings['storage.s3.region'] || variable('AWS_REGION') || variable('AWS_DEFAULT_REGION') || 'us-east-1'
  if (!/^[\w-]+$/.test(region)) throw invalidSetting(`${region} is not a region, such as eu-west-1`)
  const endpoint =
    settings['storage.s3.endpoint.url'] || variable('AWS_ENDPOINT_URL_S3') || variable('AWS_ENDPOINT_URL')
  // Amazon's certificate does not cover a bucket with dots in the host name.
  const isInPath = settings['storage.s3.path.style.access.enabled'] ?? Boolean(endpoint || /[^a-z\d-]/.test(bucket))
  const amazon = `https://s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
  return {
    kind: 's3',
    bucket,
    prefix,
    url: bucketUrl(endpoint || amazon, bucket, isInPath),
    region,
    credentials: credentialsOf(settings, variable),
    partBytes: settings['storage.s3.multipart.upload.part.size'],
    timeoutMs: settings['storage.s3.api.call.attempt.timeout'],
    retryDelaysMs: RETRY_DELAYS_MS,
  }
}

function bucketUrl(endpoint: string, bucket: string, isInPath: boolean): string {
  if (!/^https?:\/\/[^@?#]+$/i.test(endpoint) || !URL.canParse(endpoint))
    throw invalidSetting('the endpoint of S3 must be a URL without credentials, such as http://localhost:9000')
  const { protocol, host, pathname } = new URL(endpoint)
  const path = pathname.replace(/\/?$/, '/')
  if (path.endsWith(`/${bucket}/`))
    throw invalidSetting(
      `the endpoint of S3 ends with the bucket, which would then be named twice: remove /${bucket} from it; what was uploaded with it lies below s3://${bucket}/${bucket}/`,
    )
  const inHost = `${protocol}//${bucket}.${host}${path}`
  // An IP address has no subdomains.
  return isInPath || !URL.canParse(inHost) ? `${protocol}//${host}${path}${bucket}/` : inHost
}

function credentialsOf(
  settings: StoreSettings,
  variable: (name: string) => string | undefined,
): BucketLocation['credentials'] {
  const configured = [
    settings['storage.aws.access.key.id'],
    settings['storage.aws.secret.access.key'],
    settings['storage.aws.session.token'],
  ]
  const variables = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN'].map(variable)
  const isConfigured = configured.some(Boolean)
  const file = settings['storage.aws.credentials.file'] || (!variables[0] && variable('AWS_SHARED_CREDENTIALS_FILE'))
  if (file && !isConfigured) return { file, profile: variable('AWS_PROFILE') || 'default' }
  const credentials = checkedCredentials(isConfigured ? configured : variables)
  if (credentials !== undefined) return credentials
  throw invalidSetting(
    isConfigured
      ? 'set both rsm.config.storage.aws.access.key.id and rsm.config.storage.aws.secret.access.key'
      : 'a bucket needs credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_SHARED_CREDENTIALS_FILE (roles are not used)',
  )
}
