// A client that closes its connection has given up the requests that await a response, and may send them again elsewhere.
import { API_KEY } from '../../protocol/api/index.ts'
import { DecodeError } from '../../protocol/errors.ts'
import { acksOf } from '../../protocol/frame.ts'
import { release } from '../base/slabs.ts'
import { FrameError, type FrameReader, SIZE_BYTES } from './frames.ts'

type Kind = 'awaited write' | 'write without acks' | 'other'

/** The start of the frame is enough. One that cannot be read counts as `other`, and fails when it starts. */
export function kindOf(frame: Buffer): Kind {
  if (frame.length < 2 || frame.readInt16BE(0) !== API_KEY.PRODUCE) return 'other'
  try {
    return acksOf(frame) === 0 ? 'write without acks' : 'awaited write'
  } catch (error) {
    if (error instanceof DecodeError) return 'other'
    throw error
  }
}

/**
 * Removes the abandoned requests from `frames`. Writes with acks=0 stay, and so do requests of other APIs before them,
 * which may create their topic.
 *
 * @param keeps the kinds that stay too
 * @returns whether a write stays
 */
export function dropAbandoned(frames: FrameReader, keeps: { others: boolean; awaitedWrites: boolean }): boolean {
  const whole = takeAll(frames)
  const kinds = whole.map(kindOf)
  const stays = (kind: Kind) => kind !== 'awaited write' || keeps.awaitedWrites
  const lastWrite = kinds.findLastIndex((kind) => kind !== 'other' && stays(kind))
  for (const [index, frame] of whole.entries()) {
    if (stays(kinds[index]!) && (keeps.others || index <= lastWrite)) {
      const size = Buffer.allocUnsafe(SIZE_BYTES)
      size.writeInt32BE(frame.length)
      frames.push(Buffer.concat([size, frame]))
    }
    release(frame)
  }
  return lastWrite >= 0
}

function takeAll(frames: FrameReader): Buffer[] {
  const whole: Buffer[] = []
  try {
    for (let frame = frames.take(); frame !== undefined; frame = frames.take()) whole.push(frame)
  } catch (error) {
    // Nothing behind an invalid size could have started.
    if (!(error instanceof FrameError)) throw error
  }
  frames.clear()
  return whole
}
