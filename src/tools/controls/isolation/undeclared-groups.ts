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

/** The end of a declaration excuses a group too, but nobody has said that it stops. */
const isExcusedByTest = ({ withdrawal, stopping, stopExpectedAt, declaredAt }: KnownGroup): boolean =>
  withdrawal !== undefined || (stopping !== undefined && stopExpectedAt > declaredAt)

const overlap = (one: Presence, other: Presence | undefined): boolean => [...one].some((part) => other?.has(part))

interface Search {
  /** The test that ends, such as `the test "pays"`. */
  readonly test: string
  /** The groups that the fixture waits for. */
  readonly declared: ReadonlySet<string>
  /** If false, only a group that is still busy counts, which depends on timing. */
  readonly isStrict: boolean
  /** Whether a member counts that was there when this test began. Otherwise it must be there at the end of two tests. */
  readonly judgesAtOnce: boolean
}

export class UndeclaredGroups {
  readonly #sources: HealthSources
  #atBeginning = new Map<string, Presence>()
  /** The groups that had records of the last test. A hook may have closed them after its end. */
  #suspects = new Map<string, { readonly test: string; readonly presence: Presence }>()

  constructor(sources: HealthSources) {
    this.#sources = sources
  }

  beginTest(): void {
    this.#atBeginning = new Map(this.#sources.known.all.map((group) => [group.groupId, presenceOf(group)]))
  }

  /** To be called at the end of a test. */
  async find({ test, declared, isStrict, judgesAtOnce }: Search): Promise<UndeclaredGroup[]> {
    const [earlier, found] = [this.#suspects, [] as UndeclaredGroup[]]
    this.#suspects = new Map()
    for (const group of this.#sources.known.all) {
      const { groupId } = group
      const presence = presenceOf(group)
      if (presence.size === 0 || declared.has(groupId) || isExcusedByTest(group)) continue
      const suspect = earlier.get(groupId)
      if (suspect && overlap(presence, suspect.presence)) found.push({ groupId, test: suspect.test })
      else if (!(await this.#hadWork(groupId, !isStrict))) continue
      else if (judgesAtOnce && overlap(presence, this.#atBeginning.get(groupId))) found.push({ groupId, test })
      else this.#suspects.set(groupId, { test, presence })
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
