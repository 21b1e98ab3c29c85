import type { Segment } from '../../segment/segment.ts'
import { fits } from '../../shared/space/volumes.ts'
import type { LogState } from '../../state/log-state.ts'

/** A repair that filled the disk would make the appends of healthy logs fail. Replaced files stay for a while. */
export function hasRoomToRepair({ environment, dir }: LogState, segments: readonly Segment[]): boolean {
  return fits(environment, dir, 'replica', Math.ceil(1.25 * segments.reduce((sum, one) => sum + one.sizeBytes, 0)))
}
