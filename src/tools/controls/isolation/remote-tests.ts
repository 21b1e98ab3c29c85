import { DEFAULT_TIMEOUT_MS, WaitTimeout } from '../../local-cluster/waits.ts'
import { ifStopped } from '../application/group-progress.ts'
import type { KnownGroup } from '../application/known-groups.ts'
import { goneServices } from '../application/services.ts'
import type { TestControls } from '../controls.ts'
import type { Report } from '../report/report.ts'
import type { TestRun } from '../test-run.ts'
import { DEFAULT_QUIET_MS } from '../waits/idle-wait.ts'
import type { BeginTestOptions, EndTestOptions, TestEnd, TestSummary } from './remote-test-types.ts'
import { contentsOf } from './service-health.ts'
import { type EndedTest, type Outcome, Settler, type Trouble, testName, type WatchedService } from './settler.ts'

/** The process of a service may have yet to load. */
const FIRST_JOIN_WITHIN_MS = 60_000
const MAX_QUIET_MS = 60_000
const WORDING = {
  consequence: 'its work may reach into the next test',
  withReset: 'with a service that each test starts for itself',
}

interface OpenTest {
  readonly title: string | undefined
  readonly groupIds: readonly string[]
}

interface Absence {
  /** Such as `has crashed during the test "pays"`. */
  readonly text: string
  /** On the scale of `KnownGroups.moment`. */
  readonly since: number
  /** Whether the next test waits for the service, or fails at once. */
  readonly isAwaited: boolean
}

const watched = (groupId: string): WatchedService => ({ name: groupId, runningGroups: new Map([[groupId, groupId]]) })

/** Begins and ends the tests of another process. Their services are the declared groups, which it cannot restart. */
export class RemoteTests {
  readonly #controls: TestControls
  readonly #run: TestRun
  readonly #settler: Settler
  readonly #absences = new Map<string, Absence>()
  readonly #warnedOf = new WeakSet<KnownGroup>()
  #open: OpenTest | undefined
  /** The moment at which the last test ended. A later `expectStop` withdraws a service. */
  #closedAt = 0
  /** The state of the topics when the services were last awaited. */
  #contents: string | undefined

  constructor(controls: TestControls, run: TestRun) {
    this.#controls = controls
    this.#run = run
    this.#settler = new Settler(run, WORDING)
  }

  async begin({ title, services = [], timeoutMs }: BeginTestOptions): Promise<void> {
    const { known } = this.#run.sources
    if (this.#open)
      throw new RangeError(
        `${testName(this.#open.title)} has not ended. Tests that share a broker cannot run concurrently, since it is emptied between them: run them in turn, or give each its own broker. If its run was killed, use odradek control end-test`,
      )
    for (const groupId of services) known.name(groupId, true)
    known.updateWithdrawals(this.#closedAt)
    for (const groupId of this.#absences.keys()) if (!known.isService(groupId)) this.#absences.delete(groupId)
    const groupIds = known.services
    this.#open = { title, groupIds }
    try {
      await (groupIds.length > 0 ? this.#prepare(groupIds, timeoutMs) : this.#controls.reset({ nodes: true }))
    } catch (error) {
      this.#close()
      throw error
    }
  }

  async end({ failed: hasFailed = false, quietMs }: EndTestOptions): Promise<TestEnd> {
    const run = this.#run
    const { known } = run.sources
    const open = this.#open
    const { title, groupIds = [] } = open ?? {}
    if (quietMs !== undefined && quietMs > MAX_QUIET_MS)
      throw new RangeError(`quietMs must be at most ${MAX_QUIET_MS}, got ${quietMs}`)
    try {
      // The report of a failure shows the moment of the failure.
      const ofFailure = await this.#reportIf(hasFailed)
      const quiet = quietMs ?? (groupIds.length > 0 ? DEFAULT_QUIET_MS : 0)
      const { troubles, causes } = await this.#settle(groupIds, {
        title,
        hasFailed,
        awaitsCommits: true,
        quietMs: quiet,
      })
      const having = (...kinds: Trouble[]): string[] =>
        troubles.flatMap(({ service, trouble }) => (kinds.includes(trouble) ? service.name : []))
      const crashed = having('crashed')
      const stopped = groupIds.filter((groupId) => known.isExcused(groupId))
      for (const groupId of stopped) this.#noteAbsence(groupId, `was stopped during ${testName(title)}`, true)
      for (const groupId of crashed) this.#noteAbsence(groupId, `has crashed during ${testName(title)}`, false)
      this.#warnOfReturns()
      const report = ofFailure ?? (crashed.length > 0 ? await run.report() : undefined)
      return {
        failure: crashed.length > 0 ? crashText(crashed) : null,
        crashed,
        unfinished: having('unfinished', 'disconnected'),
        needsRestart: troubles.length > 0,
        ...this.#summaryOf(hasFailed, report?.({ causes })),
      }
    } finally {
      // A service that the test itself has declared ends with it.
      if (open) for (const groupId of known.services) if (!groupIds.includes(groupId)) known.retire(groupId)
      if (open && this.#open === open) this.#close()
    }
  }

  async summary(hasFailed: boolean): Promise<TestSummary> {
    return this.#summaryOf(hasFailed, (await this.#reportIf(hasFailed))?.())
  }

  #close(): void {
    this.#open = undefined
    this.#closedAt = this.#run.sources.known.moment
  }

  #warnOfReturns(): void {
    for (const group of this.#run.sources.known.all) {
      if (!group.withdrawal) this.#warnedOf.delete(group)
      if (group.withdrawal !== 'returned' || this.#warnedOf.has(group)) continue
      this.#warnedOf.add(group)
      this.#run.warn(
        `group ${group.groupId} has joined again after expectStop. Until it is declared as a service again between two tests, a test that begins without it neither waits for it nor notices its crash`,
      )
    }
  }

  #summaryOf(hasFailed: boolean, report: string | undefined): TestSummary {
    const { notes } = this.#run
    notes.hasActivity &&= hasFailed
    return { warnings: notes.takeWarnings(), report: report ?? null }
  }

