import type { IncomingMessage } from 'node:http'
import {
  type BucketLocation,
  type ObjectContent,
  type ObjectStore,
  ObjectStoreError,
  type StoredObject,
} from '../../object-store.ts'
import { freeBuffer } from '../free-buffer.ts'
import { bodyOf, RANGE_NOT_SATISFIABLE, S3Client, type S3Request } from './s3-client.ts'
import { abortUploads, deleteIfExists, PartBuffers, S3Upload } from './s3-upload.ts'
import { elements, textOf } from './s3-xml.ts'

/** The objects under one prefix of a bucket. */
export class S3Store implements ObjectStore {
  readonly name: string
  readonly #location: BucketLocation
  readonly #client: S3Client
  readonly #buffers: PartBuffers

  constructor(location: BucketLocation) {
    this.name = `s3://${location.bucket}/${location.prefix}`.replace(/\/$/, '')
    this.#location = location
    this.#client = new S3Client(location)
    this.#buffers = new PartBuffers(location.partBytes)
  }

  put(key: string, content: ObjectContent): Promise<void> {
    return new S3Upload(this.#client, this.#buffers, this.#target('write', key)).run(content)
  }

  get(key: string, maxBytes: number): Promise<Buffer> {
    return this.#client.send({ ...this.#target('read', key), method: 'GET' }, (response) => bodyOf(response, maxBytes))
  }

  async read(key: string, position: number, into: Uint8Array): Promise<number> {
    if (into.length === 0) return 0
    const headers = { range: `bytes=${position}-${position + into.length - 1}` }
    const request = { ...this.#target('read', key), method: 'GET', headers } as const
    return this.#client.send(request, (response) => receiveRange(response, position, into))
  }

  async *list(folder: string): AsyncIterable<StoredObject> {
    const { what, key: prefix } = this.#target('list', folder)
    const tokens = new Set<string>()
    for (let token: string | undefined; ; tokens.add(token)) {
      const query: Record<string, string> = { 'list-type': '2', prefix, ...(token && { 'continuation-token': token }) }
      const page = await this.#client.document({ what, method: 'GET', key: '', query }, 'ListBucketResult')
      for (const entry of elements(page, 'Contents')) {
        const key = textOf(entry, 'Key') ?? ''
        // Consoles create a folder as an empty object whose key ends with a slash.
        if (key.startsWith(prefix) && !key.endsWith('/'))
          yield { key: key.slice(this.#location.prefix.length), bytes: Number(textOf(entry, 'Size')) }
      }
      if (textOf(page, 'IsTruncated') !== 'true') return
      token = textOf(page, 'NextContinuationToken')
      if (!token || tokens.has(token))
        throw new ObjectStoreError('unavailable', `cannot ${what}: the server does not lead to the next page`)
    }
  }

  async delete(key: string): Promise<void> {
    const target = this.#target('delete', key)
    await abortUploads(this.#client, target)
    await deleteIfExists(this.#client, target)
  }

  close(): void {
    this.#client.close()
  }

  #target(verb: string, relative: string): Pick<S3Request, 'what' | 'key'> {
    const key = this.#location.prefix + relative
    return { what: `${verb} s3://${this.#location.bucket}/${key}`, key }
  }
}

/** Goes by Content-Range and not by the status, since some servers send a range with the status 200. */
async function receiveRange(response: IncomingMessage, position: number, into: Uint8Array): Promise<number> {
  if (response.statusCode === RANGE_NOT_SATISFIABLE) return bodyOf(response).then(() => 0)
  const { 'content-range': range = '', 'content-length': length } = response.headers
  const [, first = 0, size = length] = /^bytes (\d+)--?\d+\/(\d+)$/.exec(range) ?? []
  const expected = Math.min(into.length, Number(size) - position)
  if (Number(first) !== position || Number(length ?? expected) !== expected)
    throw new ObjectStoreError('refused', 'the server does not send the requested range')
  let done = 0
  // node:http allocates each chunk twice: as the socket reads it, and as a part of the body. Left to the garbage
  // collector, they cost a fast reader some 90 MiB and half of its processor time.
  const { socket } = response
  socket?.on('data', freeBuffer)
  await new Promise((resolve, reject) => {
    response.on('end', resolve).on('error', reject)
    response.on('data', (chunk: Buffer) => {
      done += chunk.copy(into, done)
      freeBuffer(chunk)
    })
  }).finally(() => socket?.off('data', freeBuffer))
  if (done !== expected) throw new Error(`the answer ends after ${done} of ${expected} bytes`)
  return done
}
