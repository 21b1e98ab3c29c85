import { DEFAULT_TIMEOUT_MS, WaitTimeout } from '../../local-cluster/waits.ts'
import { connectedClient } from '../application/connected-client.ts'
import { ifStopped } from '../application/group-progress.ts'
import type { Idleness, IdleService } from '../application/idleness.ts'
import type { KnownGroup } from '../application/known-groups.ts'
import { goneServices, stalledServices } from '../application/services.ts'
import type { IdleWaitOptions, TestControls } from '../controls.ts'
import type { Report } from '../report/report.ts'
import type { TestRun } from '../test-run.ts'
import { DEFAULT_QUIET_MS } from '../waits/idle-wait.ts'
import { Questions } from './questions.ts'
import type { BeginTestOptions, EndTestOptions, TestEnd, TestSummary } from './remote-test-types.ts'
import { contentsOf } from './service-health.ts'
import {
  type EndedTest,
  type Outcome,
  Settler,
  type Step,
  strictText,
  type Trouble,
  testName,
  type WatchedService,
} from './settler.ts'

/** The process of a service may have yet to load. */
const FIRST_JOIN_WITHIN_MS = 60_000
const MAX_QUIET_MS = 60_000
/** A client of the last test may still be closing its connections. */
const CLOSED_WITHIN_MS = 1000
const WORDING = {
  consequence: 'its work may reach into the next test',
  withReset: 'with a service that each test starts for itself',
  withoutStrict: 'with the option strict set to false, which in Go is Lenient()',
}

interface OpenTest {
  readonly title: string | undefined
  readonly groupIds: readonly string[]
  readonly step: Step
  readonly isStrict: boolean
}

