import { type Timeline, TimelineMap, TimelineValue } from '../../runtime/timeline.ts'

/** Adds up estimated memory for each group and for all groups. The sums are rolled back with the records. */
export class BytesByGroup {
  readonly #byGroup: TimelineMap<string, number>
  readonly #total: TimelineValue<number>

  constructor(timeline: Timeline) {
    this.#byGroup = new TimelineMap(timeline)
    this.#total = new TimelineValue(timeline, 0)
  }

  get total(): number {
    return this.#total.get()
  }

  add(groupId: string, bytes: number): void {
    if (bytes === 0) return
    this.#total.set(this.total + bytes)
    const sum = (this.#byGroup.get(groupId) ?? 0) + bytes
    if (sum > 0) this.#byGroup.set(groupId, sum)
    else this.#byGroup.delete(groupId)
  }

  entries(): Iterable<[groupId: string, bytes: number]> {
    return this.#byGroup.entries()
  }
}
