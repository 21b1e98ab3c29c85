// Finds the groups that outlive tests, and that no fixture waits for.
import type { KnownGroup } from '../application/known-groups.ts'
import { findBusy } from '../application/services.ts'
import type { HealthSources } from './service-health.ts'

/** A member keeps its id when it reconnects, and its connection when it joins again after a reset. */
type Presence = ReadonlySet<string | object>

export interface UndeclaredGroup {
  readonly groupId: string
  /** The test that has given it records, such as `the test "pays"`. */
  readonly test: string
}

const presenceOf = ({ links }: KnownGroup): Presence =>
  new Set([...links].flatMap(([memberId, link]) => (typeof link === 'number' ? [] : [memberId, link])))

/** A group outlives a test if one of its members is connected both at the beginning and at the end. */
export class UndeclaredGroups {
  readonly #sources: HealthSources
  #atBeginning = new Map<string, Presence>()
  /** The groups that joined during the last test, and had its records. A hook may have closed them after its end. */
  #newcomers = new Map<string, string>()

  constructor(sources: HealthSources) {
    this.#sources = sources
  }

  beginTest(): void {
    this.#atBeginning = new Map(this.#sources.known.all.map((group) => [group.groupId, presenceOf(group)]))
  }

  /**
   * To be called at the end of a test.
   * @param onlyBusy whether to pass over a group that has committed its records, which depends on timing
   */
  async find(test: string, declared: ReadonlySet<string>, onlyBusy: boolean): Promise<UndeclaredGroup[]> {
    const { known } = this.#sources
    const [earlier, found] = [this.#newcomers, [] as UndeclaredGroup[]]
    this.#newcomers = new Map()
    for (const group of known.all) {
      const { groupId } = group
      if (declared.has(groupId) || group.withdrawal || known.isExcused(groupId) || !known.hasOpenLink(groupId)) continue
      const before = this.#atBeginning.get(groupId)
      const outlives = [...presenceOf(group)].some((one) => before?.has(one))
      const source = (outlives && earlier.get(groupId)) || ((await this.#hadWork(groupId, onlyBusy)) && test)
      if (source && outlives) found.push({ groupId, test: source })
      else if (source) this.#newcomers.set(groupId, source)
    }
    return found
  }

  async #hadWork(groupId: string, onlyBusy: boolean): Promise<boolean> {
    const { known, coming } = this.#sources
    const written = coming.writersOfTest()
    const hadInput = known
      .inputsOf(groupId)
      .some(({ topic, members }) => members.size > 0 && (known.isWrittenByTest(topic) || written.has(topic)))
    return hadInput && !(onlyBusy && (await findBusy(this.#sources, [groupId])) === undefined)
  }
}
