import { decodeProducerSnapshot } from '../../../protocol/checkpoint/producer-snapshot.ts'
import { DecodeError } from '../../../protocol/errors.ts'
import { release } from '../../base/slabs.ts'
import type { RemoteSegment } from '../metadata/catalog.ts'
import type { TieringPorts } from '../ports.ts'
import { loadTxnIndex } from '../read/cached-store.ts'
import { damaged, readVerified, type Source } from '../verified-batches.ts'

export const READ_BYTES = 4 * 1024 * 1024

/** Reads a segment past the cache, which may have older bytes, and which readers need. */
export const sourceOf =
  ({ store, environment }: TieringPorts, segment: RemoteSegment): Source =>
  async (position, length) => {
    const into = environment.slabs.take(length)
    await store.read(segment, position, into)
    return into
  }

/** Downloads all of a segment that a reader, a new replica or a restore needs, and throws if it is lost or damaged. */
export async function verifySegment(
  ports: TieringPorts,
  segment: RemoteSegment,
  onBytes: (bytes: number) => void = () => {},
): Promise<void> {
  if (ports.store.addManifest === undefined) await ports.store.describe(segment)
  await loadSnapshot(ports, segment)
  if (!segment.txnIndexEmpty) await loadTxnIndex(ports, segment)
  for (let at = { offset: segment.startOffset, position: 0 }; at.position < segment.sizeBytes;) {
    const { bytes, next } = await readVerified(sourceOf(ports, segment), segment, at, READ_BYTES)
    onBytes(bytes.length)
    release(bytes)
    at = next
  }
}

/** Returns the producer state at the end of a segment. */
export async function loadSnapshot({ store }: TieringPorts, segment: RemoteSegment): Promise<Buffer> {
  const snapshot = (await store.index(segment, 'producerSnapshot'))!
  try {
    decodeProducerSnapshot(snapshot)
    return snapshot
  } catch (error) {
    throw error instanceof DecodeError
      ? damaged(segment, `has a damaged index in ${store.name}: ${error.message}`)
      : error
  }
}
