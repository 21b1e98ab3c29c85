// The program of the thread that syncs and reads for the metadata quorum while Node's pool is busy.
import fs from 'node:fs'
import type { SpareCall, SpareResult } from './spare-thread.ts'
import { answerCalls } from './thread.ts'

const IDLE_MS = 10_000

function read(fd: number, position: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length)
  let done = 0
  for (let count = -1; count !== 0 && done < length; done += count)
    count = fs.readSync(fd, bytes, done, length - done, position + done)
  return bytes.subarray(0, done)
}

answerCalls((call: SpareCall): SpareResult => {
  try {
    if (call.kind === 'read') return { bytes: read(call.fd, call.position, call.length) }
    fs[`${call.kind}Sync`](call.fd)
    return {}
  } catch (error) {
    return { code: (error as NodeJS.ErrnoException).code ?? 'EIO' }
  }
}, IDLE_MS)
