import type { Facts, Link } from '../../../api/witness/facts.ts'
import { BoundedMap } from '../../../base/bounded.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Clock } from '../../../base/time.ts'
import { clientText } from '../../../clients/identity.ts'
import type { AdvisedClient } from '../../../clients/settings.ts'
import { type Doubt, IF_SERVICE } from './departed-groups.ts'
import type { IdleService } from './idleness.ts'
import type { KnownGroups } from './known-groups.ts'
import { readElsewhere } from './misdirected.ts'

const MAX_TRACKED = 10_000
/** A write that follows a wait by more than this is not taken for the work of that wait. */
const LATE_WITHIN_MS = 5000
const GIVE_IDLE = 'give its service the option idle, which says when it has finished'

/** What a waitForIdle has found when it resolves. */
export interface Checked {
  /** The topics of each group that it has waited for. */
  readonly groups: ReadonlyMap<string, readonly string[]>
  readonly ignored: ReadonlySet<string>
  readonly doubts: readonly Doubt[]
  /** What the option `groups` has left out, and may go on writing. */
  readonly omits: 'nothing' | 'producers' | 'groups'
}

/** A wait that has resolved, and after which no input has come. */
interface Rest {
  readonly sinceMs: number
  /** The groups that had input. */
  readonly busy: readonly { readonly groupId: string; readonly client: AdvisedClient | undefined }[]
  /** Those that had said that they were idle. */
  readonly services: readonly IdleService[]
  isInput(topic: string): boolean
  isUnrelated(topic: string): boolean
}

/** Names the services of these groups, unless one of the groups has no service with `idle`. */
function sayersOf(groups: Rest['busy'], services: readonly IdleService[]): string | undefined {
  const names = groups.map(({ groupId }) => services.find(({ groupIds }) => groupIds.includes(groupId))?.name)
  return names.includes(undefined) ? undefined : [...new Set(names)].join(' or ')
}

/** Warns of a waitForIdle that has resolved, but has not covered the work of the application. */
export class IdleWarnings implements Facts {
  readonly #known: KnownGroups
  readonly #clock: Clock
  readonly #logger: Pick<Logger, 'warn'>
  /** The topics that were written since the last wait, each with whether `produce` did so. */
  #written = new BoundedMap<string, boolean>(MAX_TRACKED)
  readonly #toldInTest = new BoundedMap<string, true>(MAX_TRACKED)
  readonly #toldLate = new BoundedMap<string, true>(MAX_TRACKED)
  #rest: Rest | undefined
  #hasRestOfTest = false

  constructor(known: KnownGroups, clock: Clock, logger: Pick<Logger, 'warn'>) {
    this.#known = known
    this.#clock = clock
    this.#logger = logger
  }

