import { isNode } from './runtime.ts'

let isAllowed = false

/**
 * Only the program calls this. In a test's process an interceptor may keep the chunks of an HTTP response, and so may the
 * HTTP clients of Bun and Deno.
 */
export function allowFreeingBuffers(): void {
  isAllowed = isNode()
}

/** Frees the memory of a buffer now, unless it is a part of a larger one. The buffer becomes empty. */
export function freeBuffer({ buffer, length }: Buffer): void {
  if (isAllowed && length > 0 && length === buffer.byteLength) (buffer as ArrayBuffer).transfer(0)
}
