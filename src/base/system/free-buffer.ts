import type { MessagePort } from 'node:worker_threads'

let isAllowed = false
let closedPort: MessagePort | undefined

/**
 * Only the program calls this. In a test's process an interceptor may keep the chunks of an HTTP response, and so may the
 * HTTP clients of Bun and Deno.
 */
export function allowFreeingBuffers(): void {
  isAllowed = !('bun' in process.versions || 'deno' in process.versions)
}

/**
 * Frees the memory of a buffer now, unless it is a part of a larger one. The buffer becomes empty. A transfer to a closed
 * port stands in for `ArrayBuffer.prototype.transfer`, which Node 20 lacks.
 */
export function freeBuffer({ buffer, length }: Buffer): void {
  if (!isAllowed || length === 0 || length !== buffer.byteLength) return
  if (closedPort === undefined) {
    closedPort = new MessageChannel().port1
    closedPort.close()
  }
  try {
    closedPort.postMessage(null, [buffer as ArrayBuffer])
  } catch {
    // This release of Node does not let such buffers be transferred.
    isAllowed = false
  }
}
