import { addNodes } from '../cluster.ts'
import type { History } from '../history.ts'
import { finished, until } from '../phases.ts'
import { findUnhealthy } from '../progress.ts'
import { findOpenTransactions } from '../transactions/open-transactions.ts'
import type { World } from '../world.ts'
import { Clients } from './clients.ts'
import { CommitChecker } from './commit-checker.ts'
import { CopyChecker } from './copy-checker.ts'
import { Damage } from './damage.ts'
import { INCIDENTS } from './incidents.ts'
import { Operator } from './operator.ts'
import { planDamage } from './plan.ts'
import { killDuringRepair } from './repair-kills.ts'
import { scrubOnce } from './scrub-rounds.ts'
import { Undecidable } from './undecidable.ts'
import { findUnhealed } from './wholeness.ts'

const RECOVERED_WITHIN_MS = 40_000
const WARM_UP_MS = 1200
/** After an undecidable election, the nodes get this long to meet and to deal with the records that it has dropped. */
const AFTERMATH_MS = 6000

/**
 * Tests this promise: as long as one replica has a committed record intact, no node destroys it, and no reader is led
 * past it without an error. Incidents follow each other for `minutes`, and then every replica must become whole.
 */
export async function runDiskDamage(world: World, minutes: number): Promise<History> {
  const run = new DamageRun(world)
  try {
    await run.start()
    const endMs = world.time.monotonicMs() + minutes * 60_000
    while (run.goesOn && world.time.monotonicMs() < endMs) await run.incident()
    await run.finish()
  } catch (error) {
    world.fail(error)
  }
  return run.clients.history
}

class DamageRun {
  readonly clients: Clients
  readonly #world: World
  readonly #undecidable: Undecidable
  readonly #commits: CommitChecker
  readonly #copies: CopyChecker
  readonly #damage: Damage
  readonly #operator: Operator

  constructor(world: World) {
    const plan = planDamage(world.random)
    addNodes(world, plan)
    world.trace.note('simulation', 'plan', { isDynamic: plan.isDynamic, hasTransactions: plan.hasTransactions })
    this.#world = world
    this.#undecidable = new Undecidable(world)
    this.#commits = new CommitChecker(world, this.#undecidable)
    this.#copies = new CopyChecker(world, this.#commits.logs, this.#undecidable)
    world.checkers.push(this.#commits, this.#copies)
    this.#damage = new Damage(world, this.#copies, this.#commits.logs, this.#undecidable)
    this.#operator = new Operator(world, this.#commits, this.#undecidable)
    this.clients = new Clients(world, plan, this.#commits)
  }

  get goesOn(): boolean {
    return this.#world.violation === undefined && !this.#undecidable.hasHappened
  }

  async start(): Promise<void> {
    const world = this.#world
    for (const node of world.nodes) node.boot()
    await until(world, 'start', () => findUnhealthy(world))
    await finished(world, 'topic creation', this.clients.start(this.#onClientError))
    await world.run(WARM_UP_MS)
  }

  async incident(): Promise<void> {
    const world = this.#world
    const { random } = world
    for (const node of world.nodes) this.#damage.backUp(node)
    await world.run(random.below(800))
    const [name, incident] = random.pick(Object.entries(INCIDENTS))
    world.count(`incident: ${name}`)
    world.trace.note('nemesis', `incident: ${name}`)
    if (random.below(2) === 0) killDuringRepair(world, random.pick(world.nodes))
    const left = [...world.nodes]
    const draw = () => left.splice(random.below(left.length), 1)[0]!
    await finished(world, name, incident({ world, random, damage: this.#damage, nodes: [draw(), draw(), draw()] }))
    await this.#attendUntil('recovery', () => [...findUnhealthy(world), ...this.#operator.complaints()])
    for (const log of this.#commits.logs.values()) {
      const missing = new Set(world.nodes.flatMap(({ disk }) => this.#copies.missing(log, [disk])))
      this.#undecidable.settle(log.records.filter((record) => !missing.has(record)))
    }
  }

  async finish(): Promise<void> {
    const world = this.#world
    await this.#attend('last writes', () => this.clients.stop())
    await this.#attendUntil('transactions', () => {
      const unhealthy = findUnhealthy(world)
      return unhealthy.length > 0 ? unhealthy : findOpenTransactions(world)
    })
    await this.#heal()
    await this.#attend('verification', () => this.clients.verify())
    if (this.#undecidable.hasHappened) {
      for (const node of world.nodes) node.boot()
      await world.run(AFTERMATH_MS)
    }
    this.#copies.checkAll()
  }

  /** Brings the next round of the scrubber forward, which alone must make all replicas whole and equal. */
  async #heal(): Promise<void> {
    const world = this.#world
    const hasScrubbed = scrubOnce()
    await this.#attendUntil('healing', () => {
      const unhealthy = findUnhealthy(world)
      if (unhealthy.length > 0) return unhealthy
      if (world.nodes.map(hasScrubbed).includes(false)) return ['a scrubber is running']
      return findUnhealed(world, this.#commits.logs.values(), this.#copies)
    })
    for (const log of this.#commits.logs.values()) log.mayLackAborts.clear()
  }

  readonly #onClientError = (error: unknown): void => {
    if (this.goesOn) this.#world.fail(error)
  }

  async #attend(what: string, work: () => Promise<void>): Promise<void> {
    let isDone = false
    work().then(() => {
      isDone = true
    }, this.#onClientError)
    await this.#attendUntil(what, () =>
      isDone ? [] : ['clients wait', ...this.clients.unread(), ...findUnhealthy(this.#world)],
    )
  }

  #attendUntil(what: string, missing: () => string[]): Promise<void> {
    const look = () => {
      if (!this.goesOn) return []
      this.#operator.attend()
      const left = missing()
      return left.length === 0 ? [] : [...new Set([...left, ...this.#operator.complaints()])]
    }
    return until(this.#world, what, look, RECOVERED_WITHIN_MS)
  }
}
