import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'

export interface SeenRequest {
  readonly method: string
  readonly key: string
  readonly query: URLSearchParams
  readonly headers: IncomingMessage['headers']
  readonly body: Buffer
}

const PAGE_KEYS = 2
const element = (name: string, content: unknown) => `<${name}>${content}</${name}>`
const text = (name: string, value: string) => element(name, value.replaceAll('&', '&amp;').replaceAll("'", '&#39;'))

export const sendError = (response: ServerResponse, status: number, code: string, more = ''): ServerResponse =>
  response.writeHead(status).end(element('Error', element('Code', code) + more))

/** One bucket in memory behind S3's protocol, for faults and delays. compat/features/tiered has real servers check signatures. */
export class FakeS3 {
  readonly objects = new Map<string, Buffer>()
  readonly uploads = new Map<string, { key: string; parts: Buffer[] }>()
  /** The bytes of objects that were downloaded. */
  sentBytes = 0
  /** Sees each request first. If its result is truthy, the server does nothing more. */
  intercept: ((request: SeenRequest, response: ServerResponse) => unknown) | undefined
  readonly #server = createServer((request, response) => this.#receive(request, response))
  #uploadIds = 0

  static async start(): Promise<FakeS3> {
    const s3 = new FakeS3()
    await once(s3.#server.listen(0, '127.0.0.1'), 'listening')
    return s3
  }

  get environment() {
    const endpoint = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
    return { AWS_ENDPOINT_URL_S3: endpoint, AWS_ACCESS_KEY_ID: 'hush-key', AWS_SECRET_ACCESS_KEY: 'hush-secret' }
  }

  /** The settings of a broker that tiers to this server. */
  get config(): Record<string, string> {
    return {
      'odradek.tiered.storage': 's3://bucket/tiered',
      'rsm.config.storage.s3.endpoint.url': this.environment.AWS_ENDPOINT_URL_S3,
      'rsm.config.storage.aws.access.key.id': this.environment.AWS_ACCESS_KEY_ID,
      'rsm.config.storage.aws.secret.access.key': this.environment.AWS_SECRET_ACCESS_KEY,
    }
  }

  stop(): void {
    this.#server.close().closeAllConnections()
  }

  #receive(request: IncomingMessage, response: ServerResponse): void {
    const chunks: Buffer[] = []
    request.on('data', (chunk) => chunks.push(chunk))
    request.on('end', async () => {
      const { pathname, searchParams: query } = new URL(request.url!, 'http://localhost')
      const key = decodeURIComponent(pathname).replace(/^\/[^/]+\//, '')
      const seen = { method: request.method!, key, query, headers: request.headers, body: Buffer.concat(chunks) }
      if (!(await this.intercept?.(seen, response))) this.#answer(seen, response)
    })
  }

  #answer(request: SeenRequest, response: ServerResponse): unknown {
    const { method, key, query, headers, body } = request
    if (key === '') return response.end(query.has('uploads') ? this.#listUploads() : this.#list(query))
    if (method === 'GET') return this.#get(request, response)
    const uploadId = query.get('uploadId')
    if (uploadId && !this.uploads.has(uploadId)) return sendError(response, 404, 'NoSuchUpload')
    if (method === 'POST') return response.end(this.#post(request))
    if (method === 'DELETE') {
      if (uploadId) this.uploads.delete(uploadId)
      else this.objects.delete(key)
      return response.writeHead(204).end()
    }
    const md5 = createHash('md5').update(body).digest('base64')
    if (md5 !== headers['content-md5']) return sendError(response, 400, 'BadDigest')
    if (uploadId) this.uploads.get(uploadId)!.parts[Number(query.get('partNumber'))] = body
    else this.objects.set(key, body)
    return response.setHeader('etag', `"${md5}"`).end()
  }

  #get({ key, headers }: SeenRequest, response: ServerResponse): unknown {
    const object = this.objects.get(key)
    if (object === undefined) return sendError(response, 404, 'NoSuchKey')
    const [first = 0, last = object.length] = headers.range?.match(/\d+/g)?.map(Number) ?? []
    const range = object.subarray(first, last + 1)
    this.sentBytes += range.length
    if (headers.range === undefined) return response.end(object)
    if (range.length === 0) return sendError(response, 416, 'InvalidRange')
    const place = `bytes ${first}-${first + range.length - 1}/${object.length}`
    return response.writeHead(206, { 'content-range': place, 'content-length': range.length }).end(range)
  }

  #post({ key, query, body }: SeenRequest): string {
    const uploadId = query.get('uploadId') ?? `upload/${this.#uploadIds++}=`
    if (query.has('uploads')) {
      this.uploads.set(uploadId, { key, parts: [] })
      return element('InitiateMultipartUploadResult', text('UploadId', uploadId))
    }
    const { parts } = this.uploads.get(uploadId)!
    const named = [...String(body).matchAll(/<PartNumber>(\d+)/g)].map(([, number]) => parts[Number(number)]!)
    this.objects.set(key, Buffer.concat(named))
    this.uploads.delete(uploadId)
    return element('CompleteMultipartUploadResult', '')
  }

  #list(query: URLSearchParams): string {
    const after = query.get('continuation-token') ?? ''
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(query.get('prefix')!) && key > after).sort()
    const page = keys.splice(0, PAGE_KEYS)
    const entries = page.map((key) =>
      element('Contents', text('Key', key) + element('Size', this.objects.get(key)!.length)),
    )
    const next = element('IsTruncated', keys.length > 0) + text('NextContinuationToken', page.at(-1) ?? '')
    return element('ListBucketResult', entries.join('') + next)
  }

  #listUploads(): string {
    const all = [...this.uploads].map(([id, { key }]) => element('Upload', text('Key', key) + text('UploadId', id)))
    return element('ListMultipartUploadsResult', all.join(''))
  }
}
