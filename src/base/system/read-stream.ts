/** Reads a stream to its end. If it has more than `maxBytes`, throws the error that `tooLong` makes of the reason. */
export async function readStream(
  stream: AsyncIterable<Buffer>,
  maxBytes: number,
  tooLong = (reason: string): Error => new Error(reason),
): Promise<Buffer> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of stream) {
    bytes += chunk.length
    if (bytes > maxBytes) throw tooLong(`it has more than ${maxBytes} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}
