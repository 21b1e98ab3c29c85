import { createHash, type Hash } from 'node:crypto'
import { isMissingObject, type ObjectContent, type ObjectStoreError } from '../../object-store.ts'
import { meterInProcess, processMemory } from '../memory.ts'
import { bodyOf, type S3Client, type S3Request } from './s3-client.ts'
import { isPlainNotFound, notS3 } from './s3-errors.ts'
import { elements, escaped, textOf } from './s3-xml.ts'
import { Slots } from './slots.ts'

/** The buffers that all uploads of a store share. A part stays in its buffer so that it can be sent again. */
export class PartBuffers {
  readonly #partBytes: number
  readonly #slots: Slots
  /** Weak, so that a broker does not hold them between its uploads. */
  readonly #free: WeakRef<Buffer>[] = []
  heldBytes = 0

  constructor(partBytes: number) {
    this.#partBytes = partBytes
    this.#slots = new Slots(Math.max(2, Math.floor(processMemory().limitOf('uploads') / partBytes)))
    meterInProcess('uploads', this)
  }

  async take(): Promise<Buffer> {
    await new Promise<void>((granted) => this.#slots.request(granted))
    this.heldBytes += this.#partBytes
    return this.#free.pop()?.deref() ?? Buffer.allocUnsafeSlow(this.#partBytes)
  }

  release(buffer: Buffer): void {
    this.heldBytes -= this.#partBytes
    this.#free.push(new WeakRef(buffer))
    this.#slots.release()
  }
}

interface Part {
  readonly buffer: Buffer
  /** Some servers ignore x-amz-content-sha256, but verify Content-MD5. */
  readonly md5: Hash
  bytes: number
}

/** The upload of one object: a single PUT if it fits in a part, and otherwise a multipart upload. */
export class S3Upload {
  readonly #client: S3Client
  readonly #buffers: PartBuffers
  readonly #target: Pick<S3Request, 'what' | 'key'>
  readonly #etags: Promise<string>[] = []
  #filling: Part | undefined
  #uploadId: string | undefined
  #failure: unknown

  constructor(client: S3Client, buffers: PartBuffers, target: Pick<S3Request, 'what' | 'key'>) {
    this.#client = client
    this.#buffers = buffers
    this.#target = target
  }

  async run(content: ObjectContent): Promise<void> {
    try {
      let part = await this.#beginPart()
      for await (const chunk of content) {
        for (let done = 0; done < chunk.length;) {
          if (part.bytes === part.buffer.length) {
            await this.#startSending(part)
            part = await this.#beginPart()
          }
          const piece = chunk.subarray(done, done + part.buffer.length - part.bytes)
          part.buffer.set(piece, part.bytes)
          part.md5.update(piece)
          part.bytes += piece.length
          done += piece.length
        }
      }
      await (this.#uploadId === undefined ? this.#put(part, {}) : this.#complete(part, this.#uploadId))
    } catch (error) {
      await this.#abort()
      throw error
    }
  }

  async #beginPart(): Promise<Part> {
    const md5 = createHash('md5')
    this.#filling = { buffer: await this.#buffers.take(), md5, bytes: 0 }
    if (this.#failure !== undefined) throw this.#failure
    return this.#filling
  }

  async #startSending(part: Part): Promise<void> {
    if (this.#uploadId === undefined) {
      const request = { ...this.#target, method: 'POST', query: { uploads: '' } } as const
      await abortUploads(this.#client, this.#target)
      // Servers differ in the name of the root.
      this.#uploadId = textOf(await this.#client.document(request, 'UploadId'), 'UploadId')
      if (this.#uploadId === undefined) throw notS3()
    }
    const etag = this.#put(part, { partNumber: String(this.#etags.length + 1), uploadId: this.#uploadId })
    this.#etags.push(etag)
    etag.catch((error) => {
      this.#failure ??= error
    })
  }

  async #put({ buffer, md5, bytes }: Part, query: Record<string, string>): Promise<string> {
    this.#filling = undefined
    const content = { headers: { 'content-md5': md5.digest('base64') }, body: buffer.subarray(0, bytes) }
    try {
      return await this.#client.send({ ...this.#target, method: 'PUT', query, ...content }, async (response) => {
        await bodyOf(response)
        if (response.headers.etag === undefined) throw notS3()
        return response.headers.etag
      })
    } finally {
      this.#buffers.release(buffer)
    }
  }

  async #complete(last: Part, uploadId: string): Promise<void> {
    await this.#startSending(last)
    const parts = (await Promise.all(this.#etags)).map(
      (etag, at) => `<Part><PartNumber>${at + 1}</PartNumber><ETag>${escaped(etag)}</ETag></Part>`,
    )
    const body = Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`)
    const request = { ...this.#target, query: { uploadId }, headers: { 'content-type': 'application/xml' }, body }
    // Some servers copy all parts before they answer.
    await this.#client.document({ ...request, method: 'POST', isSlow: true }, 'CompleteMultipartUploadResult')
  }

  /** If the abort fails too, the parts stay until the key is written again or deleted. */
  async #abort(): Promise<void> {
    if (this.#filling) this.#buffers.release(this.#filling.buffer)
    await Promise.allSettled(this.#etags)
    if (this.#uploadId === undefined) return
    const query = { uploadId: this.#uploadId }
    await Promise.allSettled([this.#client.send({ ...this.#target, method: 'DELETE', query }, bodyOf)])
  }
}

/** Removes what interrupted uploads to a key have left, if the server and the permissions allow that. */
export async function abortUploads(client: S3Client, target: Pick<S3Request, 'what' | 'key'>): Promise<void> {
  const { what, key } = target
  const request = { what, method: 'GET', key: '', query: { uploads: '', prefix: key } } as const
  try {
    for (const upload of elements(await client.document(request, 'ListMultipartUploadsResult'), 'Upload')) {
      const uploadId = textOf(upload, 'Key') === key && textOf(upload, 'UploadId')
      if (uploadId) await deleteIfExists(client, { ...target, query: { uploadId } })
    }
  } catch (error) {
    if ((error as ObjectStoreError).isPassing && !isPlainNotFound(error as Error)) throw error
  }
}

export async function deleteIfExists(client: S3Client, request: Omit<S3Request, 'method'>): Promise<void> {
  await client.send({ ...request, method: 'DELETE' }, bodyOf).catch((error) => {
    if (!isMissingObject(error)) throw error
  })
}
