import { pause } from '../../base/time.ts'
import type { IdleService } from '../../tools/controls/application/idleness.ts'
import type { GroupEntry, Trouble, WatchedService } from '../../tools/controls/isolation/settler.ts'
import { DEFAULT_TIMEOUT_MS, WaitTimeout } from '../../tools/local-cluster/waits.ts'
import type { Running } from '../library/common.ts'
import type { ServiceControls, ServiceOption } from './fixture-types.ts'
import { askIdle, type Instance, type InstanceHost, idleOf, startInstance, whyNotReady } from './instance.ts'
import { ServiceGroups } from './service-groups.ts'

const START_WITHIN_MS = 60_000
/**
 * kafkajs stops only after the backoff of its retry, and not at all while a handler hangs. A stuck service may also be
 * healthy, and drain for as long as `docker stop` allows.
 */
const STOP_WITHIN_MS = { usual: 20_000, stuck: 10_000, dead: 1000 }
/** The time in which the broker notices that a client has died. */
const NOTICED_WITHIN_MS = 1000
/** A group may be unable to join until a later service has created its topic. */
const HEAD_START_MS = 5000
const ASK_AGAIN_MS = 50

export interface ServiceHost extends InstanceHost {
  readonly waitTimeoutMs: number | undefined
  /** Returns the running services that list a group id. */
  listing(groupId: string): readonly Service[]
}

/** A service of the application, which a fixture starts and stops. */
export class Service implements WatchedService {
  readonly name: string
  readonly groups: ServiceGroups
  readonly controls: ServiceControls
  readonly #option: ServiceOption<Running>
  readonly #host: ServiceHost
  /** Why the next test gets a new instance. */
  readonly #troubles = new Set<Trouble>()
  /** Set from its launch until its groups have their partitions, and so also after a start that has failed. */
  #isStarting = false
  /** Whether its members may outlast its stop, and still look connected. */
  #mayLeaveMembers = false
  #instance: Instance | undefined
  #latest: Instance | undefined
  /** An instance that had crashed when the test stopped or replaced it. */
  #crashed: Instance | undefined
  #stopping: Promise<unknown> | undefined