  /** A test that has not used this broker gets no report. */
  async #reportIf(hasFailed: boolean): Promise<Report | undefined> {
    const { notes, sources, report } = this.#run
    if (!hasFailed) return undefined
    const matters =
      notes.hasActivity ||
      this.#controls.faults.list().length > 0 ||
      sources.view.faultyNodes?.describe() ||
      (await goneServices(sources)).length > 0
    return matters ? report() : undefined
  }

  async #settle(groupIds: readonly string[], test: EndedTest): Promise<Outcome<WatchedService>> {
    if (groupIds.length === 0) {
      this.#controls.faults.clear()
      return this.#settler.settle([], test)
    }
    const outcome = await this.#settler.endTest(groupIds.map(watched), test)
    this.#contents = contentsOf(this.#run.sources.view)
    return outcome
  }

  async #prepare(groupIds: readonly string[], timeoutMs: number | undefined): Promise<void> {
    const { known, view } = this.#run.sources
    for (const groupId of groupIds) known.lasting.add(groupId)
    const awaitAll = () => Promise.all(groupIds.map((groupId) => this.#awaitService(groupId, timeoutMs)))
    await this.#run.mend()
    await awaitAll()
    // The services may have work from their start, or from a test that has not used these routes.
    if (this.#contents !== contentsOf(view))
      await this.#settle(groupIds, { title: undefined, hasFailed: false, awaitsCommits: true, quietMs: 0 })
    if (!(await this.#settler.clear(this.#controls))) {
      await this.#controls.reset({ nodes: true })
      await awaitAll()
    }
    this.#settler.nodeLoss.forget()
  }

  async #awaitService(groupId: string, givenMs: number | undefined): Promise<void> {
    const { sources, defaults } = this.#run
    const { known } = sources
    const absence = this.#absences.get(groupId)
    const mayBeRestarting = (known.find(groupId)?.stopExpectedAt ?? 0) > this.#closedAt
    if (absence?.isAwaited === false && !mayBeRestarting && !known.assignedAfter(absence.since).includes(groupId))
      throw new RangeError(`service ${groupId} ${absence.text}, and has not been started again`)
    const isNew = !known.find(groupId)?.joinedAt
    const timeoutMs = givenMs ?? Math.max(isNew ? FIRST_JOIN_WITHIN_MS : DEFAULT_TIMEOUT_MS, defaults.timeoutMs ?? 0)
    try {
      await this.#controls.waitForGroup(groupId, { service: true, timeoutMs })
      this.#absences.delete(groupId)
    } catch (error) {
      if (!(error instanceof WaitTimeout)) throw error
      const text = absence?.text ?? `was not ready for ${testName(this.#open?.title)}`
      this.#noteAbsence(groupId, text, known.hasOpenLink(groupId))
      throw new WaitTimeout(`service ${groupId} ${text}: ${error.message}`)
    }
  }

  #noteAbsence(groupId: string, text: string, isAwaited: boolean): void {
    this.#absences.set(groupId, { text, since: this.#run.sources.known.moment, isAwaited })
  }
}

const crashText = (groupIds: readonly string[]): string =>
  groupIds.map((groupId) => `service ${groupId} has crashed during this test. ${ifStopped(groupId)}`).join('\n')
