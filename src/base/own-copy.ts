/**
 * Copies bytes that are to be kept. A slice would keep the whole buffer of its request or batch in memory, and
 * `Buffer.from` would keep Node's pool of 64 KiB.
 */
export function ownCopy(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length)
  copy.set(bytes)
  return copy
}