  constructor(name: string, option: ServiceOption<Running>, host: ServiceHost) {
    this.name = name
    this.#option = option
    this.#host = host
    this.groups = new ServiceGroups(
      name,
      typeof option === 'function' ? [name] : (option.groups ?? (option.idle ? [name] : [])),
      host.run.sources,
    )
    const latest = (): unknown => this.#latest?.value
    this.controls = {
      get instance() {
        return latest()
      },
      stop: async () => {
        if (!this.canStop) throw new TypeError(`services.${name} cannot be stopped, since it has no option stop`)
        this.#expectStop()
        await this.stop()
      },
      kill: async () => {
        const { process } = this.#latest ?? {}
        if (!process)
          throw new TypeError(`services.${name} runs in the process of the test: only a command can be killed`)
        this.#expectStop()
        await this.#end(process.kill, STOP_WITHIN_MS.usual)
      },
      start: async () => {
        if (await this.#hasDied()) await this.#removeDead()
        await this.launch()
        await this.declare()
      },
    }
  }

  get isRunning(): boolean {
    return this.#instance !== undefined
  }

  get canStop(): boolean {
    return this.#latest?.stop !== undefined
  }

  /** Whether the next test cannot use this instance. */
  get isSpent(): boolean {
    return this.#isStarting || this.#troubles.size > 0
  }

  get runningGroups(): Map<string, GroupEntry> {
    return this.isRunning && !this.hasExited ? this.groups.current : new Map()
  }

  /** Whether it may get work that no commit shows, such as an HTTP request whose send it does not await. */
  get needsQuiet(): boolean {
    return !this.hasIdle && (this.#option.command !== undefined || this.groups.entries.length === 0)
  }

  get hasIdle(): boolean {
    return idleOf(this.#option) !== undefined
  }

  /** Undefined if it lacks the option `idle`, or cannot answer. */
  get asIdleService(): IdleService | undefined {
    const instance = this.#instance
    if (!(this.hasIdle && instance) || this.hasExited || this.isExcused || this.#isStarting) return undefined
    const ask = () => askIdle(this.#option, instance, this.#host.running)
    return { name: this.name, groupIds: [...this.groups.current.keys()], ask }
  }

  /** Whether its option `groups` may have been forgotten. */
  get omitsGroups(): boolean {
    return typeof this.#option !== 'function' && this.#option.groups === undefined && !this.hasIdle
  }

  get hasExited(): boolean {
    return this.#instance?.process?.exit() !== undefined
  }

  /** Describes an exit of its process that the test has not asked for. */
  get crash(): string | undefined {
    const exit = (this.#crashed ?? this.#instance)?.process?.exit()
    return exit && (this.#crashed || !this.isExcused) ? `service ${this.name} ${exit}` : undefined
  }

  get output(): string {
    return (this.#crashed ?? this.#latest)?.process?.output() ?? ''
  }

  get isExcused(): boolean {
    return this.groups.isExcused
  }

  /** Gives the next test a new instance. The reason decides how this one is stopped. */
  replace(reason: Trouble): void {
    this.#troubles.add(reason)
    // Its LeaveGroup may go to the former coordinator.
    this.#mayLeaveMembers ||= reason === 'disconnected'
  }

  beginTest(): void {
    this.#latest?.process?.beginTest()
  }

  forgetCrash(): void {
    this.#crashed = undefined
  }

  /** Starts an instance, unless one runs, and waits for `ready`. */
  async launch(): Promise<void> {
    await this.#stopping
    if (this.isRunning) return
    const { run } = this.#host
    await this.groups.beforeStart(this.#mayLeaveMembers)
    run.sources.known.endExcuse(this.name)
    const starting = startInstance(this.name, this.#option, this.#host, () => this.#onExit())
    const instance = await run
      .within(this.#limitMs(START_WITHIN_MS), starting, () => `service ${this.name} has not started`)
      .catch((error) => {
        starting.then((late) => late.stop?.()).catch(() => {})
        throw error
      })
    this.#instance = this.#latest = instance
    this.#troubles.clear()
    this.#isStarting = true
    this.#mayLeaveMembers = false
    await this.#awaitReady(instance)
  }

  /** Gives its groups some time to join, so that they get what the next service writes at its start. */
  async giveHeadStart(next: Service): Promise<void> {
    // Commands take seconds to load, so those with groups do that side by side.
    if (this.#instance?.process && next.groups.entries.length > 0) return
    await this.#awaitGroups(HEAD_START_MS).catch((error) => {
      if (!(error instanceof WaitTimeout)) throw error
    })
  }

  /** Waits until its groups have their partitions. */
  async declare(): Promise<void> {
    const { name } = this
    // A function has connected when it returns, while a process has yet to load.
    const timeoutMs = this.#limitMs(this.#instance?.process ? START_WITHIN_MS : DEFAULT_TIMEOUT_MS)
    await this.#awaitGroups(timeoutMs).catch((error: Error) => {
      if (!(error instanceof WaitTimeout)) throw error
      const problem =
        typeof this.#option === 'function' || this.#option.groups === undefined
          ? `${name} must be the group id of its service, which has not joined. For another group or none, ${this.hasIdle ? "give it groups: ['another'] or groups: []" : `write ${name}: { start, stop, groups }`}`
          : `${name} has not joined all of its groups. List only those that join at its start, and not at its first request`
      throw new WaitTimeout(`services: ${problem}. If it needs more time, raise waitTimeoutMs. ${error.message}`)
    })
    this.#troubles.clear()
    this.#isStarting = false
    this.#instance?.process?.noteChildren()
  }

  /** An instance that nothing can stop runs on. */
  async stop(): Promise<void> {
    const { stop, process } = this.#instance ?? {}
    if (stop === undefined) await this.#stopping
    else if (!this.#troubles.has('unfinished')) await this.#end(stop, STOP_WITHIN_MS.usual)
    else await this.#end(process?.kill ?? stop, STOP_WITHIN_MS[process ? 'usual' : 'stuck'])
  }

  async #awaitGroups(timeoutMs: number): Promise<void> {
    const { running, listing } = this.#host
    if (this.#instance?.process) await this.groups.awaitNewMembers(timeoutMs)
    await this.groups.declare(running, timeoutMs, (groupId) => listing(groupId).length)
  }

  async #end(how: () => unknown, limitMs: number): Promise<void> {
    if (!this.isRunning) return
    this.#instance = undefined
    const ending = this.#host.run.within(limitMs, (async () => how())(), () => `service ${this.name} has not stopped`)
    this.#stopping = ending.catch(() => {
      this.#mayLeaveMembers = true
    })
    await ending
  }

  #limitMs(leastMs: number): number {
    return Math.max(leastMs, this.#host.waitTimeoutMs ?? 0)
  }

  #onExit(): void {
    if (this.isExcused) this.#expectStop()
    this.#host.run.sources.view.waits.checkFailure()
  }

  #expectStop(): void {
    if (this.crash) this.#crashed ??= this.#instance
    this.groups.expectStop((groupId) => this.#host.listing(groupId).some((other) => other !== this))
  }

  async #hasDied(): Promise<boolean> {
    if (!this.isRunning || !this.isExcused) return this.hasExited
    const isDead = (): boolean => this.hasExited || this.groups.isDisconnected
    await this.#host.run.sources.view.waits.atMost(NOTICED_WITHIN_MS, isDead)
    return isDead()
  }

  /** The user's function may wait for an exit that is already past. */
  async #removeDead(): Promise<void> {
    const { stop, process } = this.#instance ?? {}
    this.#expectStop()
    if (stop) await this.#end(process?.kill ?? stop, STOP_WITHIN_MS.dead).catch(() => {})
  }

  async #awaitReady(instance: Instance): Promise<void> {
    const { running, run } = this.#host
    let cause: string | undefined = 'ready has not answered'
    let isOver = false
    const ask = async (): Promise<void> => {
      for (; !isOver; await pause(run.system.timers, ASK_AGAIN_MS)) {
        cause = await whyNotReady(this.#option, instance, running)
        if (cause === undefined) return
      }
    }
    try {
      const timeoutMs = this.#limitMs(START_WITHIN_MS)
      await run.sources.view.waits.for(ask(), () => [`service ${this.name} is not ready`, cause], { timeoutMs })
    } finally {
      isOver = true
    }
  }
}