const NO_TEST: OpenTest = { title: undefined, groupIds: [], step: 'reset', isStrict: false }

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
  readonly questions = new Questions()
  readonly #controls: TestControls
  readonly #run: TestRun
  readonly #settler: Settler
  readonly #absences = new Map<string, Absence>()
  readonly #warnedOf = new WeakSet<KnownGroup>()
  #hasWarnedOfReset = false
  #open: OpenTest | undefined
  /** The moment at which the last test ended. A later `expectStop` withdraws a service. */
  #closedAt = 0
  #begunAt = 0
  /** The state of the topics when the services were last awaited. */
  #contents: string | undefined

  constructor(controls: TestControls, run: TestRun) {
    this.#controls = controls
    this.#run = run
    this.#settler = new Settler(run, WORDING)
  }

  claimData(): void {
    this.#run.data.claim()
  }

  waitForIdle(options: IdleWaitOptions, asked: readonly IdleService[]): Promise<void> {
    return this.#run.waitForIdle(options, this.#idlenessOf(asked))
  }

  /** @param asked the services for which the caller has a function `idle` */
  async begin(options: BeginTestOptions, asked: readonly IdleService[] = []): Promise<void> {
    const { title, services = [], timeoutMs, between, strict } = options
    const { known } = this.#run.sources
    if (this.#open)
      throw new RangeError(
        `${testName(this.#open.title)} has not ended. Tests that share a broker cannot run concurrently, since it is emptied between them: run them in turn, or give each its own broker. If its run was killed, use odradek control end-test`,
      )
    this.claimData()
    for (const groupId of services) known.name(groupId, true)
    known.updateWithdrawals(this.#closedAt)
    for (const groupId of this.#absences.keys()) if (!known.isService(groupId)) this.#absences.delete(groupId)
    const groupIds = known.services
    const step = between ?? (groupIds.length > 0 ? this.#settler.usualStep(true) : 'reset')
    const isStrict = strict ?? groupIds.length > 0
    const test = { title, groupIds, step, isStrict }
    this.#open = test
    this.#run.defaults.isStrict = isStrict
    try {
      if (step !== 'reset' || groupIds.length > 0) await this.#prepare(test, timeoutMs, asked)
      else await (between ? this.#controls.reset({ nodes: true }) : this.#resetUnasked(isStrict))
      this.#begunAt = known.moment
      this.#settler.beginTest()
    } catch (error) {
      this.#close()
      throw error
    }
  }

  async end(
    { failed: hasFailed = false, quietMs }: EndTestOptions,
    asked: readonly IdleService[] = [],
  ): Promise<TestEnd> {
    const { known } = this.#run.sources
    const open = this.#open
    if (quietMs !== undefined && quietMs > MAX_QUIET_MS)
      throw new RangeError(`quietMs must be at most ${MAX_QUIET_MS}, got ${quietMs}`)
    try {
      return await this.#judge(open ?? NO_TEST, hasFailed, quietMs, this.#idlenessOf(asked))
    } finally {
      // A service that the test itself has declared ends with it.
      if (open) for (const groupId of known.services) if (!open.groupIds.includes(groupId)) known.retire(groupId)
      if (open && this.#open === open) this.#close()
    }
  }

  async summary(hasFailed: boolean): Promise<TestSummary> {
    return this.#summaryOf(hasFailed, (await this.#reportIf(hasFailed))?.())
  }

  #idlenessOf(asked: readonly IdleService[]): Idleness {
    const { known } = this.#run.sources
    return {
      isComplete: asked.length > 0 && known.services.every((id) => asked.some(({ name }) => name === id)),
      services: () => asked.filter(({ name }) => !known.isExcused(name)),
    }
  }

  #close(): void {
    this.#open = undefined
    this.#run.defaults.isStrict = false
    this.#closedAt = this.#run.sources.known.moment
  }

  async #judge(
    open: OpenTest,
    hasFailed: boolean,
    givenQuietMs: number | undefined,
    idleness: Idleness,
  ): Promise<TestEnd> {
    const run = this.#run
    const { title, groupIds, step, isStrict } = open
    // The report of a failure shows the moment of the failure.
    const ofFailure = await this.#reportIf(hasFailed)
    const hasApplication = step !== 'reset' || groupIds.length > 0
    const quietMs = givenQuietMs ?? (hasApplication && !idleness.isComplete ? DEFAULT_QUIET_MS : 0)
    const test = { title, hasFailed, awaitsCommits: true, quietMs, isStrict, idleness }
    const { troubles, causes, doubts, failures } = await this.#settle(groupIds, test)
    const leftovers = { declared: new Set(groupIds), howToDeclare }
    if (hasApplication || isStrict) doubts.push(...(await this.#settler.judgeLeftovers(test, leftovers)))
    const having = (...kinds: Trouble[]): string[] =>
      troubles.flatMap(({ service, trouble }) => (kinds.includes(trouble) ? service.name : []))
    const crashed = having('crashed')
    const stopped = groupIds.filter((groupId) => run.sources.known.isExcused(groupId))
    for (const groupId of stopped) this.#noteAbsence(groupId, `was stopped during ${testName(title)}`, true)
    for (const groupId of crashed) this.#noteAbsence(groupId, `has crashed during ${testName(title)}`, false)
    doubts.push(...this.#judgeReturns(isStrict && !hasFailed))
    const failure = [...crashed.map(crashText), ...failures, ...doubts.map(strictText)].join('\n') || null
    const report = ofFailure ?? (failure ? await run.report() : undefined)
    return {
      failure,
      crashed,
      unfinished: having('unfinished', 'disconnected'),
      needsRestart: troubles.length > 0,
      ...this.#summaryOf(hasFailed, report?.({ causes })),
    }
  }

  /** Returns why a strict test fails. It may have a consumer of its own in such a group, if it declares or excuses that. */
  #judgeReturns(failsTest: boolean): string[] {
    const { sources, warn } = this.#run
    const doubts: string[] = []
    for (const group of sources.known.all) {
      const { groupId, withdrawal, assignedAt, declaredAt, stopExpectedAt } = group
      if (!withdrawal) this.#warnedOf.delete(group)
      if (withdrawal !== 'returned') continue
      const isUndeclared = assignedAt > this.#closedAt && Math.max(declaredAt, stopExpectedAt) <= this.#begunAt
      if (failsTest && isUndeclared) doubts.push(returnText(groupId))
      else if (!this.#warnedOf.has(group)) warn(returnText(groupId))
      this.#warnedOf.add(group)
    }
    return doubts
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
      stalledServices(sources.known).length > 0 ||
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

  /** A running client may not get over the deletion of its topics and its group. */
  async #resetUnasked(isStrict: boolean): Promise<void> {
    const { sources, warn } = this.#run
    const look = (): string | undefined => connectedClient(sources)
    const client = isStrict
      ? await sources.view.waits.obstacleAfter(CLOSED_WITHIN_MS, look)
      : !this.#hasWarnedOfReset && look()
    if (client && isStrict) throw new RangeError(strictText(resetText(client)))
    await this.#controls.reset({ nodes: true })
    if (!client) return
    this.#hasWarnedOfReset = true
    warn(resetText(client))
  }

  async #prepare(
    { groupIds, step, isStrict }: OpenTest,
    timeoutMs: number | undefined,
    asked: readonly IdleService[],
  ): Promise<void> {
    const { known, view } = this.#run.sources
    for (const groupId of groupIds) known.lasting.add(groupId)
    const awaitAll = () => Promise.all(groupIds.map((groupId) => this.#awaitService(groupId, timeoutMs)))
    await this.#run.mend()
    await awaitAll()
    // The services may have work from their start, or from a test that has not used these routes.
    if (this.#contents !== contentsOf(view)) {
      const before = {
        title: undefined,
        hasFailed: false,
        awaitsCommits: true,
        quietMs: 0,
        isStrict,
        idleness: this.#idlenessOf(asked),
      }
      const { doubts } = await this.#settle(groupIds, before)
      if (doubts.length > 0) throw new RangeError(doubts.map(strictText).join('\n'))
    }
    if (!(await this.#settler.clear(this.#controls, step, isStrict))) {
      await this.#controls.reset({ nodes: true })
      await awaitAll()
    }
    this.#settler.nodeLoss.forget()
  }

  async #awaitService(groupId: string, givenMs: number | undefined): Promise<void> {
    const { sources, defaults } = this.#run
    const { known } = sources
    const absence = this.#absences.get(groupId)
    const { stopExpectedAt = 0, assignedAt = 0, advancedAt = 0, joinedAt = 0 } = known.find(groupId) ?? {}
    const mayBeRestarting = stopExpectedAt > this.#closedAt
    const worksAgain = Math.max(assignedAt, advancedAt) > (absence?.since ?? 0) && known.hasOpenLink(groupId)
    if (absence?.isAwaited === false && !mayBeRestarting && !worksAgain)
      throw new RangeError(`service ${groupId} ${absence.text}, and has not been started again`)
    const isNew = joinedAt === 0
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

const crashText = (groupId: string): string => `service ${groupId} has crashed during this test. ${ifStopped(groupId)}`

const howToDeclare = (groupId: string): string => `If it belongs to the application, add ${groupId} to the services`

const resetText = (client: string): string =>
  `a test without services begins with a reset, which deletes the topics and groups although ${client} is connected. If it belongs to an application that keeps running, set the option between to clear, and declare each of its groups as a service. Otherwise close it in its test, or set between to reset`

const returnText = (groupId: string): string =>
  `group ${groupId} has joined again after expectStop. Until it is declared as a service again between two tests, a test that begins without it neither waits for it nor notices its crash`
