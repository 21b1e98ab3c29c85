// The floor of a write: this server only reads each batch, runs the broker's codec on it, and appends it to a file.
// It has one thread, and neither parses a request nor checks a checksum or a record.
import { openSync, writeSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { Codec, compress, decompressToScratch } from '../../../protocol/compression/index.ts'
import { BatchView, LOG_OVERHEAD } from '../../../protocol/records/batch.ts'
import { withOnread } from '../../../src/base/system/socket-handle.ts'

export interface FloorOptions {
  readonly dir: string
  readonly maxBytes: number
  /** The codec of the stored batches. A follower has none, since it stores what it gets. */
  readonly stored?: Codec
}

const EMPTY_FRAME = Buffer.alloc(4)
const { dir, maxBytes, stored }: FloorOptions = JSON.parse(process.argv[2]!)

function bytesToStore(batch: BatchView): Buffer {
  if (stored === undefined) return batch.bytes
  const { codec, recordBytes } = batch
  const records = codec === Codec.NONE ? recordBytes : decompressToScratch(codec, recordBytes)!
  return codec === stored ? batch.bytes : compress(stored, records)
}

const server = createServer({ pauseOnConnect: true, noDelay: true }, (accepted) => {
  const file = openSync(join(dir, `${process.pid}-${accepted.remotePort}`), 'a')
  const received = Buffer.allocUnsafeSlow(maxBytes)
  let filled = 0
  // A connection has one batch in flight.
  const callback = (bytes: number) => {
    filled += bytes
    if (filled < LOG_OVERHEAD || filled < LOG_OVERHEAD + received.readInt32BE(LOG_OVERHEAD - 4)) return true
    const batch = bytesToStore(new BatchView(received, 0, filled))
    for (let at = 0; at < batch.length;) at += writeSync(file, batch, at)
    filled = 0
    socket.write(EMPTY_FRAME)
    return true
  }
  const socket = withOnread(accepted, { buffer: () => received.subarray(filled), callback })
  socket.on('error', () => {}).resume()
})
server.listen(0, '127.0.0.1', () => process.send!((server.address() as AddressInfo).port))
process.on('disconnect', () => process.exit())
