import { ErrorCode, ProtocolError } from '../../../protocol/errors.ts'
import type { Log } from '../../log/log.ts'
import { REMOTE_METADATA_TOPIC } from '../../metadata/topic-names.ts'
import { isLoss, unavailable } from '../failures.ts'
import { type Piece, pieceAt } from '../metadata/lineage.ts'
import type { MetadataTopic } from '../metadata/metadata-topic.ts'

export function ensureRetained({ logStartOffset }: Log, offset: number): void {
  if (offset < logStartOffset) throw new ProtocolError(ErrorCode.OFFSET_OUT_OF_RANGE)
}

/** Finds the segment for an offset below the local log start offset. */
export async function findPiece(metadata: MetadataTopic, log: Log, offset: number): Promise<Piece> {
  const piece =
    pieceAt(metadata.known(log), log.epochs.entries, offset) ??
    pieceAt(await metadata.current(log), log.epochs.entries, offset)
  if (piece !== undefined) return piece
  throw unavailable(`${REMOTE_METADATA_TOPIC} lists no segment with offset ${offset} of ${log.topic}-${log.partition}`)
}

/** Reads from the segment for an offset. If that is lost or damaged, another upload may have the offset too. */
export async function fromAnyCopy<T>(
  metadata: MetadataTopic,
  log: Log,
  offset: number,
  read: (piece: Piece) => Promise<T>,
): Promise<{ result: T; end: number }> {
  for (let piece = await findPiece(metadata, log, offset); ;) {
    try {
      return { result: await read(piece), end: piece.end }
    } catch (error) {
      if (!isLoss(error)) throw error
      const { losses } = metadata.known(log)
      losses.set(piece.segment, error.code)
      piece = await findPiece(metadata, log, offset)
      if (losses.has(piece.segment)) throw error
    }
  }
}