  /** The topics that `produce` has written since the last wait. */
  get writtenByTest(): string[] {
    return [...this.#written].flatMap(([topic, isOfTest]) => (isOfTest ? topic : []))
  }

  /** For the report of a test that may have failed before the late write which would cause a warning. */
  get guess(): string | undefined {
    const { busy = [], services = [] } = this.#rest ?? {}
    if (busy.length === 0 || !this.#hasRestOfTest) return undefined
    const names = busy.map(({ groupId }) => groupId).join(' or ')
    const said = sayersOf(busy, services)
    return `group ${names} had committed, and no client had written, when waitForIdle resolved. If it sends after its commit, as from an outbox, ${said ? `the idle of service ${said} was true too early` : GIVE_IDLE}`
  }

  testWrote(topic: string): void {
    this.#written.set(topic, true)
    this.expectWrites()
  }

  /** To be called when the application gets a reason to write. */
  expectWrites(): void {
    this.#rest = undefined
  }

  beginTest(): void {
    this.#written.clear()
    this.#toldInTest.clear()
    this.#hasRestOfTest = false
  }

  assigned(): void {
    this.expectWrites()
  }

  producedTo({ role, clientId }: Link, topic: string): void {
    if (role !== 'application') return
    const rest = this.#rest
    if (rest === undefined || rest.isUnrelated(topic)) this.#noteWrite(topic)
    else if (rest.isInput(topic) || this.#clock.monotonicMs() - rest.sinceMs > LATE_WITHIN_MS) {
      this.expectWrites()
      this.#noteWrite(topic)
    } else void this.#tellLate(rest, clientId, topic)
  }

  resolved(checked: Checked, services: readonly IdleService[]): void {
    const { groups, ignored, doubts, omits } = checked
    const written = this.#written
    this.#written = new BoundedMap(MAX_TRACKED)
    for (const topic of ignored) written.delete(topic)
    const read = new Set([...groups.values()].flat())
    for (const text of [...doubts.map(({ text }) => text), ...this.#unchecked(checked, read, written)]) {
      if (!this.#toldInTest.has(text)) this.#logger.warn(text)
      this.#toldInTest.set(text, true)
    }
    for (const { input } of doubts) input.departure.isTold = true
    const busy = [...groups].flatMap(([groupId, topics]) => {
      const topic = topics.find((name) => written.has(name))
      return topic === undefined ? [] : { groupId, client: this.#known.find(groupId)?.inputs.get(topic)?.client }
    })
    if (busy.length === 0 || omits === 'groups') return
    const usesProduce = [...written.values()].includes(true)
    this.#hasRestOfTest = true
    this.#rest = {
      sinceMs: this.#clock.monotonicMs(),
      busy,
      services,
      // A test with its own producer may write to any topic that is read.
      isInput: (topic) => this.#known.wasEverWrittenByTest(topic) || (!usesProduce && read.has(topic)),
      isUnrelated: (topic) => ignored.has(topic) || (omits === 'producers' && written.has(topic) && !read.has(topic)),
    }
  }

  #noteWrite(topic: string): void {
    if (!this.#written.has(topic)) this.#written.set(topic, false)
  }

  #unchecked({ groups, doubts, omits }: Checked, read: ReadonlySet<string>, written: Map<string, boolean>): string[] {
    const remedy = (usual: string): string => this.#known.describeMissingTopic() ?? usual
    if (groups.size === 0) {
      const usual = 'call waitForGroup after the start of a service, and waitForMessages for one without a group'
      const isExplained = doubts.length > 0 || omits !== 'nothing' || this.#known.all.some(({ stopping }) => stopping)
      return isExplained ? [] : [`waitForIdle has checked no group, since none reads a topic: ${remedy(usual)}`]
    }
    // What a client writes is usually output. But if no group had any input, it was the input.
    const hadNoInput = omits === 'nothing' && [...written].every(([topic, isOfTest]) => !isOfTest && !read.has(topic))
    const isExplained = (name: string): boolean =>
      doubts.some(({ input }) => input.topic === name) ||
      this.#known.all.some(({ stopping, inputs }) => stopping && inputs.has(name))
    const [topic] =
      [...written].find(([name, isOfTest]) => (isOfTest || hadNoInput) && !read.has(name) && !isExplained(name)) ?? []
    if (topic === undefined) return []
    const usual =
      'its consumer may be gone, have no group, or have a pattern that has not found the topic yet. Use waitForMessages, or list the topic in ignoreTopics'
    const former = this.#known.all.findLast(({ isNamed, inputs }) => isNamed && inputs.get(topic)?.members.size === 0)
    const cause = former ? `group ${former.groupId} has left. ${IF_SERVICE}` : readElsewhere(this.#known, topic)
    return [`waitForIdle has checked no group that reads ${topic}: ${cause ?? remedy(usual)}`]
  }

  async #tellLate({ sinceMs, busy, services }: Rest, clientId: string, topic: string): Promise<void> {
    this.expectWrites()
    const own = busy.filter(({ client }) => client?.clientId === clientId)
    const suspects = own.length > 0 ? own : busy
    const names = suspects.map(({ groupId }) => groupId).join(' or ')
    if (this.#toldLate.has(names)) return
    this.#toldLate.set(names, true)
    const afterMs = Math.round(this.#clock.monotonicMs() - sinceMs)
    const { remedyForEarlyCommit } = await import('../../../clients/settings.ts')
    const remedies = new Set(suspects.flatMap(({ client }) => remedyForEarlyCommit(client) ?? []))
    const said = sayersOf(suspects, services)
    const advice = said
      ? [`the idle of service ${said} was true too early`, 'let it count all work that follows a commit', ...remedies]
      : [`it commits too soon: ${GIVE_IDLE}`, ...remedies, 'let the handler wait for its writes, or raise quietMs']
    this.#logger.warn(
      `waitForIdle may have resolved early: ${clientText(clientId)} wrote to ${topic} ${afterMs} ms later, with no new input. ` +
        `If that is the work of group ${names}, ${advice.join('; ')}`,
    )
  }
}
