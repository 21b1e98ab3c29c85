import { assert } from '../../base/assert.ts'
import type { Stretch } from './scan-segment.ts'

/** The known damage of a segment. */
export class SegmentDamage {
  #stretches: readonly Stretch[] = []

  /** In the order of the file. A hole before the next segment is a last stretch without bytes. */
  get stretches(): readonly Stretch[] {
    return this.#stretches
  }

  set(stretches: readonly Stretch[]): void {
    const isInOrder = stretches.every(({ from, to }, at) => from <= to && from >= (stretches[at - 1]?.to ?? 0))
    assert(isInOrder, 'stretches of damage overlap')
    this.#stretches = stretches
  }

  get last(): Stretch | undefined {
    return this.#stretches.at(-1)
  }

  get isEmpty(): boolean {
    return this.#stretches.length === 0
  }

  /** False if only bytes are damaged that held no records, like the zeros at the end of a preallocated file. */
  get hasOffsets(): boolean {
    return this.#stretches.some(({ start, end }) => start < end)
  }

  get disowned(): Stretch[] {
    return this.#stretches.filter(({ disowned }) => disowned !== undefined)
  }

  dropLast(): void {
    this.#stretches = this.#stretches.slice(0, -1)
  }

  /** Forgets the stretches that a cut of the file at `position` removes. */
  dropFrom(position: number): void {
    this.#stretches = this.#stretches.filter(({ from }) => from < position)
  }

  /** Returns the first position from `position` on that is not in known damage. */
  intactFrom(position: number): number {
    return this.#stretches.find(({ from, to }) => from <= position && position < to)?.to ?? position
  }

  /** Returns where the next known damage after `position` begins, or else `fileEnd`. */
  intactEnd(position: number, fileEnd: number): number {
    return this.#stretches.find(({ from, to }) => from < to && to > position)?.from ?? fileEnd
  }
}

/** Appends a disowned batch to `stretches`, as a part of the last one if the two touch. */
export function addDisowned(stretches: Stretch[], batch: Required<Stretch>): void {
  const last = stretches.at(-1)
  const disowned = last?.disowned === 'records' ? 'records' : batch.disowned
  if (last === undefined || last.to < batch.from) stretches.push(batch)
  else stretches[stretches.length - 1] = { ...last, to: batch.to, end: batch.end, disowned }
}
