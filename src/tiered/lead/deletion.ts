import { SEGMENT_STATE } from '../../../protocol/tiered/index.ts'
import { assert } from '../../base/assert.ts'
import type { TieringContext } from '../context.ts'
import type { Catalog, RemoteSegment } from '../metadata/catalog.ts'
import { FORMER_IDS_NOTE, notesIn } from '../owner/notes.ts'
import { SET_ASIDE, type StoredPartition } from '../store/segment-store.ts'

const { DELETE_STARTED, DELETE_FINISHED } = SEGMENT_STATE
const SEGMENTS_AT_A_TIME = 16

/** Deletes segments of one partition. Their objects go between two records, so that another broker can finish the work. */
export async function deleteSegments(
  { metadata, store, ownership, countersOf }: TieringContext,
  segments: readonly RemoteSegment[],
  isWanted: () => boolean = () => true,
): Promise<void> {
  const stateOf = (segment: RemoteSegment) => metadata.known(segment).stateOf(segment) ?? DELETE_FINISHED
  for (let at = 0; at < segments.length && isWanted(); at += SEGMENTS_AT_A_TIME) {
    await ownership.ensure()
    if (!isWanted()) return
    const some = segments.slice(at, at + SEGMENTS_AT_A_TIME)
    await metadata.write(
      some.filter((segment) => stateOf(segment) < DELETE_STARTED),
      DELETE_STARTED,
    )
    const started = some.filter((segment) => stateOf(segment) === DELETE_STARTED)
    assert(!started.some((one) => metadata.known(one).finished.includes(one)), 'no reader is sent to a deleted segment')
    for (const segment of started) await countersOf(segment.topic).delete.count(store.delete(segment))
    await metadata.write(
      started.filter((segment) => stateOf(segment) === DELETE_STARTED),
      DELETE_FINISHED,
    )
  }
}

/**
 * Removes the damaged segments that a restore has set aside. No record lists them, so call it before the listed ones are
 * deleted: those make another broker finish the work.
 */
export async function deleteSetAside({ store, ownership, cluster }: TieringContext, partition: StoredPartition) {
  if (!notesIn(cluster.image()).has(FORMER_IDS_NOTE)) return
  for (const segment of (await store.list(partition)).filter(({ sizes }) => sizes.has(SET_ASIDE))) {
    await ownership.ensure()
    await store.deleteSetAside(segment)
  }
}

/**
 * Removes what a former leader has stored after its upload was given up. An object that the catalog has never listed
 * stays: it is another cluster's, or the only copy of records whose metadata is lost.
 */
export async function deleteLateObjects({ store, ownership }: TieringContext, catalog: Catalog): Promise<void> {
  if (catalog.discarded.length === 0) return
  await ownership.ensure()
  const discarded = new Set(catalog.discarded.map(({ segmentId }) => segmentId))
  for (const segment of await store.list(catalog.partition))
    if (discarded.has(segment.segmentId) && catalog.stateOf(segment) === undefined) await store.delete(segment)
}
