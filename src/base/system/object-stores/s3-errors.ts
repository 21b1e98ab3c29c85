import { ObjectStoreError, type StoreFailure } from '../../object-store.ts'
import { textOf } from './s3-xml.ts'

const CREDENTIALS = 'check the access key and its secret'
const HINTS = new Map([
  ['InvalidAccessKeyId', CREDENTIALS],
  ['SignatureDoesNotMatch', CREDENTIALS],
  ['AccessDenied', 'allow these credentials to list the bucket, and to get, put and delete its objects'],
  ['ExpiredToken', 'give the broker a new session token'],
  ['InvalidObjectState', 'restore the object from its archive storage class'],
  ['NoSuchBucket', 'create the bucket first'],
  ['RequestTimeTooSkewed', "set this machine's clock"],
  ['AuthorizationHeaderMalformed', 'check the region'],
])

/** Errors with a status below 500 that another attempt may not meet. */
const PASSING =
  /RequestTimeout|BadDigest|IncompleteBody|OperationAborted|Throttl|SlowDown|RequestTimeTooSkewed|ExpiredToken/
const MAX_MESSAGE_LENGTH = 500

interface Circumstances {
  readonly otherRegion?: string | undefined
  readonly requestId?: unknown
  /** A server's message may repeat the credentials. */
  readonly secrets?: readonly string[]
}

class ResponseError extends ObjectStoreError {
  readonly status: number

  constructor(status: number, failure: StoreFailure, message: string) {
    super(failure, message)
    this.status = status
  }
}

export function errorOfResponse(status: number, xml: string, more: Circumstances = {}): ObjectStoreError {
  const { otherRegion, requestId = textOf(xml, 'RequestId'), secrets } = more
  const code = /^[\w.]{1,64}$/.exec(textOf(xml, 'Code') ?? '')?.[0] ?? ''
  const said = code === 'AccessDenied' && secrets !== undefined ? explanationIn(xml, secrets) : undefined
  const hint = otherRegion && status <= 400 ? `the bucket is in the region ${otherRegion}` : (said ?? HINTS.get(code))
  const id = /^[\w+/=-]{1,128}$/.test(String(requestId ?? '')) && `request id ${requestId}`
  const details = [code, id].filter(Boolean).join(', ')
  const message = `HTTP status ${status}${details && ` (${details})`}${hint ? `: ${hint}` : ''}`
  return new ResponseError(status, failureOf(status, code), message)
}

/** Returns the server's message, if it says more than the code, such as the permission that is missing. */
function explanationIn(xml: string, secrets: readonly string[]): string | undefined {
  const text = (textOf(xml, 'Message') ?? '').replace(/[^ -~]+/g, ' ').replace(/[. ]+$/, '')
  if (/^(access denied)?$/i.test(text)) return undefined
  return secrets.reduce((rest, secret) => rest.replaceAll(secret, '[hidden]'), text).slice(0, MAX_MESSAGE_LENGTH)
}

function failureOf(status: number, code: string): StoreFailure {
  if (code === 'NoSuchKey' || code === 'NoSuchUpload') return 'missing'
  if (status === 507 || /Quota|StorageFull/.test(code)) return 'full'
  // A reverse proxy answers so while the server behind it restarts.
  if (status === 404 && code === '') return 'unavailable'
  const isPassing = [200, 307, 408, 429].includes(status) || (status >= 500 && status !== 501) || PASSING.test(code)
  return isPassing ? 'unavailable' : 'refused'
}

export function reasonOf({ code, message }: NodeJS.ErrnoException): string {
  if (code === 'EPROTO') return 'the TLS handshake fails: check whether the endpoint should begin with http://'
  if (/SELF_SIGNED|UNABLE_TO_/.test(code ?? '')) return `${message}: name the server's CA in NODE_EXTRA_CA_CERTS`
  // A failure to connect to several addresses has no message.
  return message || String(code)
}

export const notS3 = (): ObjectStoreError =>
  new ObjectStoreError('refused', 'the answer is not that of an S3 server: check the endpoint')

/** A server may also answer so to a request that it does not implement. */
export const isPlainNotFound = ({ cause }: Error): boolean => cause instanceof ResponseError && cause.status === 404
