import type { Profile } from '../../../src/node/config/profiles.ts'
import { isCompacted } from '../cleanup.ts'
import { addNodes } from '../cluster.ts'
import { forbidAlarms } from '../false-alarms.ts'
import type { History } from '../history.ts'
import { compactAll, compactAlone } from '../lone-cleaners.ts'
import { finished, finishedWithStalls, until } from '../phases.ts'
import { findUnhealthy } from '../progress.ts'
import type { SimNode } from '../sim-node.ts'
import { findOpenTransactions } from '../transactions/open-transactions.ts'
import type { World } from '../world.ts'
import { Clients } from './clients.ts'
import { CommitChecker } from './commit-checker.ts'
import { CopyChecker } from './copy-checker.ts'
import { Damage } from './damage.ts'
import { findUnreported } from './equal-replicas.ts'
import { damageSideFiles, INCIDENTS, type Scene } from './incidents.ts'
import { Operator } from './operator.ts'
import { restoreTwoNodes, VALID_BATCH_INCIDENTS } from './other-histories.ts'
import { PLAIN_TOPIC, planDamage } from './plan.ts'
import { killDuringRepair } from './repair-kills.ts'
import { scrubOnce } from './scrub-rounds.ts'
import { METADATA_LOG } from './stored-records.ts'
import { Undecidable } from './undecidable.ts'
import { findUnhealed } from './wholeness.ts'

const RECOVERED_WITHIN_MS = 40_000
const WARM_UP_MS = 1200

/** A run damages only side files, or damages any file and may then end with a rarer incident. */
const KINDS = ['any', 'any', 'any', 'any', 'side files', 'valid batches', 'valid batches', 'restore'] as const
type Kind = (typeof KINDS)[number]

/**
 * Tests this promise: as long as one replica has a committed record intact, no node destroys it, and no reader is led
 * past it without an error. Incidents follow each other for `minutes`, and then every replica must become whole.
 */
export async function runDiskDamage(world: World, minutes: number, profile: Profile): Promise<History> {
  const run = new DamageRun(world, profile)
  try {
    await run.start()
    const endMs = world.time.monotonicMs() + minutes * 60_000
    while (run.goesOn && world.time.monotonicMs() < endMs) await run.incident()
    await run.lastIncident()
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
  readonly #kind: Kind

  constructor(world: World, profile: Profile) {
    const plan = planDamage(world, profile)
    addNodes(world, plan)
    world.trace.note('simulation', 'plan', { isDynamic: plan.isDynamic, hasTransactions: plan.hasTransactions })
    if (world.hasLoneCleaners && plan.topics.some(({ name }) => isCompacted(name))) compactAlone(world)
    this.#world = world
    this.#undecidable = new Undecidable(world)
    this.#commits = new CommitChecker(world, this.#undecidable)
    this.#copies = new CopyChecker(world, this.#commits, this.#undecidable)
    world.checkers.push(this.#commits, this.#copies)
    this.#damage = new Damage(world, this.#copies, this.#commits.logs, this.#undecidable)
    this.#operator = new Operator(world, this.#commits, this.#undecidable)
    this.clients = new Clients(world, plan, this.#commits)
    this.#kind = world.random.pick(KINDS)
    this.#operator.isForbidden = this.#kind === 'side files'
    this.#damage.mustLookIntact = this.#operator.isForbidden
    if (this.#operator.isForbidden) forbidAlarms(world)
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
    const incidents = this.#kind === 'side files' ? { 'side files only': damageSideFiles } : INCIDENTS
    if (random.below(2) === 0) killDuringRepair(world, random.pick(world.nodes))
    await this.#happen(...random.pick(Object.entries(incidents)))
    await this.#attendUntil('recovery', () => [...findUnhealthy(world), ...this.#operator.complaints()])
    for (const log of this.#commits.logs.values()) {
      const missing = new Set(world.nodes.flatMap(({ disk }) => this.#copies.missing(log, [disk])))
      this.#undecidable.settle(log.records.filter((record) => !missing.has(record)))
    }
  }

  /** Gives whole replicas records that only a comparison with the others shows to be wrong. */
  async lastIncident(): Promise<void> {
    const world = this.#world
    if (this.#kind !== 'valid batches' && this.#kind !== 'restore') return
    await this.#heal()
    if (!this.goesOn) return
    for (const node of world.nodes) node.crashBefore = undefined
    if (this.#kind === 'restore') return this.#happen('two nodes are restored', (scene) => this.#restore(scene))
    const log = this.#commits.logOf(`${PLAIN_TOPIC}-0`)
    const [name, incident] = world.random.pick(Object.entries(VALID_BATCH_INCIDENTS))
    await this.#happen(name, (scene) => incident(scene, log))
    await this.#attendUntil('recovery', () => findUnhealthy(world))
    await this.#heal()
    log.injected = undefined
  }

  #restore(scene: Scene): Promise<void> {
    const isComplete = ({ disk }: SimNode): boolean =>
      [...this.#commits.logs.values()].every((log) =>
        this.#copies.missing(log, [disk]).every((record) => !log.isNeeded(record)),
      )
    const onRestored = (): void => {
      this.#undecidable.happens('two nodes are restored from backups')
      this.clients.startAnew()
    }
    const moveMetadataAway = (node: SimNode): void => this.#operator.moveMetadataAway(node)
    // The two nodes must elect a leader without the third.
    for (const node of scene.nodes) this.#operator.checkIdentity(node)
    return restoreTwoNodes({ ...scene, isComplete, onRestored, moveMetadataAway })
  }

  async #happen(name: string, incident: (scene: Scene) => Promise<void>): Promise<void> {
    const world = this.#world
    const { random } = world
    world.count(`incident: ${name}`)
    world.trace.note('nemesis', `incident: ${name}`)
    const left = [...world.nodes]
    const draw = () => left.splice(random.below(left.length), 1)[0]!
    const scene = { world, random, damage: this.#damage, nodes: [draw(), draw(), draw()] } as const
    await finishedWithStalls(world, name, incident(scene))
  }

  async finish(): Promise<void> {
    const world = this.#world
    await this.#attend('last writes', () => this.clients.stop())
    await this.#attendUntil('transactions', () => {
      const unhealthy = findUnhealthy(world)
      return unhealthy.length > 0 ? unhealthy : findOpenTransactions(world)
    })
    await this.#heal()
    if (world.hasLoneCleaners) await compactAll(world)
    await this.#attend('verification', () => this.clients.verify())
    if (this.#undecidable.hasHappened) await this.#aftermath()
    this.#copies.checkAll()
  }

  /** Whichever history has won, a round of the scrubber must leave equal replicas, or a report that they differ. */
  async #aftermath(): Promise<void> {
    const world = this.#world
    const hasScrubbed = scrubOnce()
    const names = [...this.#commits.logs.keys()].filter((name) => name !== METADATA_LOG)
    void this.clients.stop()
    const look = (): string[] => {
      this.#operator.attend()
      const unhealthy = findUnhealthy(world)
      if (unhealthy.length > 0) return [...unhealthy, ...this.#operator.complaints()]
      if (world.nodes.map(hasScrubbed).includes(false)) return ['a scrubber is running']
      return names.flatMap((name) => findUnreported(world.nodes, name))
    }
    await until(world, 'equal replicas', look, RECOVERED_WITHIN_MS)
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
