// This program is a consumer that benchmarks run as a child process. Real consumers usually run on other machines, so
// this one must take little CPU time from the broker. It therefore runs at the lowest priority, and does not decode
// responses.
import { connect } from 'node:net'
import { constants, setPriority } from 'node:os'
import { hostAndPort } from './connection.ts'
import { fetchRequest } from './workload.ts'

export interface ReaderOptions {
  readonly address: string
  readonly topic: string
  readonly endOffset: number
  /**
   * The size of each record batch. All batches must be equally large, because the consumer counts the batches in a
   * response by dividing the response's size by this number.
   */
  readonly batchBytes: number
  readonly batchRecords: number
}

const FETCH_BYTES = 1 << 20
const READ_BYTES = 64 * 1024
const SIZE_BYTES = 4

const options = await new Promise<ReaderOptions>((resolve) => process.once('message', resolve))
const { address, topic, endOffset, batchBytes, batchRecords } = options
setPriority(constants.priority.PRIORITY_LOW)
let startedAt = 0
let bytesPerSecond = 0
let bytes = 0
let offset = 0
/** Number of bytes of the current response that have not arrived yet. */
let missing = 0

const socket = connect({
  ...hostAndPort(address),
  onread: { buffer: Buffer.allocUnsafe(READ_BYTES), callback: take },
})
const request = () => socket.write(fetchRequest(topic, [offset], FETCH_BYTES))
// On each message from the parent process, read partition 0 from beginning to end. `limit` is the maximum read rate in
// bytes per second.
process.on('message', (limit: number) => {
  startedAt = performance.now()
  bytesPerSecond = limit
  bytes = 0
  offset = 0
  request()
})

function take(count: number, buffer: Uint8Array): boolean {
  if (missing === 0) {
    const frameBytes = new DataView(buffer.buffer, buffer.byteOffset).getInt32(0)
    offset += Math.floor(frameBytes / batchBytes) * batchRecords
    bytes += frameBytes
    missing = SIZE_BYTES + frameBytes
  }
  missing -= count
  if (missing > 0) return true
  const aheadMs = (1000 * bytes) / bytesPerSecond - (performance.now() - startedAt)
  if (offset >= endOffset) process.send!(bytes)
  else if (aheadMs < 1) request()
  else setTimeout(request, aheadMs)
  return true
}
