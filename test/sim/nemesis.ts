import { DiskError } from '../../src/base/disk.ts'
import type { LogEvent } from '../../src/base/logger.ts'
import type { CrashKind } from '../../src/testing/memory-disk.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { DIR_FAULTS, INJECTED, isEmptying } from './dir-fault.ts'
import { AIMS, crashAtDiskOperation, pickAim, RECOVERY } from './disk-crashes.ts'
import { isFullyReplicated } from './fully-replicated.ts'
import { passForOtherProgram } from './other-program.ts'
import { type SimNode, STOP_LIMIT_MS } from './sim-node.ts'
import { type NodeEvent, USUAL_JITTER_MS, type World } from './world.ts'

/** A fault at a vote, an election or an ISR change is the most likely to reveal a bug. */
const CRITICAL_MOMENTS: readonly LogEvent[] = ['isr-proposal', 'quorum-change']
/** By then the clients have found their leaders. */
const FIRST_FAULT_MS = 500
const TRUNCATION_STALL_MS = 6000
const FAILOVER_STALL_MS = 3000
const CONNECT_ERRORS = ['EAI_AGAIN', 'ENOTFOUND', 'EMFILE', 'ETIMEDOUT']
/** The simulation wipes a voter's disk only in quorums of at least this size. */
const MIN_VOTERS = 3
/** The mean time between faults, for the simulation mode in which nodes crash during disk I/O. */
const DISK_CRASH_PAUSE_MS = 700

interface Fault {
  readonly weight: number
  /**
   * Injects the fault, and returns a function that ends it. Returns undefined if the fault ends by itself, or cannot be
   * injected at present.
   */
  begin(): (() => void) | undefined
}

/**
 * Injects random faults, several at a time, and ends them again.
 *
 * The faults must not be so severe that even Apache Kafka could lose acknowledged records. That can happen if processes
 * are killed while another machine is still recovering from a power loss:
 *
 * 1. Acknowledged records may be only in the page cache, so the machine that loses power loses its copy.
 * 2. The killed brokers keep their copies, but the controller cannot tell a kill from a power loss. It removes all of
 *    these brokers from the ISR and from the eligible leader replicas (KIP-966).
 * 3. With no replica left, the controller elects the last known leader, which may be the machine that lost its copy.
 *
 * So power is cut only while every ISR is complete. Afterwards, no process is killed until the machine is back in every
 * ISR.
 */
export class Nemesis {
  readonly #world: World
  readonly #random: SeededRandom
  readonly #faults: readonly Fault[]
  readonly #losesDisk: boolean
  readonly #isDynamic: boolean
  /** Mean time between two faults, in ms. */
  readonly #pauseMs: number
  /** Functions that end the active faults. */
  readonly #active = new Set<() => void>()
  #isPaused = true
  /**
   * The odds of injecting a fault at a critical moment, such as an election or an ISR change. 10 means one time in ten,
   * and 0 means never.
   */
  readonly #criticalMomentOdds: number

  constructor(world: World, { losesDisk = false, isDynamic = false, hasDiskCrashes = false } = {}) {
    this.#world = world
    this.#losesDisk = losesDisk
    this.#isDynamic = isDynamic
    this.#random = world.random.fork()
    this.#pauseMs = hasDiskCrashes ? DISK_CRASH_PAUSE_MS : [500, 1500, 4000, 8000, 8000][this.#random.below(5)]!
    this.#criticalMomentOdds = hasDiskCrashes ? 0 : [0, 40, 10, 3][this.#random.below(4)]!
    this.#faults = hasDiskCrashes ? this.#planDiskCrashes() : this.#plan()
  }

  start(): void {
    this.#world.eventReaders.push((event) => this.#onEvent(event))
    this.resume()
    this.#world.time.after(FIRST_FAULT_MS, () => this.#injectFirst())
    this.#next()
  }

  #injectFirst(): void {
    const { first } = this.#world.traits.faults
    if (first === undefined || this.#isPaused) return
    const begin = {
      'failed writes': this.#failWrites,
      'misdirected names': this.#misdirectNames,
      'another program': this.#runOtherProgram,
    }[first]
    this.#undoLater(begin.call(this, this.#node()))
  }

  resume(): void {
    this.#isPaused = false
    this.#world.mayStall = true
    this.#world.trace.note('nemesis', 'resumes')
  }

  /** Ends all faults at once, and injects none until `resume`. */
  pause(): void {
    this.#isPaused = true
    this.#world.mayStall = false
    this.#world.trace.note('nemesis', 'pauses')
    for (const undo of [...this.#active]) undo()
    this.#world.network.healAll()
    this.#world.network.correctNames()
    this.#world.extraLatencyMs.clear()
    for (const node of this.#world.nodes) {
      node.stallsMs.clear()
      node.repairDir()
      node.disk.hook = undefined
      node.crashBefore = undefined
      node.resume()
      node.boot()
    }
  }

  /**
   * Restarts the nodes that are down, such as one that halted by itself. Does nothing while faults are being injected,
   * because a node may then be down on purpose.
   */
  bootStoppedNodes(): void {
    for (const node of this.#world.nodes) if (this.#isPaused) node.boot()
  }

  #next(): void {
    this.#world.time.after(this.#random.below(2 * this.#pauseMs), () => {
      if (!this.#isPaused) this.#injectFault()
      this.#next()
    })
  }

  /** At a critical moment, sometimes injects a fault into the node, at once or shortly afterwards. */
  #onEvent({ node, event, fields }: NodeEvent): void {
    if (this.#isPaused) return
    const odds = this.#criticalMomentOdds
    if (event === 'truncation') this.#disturbTruncation(node, String(fields.dir))
    else if (CRITICAL_MOMENTS.includes(event) && odds > 0 && this.#random.below(odds) === 0) this.#strikeSoon(node)
  }

  /** The truncation of a small log ends before anything else can happen, unless the disk stalls. */
  #disturbTruncation(node: SimNode, dir: string): void {
    const replica = [...(node.components?.broker?.replicas.partitions() ?? [])].find(({ log }) => log.dir === dir)
    if (replica === undefined || this.#random.below(2) === 0) return
    node.stallTruncation(replica.log, this.#random.below(TRUNCATION_STALL_MS))
    const leader = this.#world.nodes[replica.leader - 1]
    if (leader !== undefined && this.#random.below(2) === 0) this.#strikeSoon(leader)
  }

  #strikeSoon(node: SimNode): void {
    const faults = [this.#kill, this.#killAndRestart, this.#killAndRestart, this.#pause, this.#cutOff]
    const fault = faults[this.#random.below(faults.length)]!
    this.#world.time.after(this.#random.below([2, 20, 200][this.#random.below(3)]!), () => {
      if (!this.#isPaused) this.#undoLater(fault.call(this, node))
    })
  }

  #injectFault(): void {
    const total = this.#faults.reduce((sum, { weight }) => sum + weight, 0)
    if (total === 0) return
    let at = this.#random.below(total)
    let chosen = 0
    while (at >= this.#faults[chosen]!.weight) at -= this.#faults[chosen++]!.weight
    this.#undoLater(this.#faults[chosen]!.begin())
  }

  #undoLater(undo: (() => void) | undefined): void {
    if (undo === undefined) return
    const once = () => {
      if (this.#active.delete(once)) undo()
    }
    this.#active.add(once)
    this.#world.time.after(this.#duration(), once)
  }

  /** Returns the duration of a fault in ms: mostly shorter than the timeouts that detect it, sometimes much longer. */
  #duration(): number {
    return 50 + this.#random.below([500, 3000, 10_000, 20_000][this.#random.below(4)]!)
  }

  #node(): SimNode {
    const { nodes } = this.#world
    return nodes[this.#random.below(nodes.length)]!
  }

  #plan(): Fault[] {
    const random = this.#random
    // Some faults are injected only into a healthy cluster: a power loss, for instance, needs all replicas in sync.
    // With every kind of fault enabled, the cluster is seldom healthy. So two runs out of three disable some kinds at
    // random.
    const skipsFaults = random.below(3) > 0
    const weight = () => (skipsFaults && random.below(2) === 0 ? 0 : 1 + random.below(random.below(3) === 0 ? 10 : 3))
    return [
      { weight: weight(), begin: () => this.#kill(this.#node()) },
      { weight: weight(), begin: () => this.#killAndRestart(this.#node()) },
      { weight: weight(), begin: () => this.#losePower(this.#node()) },
      { weight: weight(), begin: () => this.#crashAtDiskOperation(this.#node()) },
      { weight: weight(), begin: () => this.#pause(this.#node()) },
      { weight: weight(), begin: () => this.#stop(this.#node()) },
      { weight: weight(), begin: () => this.#cutLink() },
      { weight: weight(), begin: () => this.#isolate() },
      { weight: weight(), begin: () => this.#letLogsDiverge(this.#node()) },
      { weight: weight(), begin: () => this.#delayMessages(this.#node(), this.#node()) },
      { weight: weight(), begin: () => this.#splitNetwork() },
      { weight: weight(), begin: () => this.#resetConnections() },
      { weight: weight(), begin: () => this.#misdirectNames() },
      { weight: weight(), begin: () => this.#slowNetwork() },
      { weight: weight(), begin: () => this.#failNewConnections(this.#node()) },
      { weight: skipsFaults ? random.below(2) : 1, begin: () => this.#failWrites(this.#node()) },
      { weight: weight(), begin: () => this.#breakDir(this.#node()) },
      { weight: weight(), begin: () => this.#runOtherProgram(this.#node()) },
      { weight: skipsFaults ? random.below(2) : 1, begin: () => this.#startSecondProcess(this.#node()) },
      { weight: 2 * weight(), begin: () => this.#stallDuringFailover(this.#node()) },
      ...(this.#losesDisk ? [{ weight: 5 + weight(), begin: () => this.#loseDisk(this.#node()) }] : []),
    ]
  }

  /**
   * Returns the faults for a run that focuses on crashing nodes in the middle of disk operations. Occasional clean
   * stops let a crash happen during a shutdown. Occasional network faults make the replicas' logs diverge.
   */
  #planDiskCrashes(): Fault[] {
    return [
      { weight: 12, begin: () => this.#crashAtDiskOperation(this.#node()) },
      { weight: 1, begin: () => this.#stop(this.#node()) },
      { weight: 1, begin: () => this.#isolate() },
      { weight: 2, begin: () => this.#letLogsDiverge(this.#node()) },
    ]
  }

  #note(what: string): void {
    this.#world.trace.note('nemesis', what)
  }

  #kill(node: SimNode): (() => void) | undefined {
    if (node.state === 'down' || !this.#mayKill()) return undefined
    node.kill('written')
    return () => node.boot()
  }

  /** Kills a node, and restarts it so quickly that no timeout on the other nodes expires. */
  #killAndRestart(node: SimNode): undefined {
    if (node.state === 'down' || !this.#mayKill()) return
    node.kill('written')
    this.#world.time.after(this.#random.below(50), () => node.boot())
  }

  /**
   * Crashes the node at a chosen disk operation, and then restarts the node. The node may crash again during log
   * recovery or truncation.
   */
  #crashAtDiskOperation(node: SimNode, aim = pickAim(this.#random)): undefined {
    const random = this.#random
    const restart = () => {
      const again = [RECOVERY, AIMS.truncation][random.below(4)]
      if (again !== undefined && !this.#isPaused) this.#crashAtDiskOperation(node, again)
      node.boot()
    }
    const onCrash = () => this.#world.time.after(1 + random.below([50, 2000][random.below(2)]!), restart)
    // This call is made for its side effect: it clears the `unclean` flag of machines that have caught up since their
    // power failure.
    isFullyReplicated(this.#world)
    crashAtDiskOperation(this.#world, node, { aim, random, onCrash })
  }

  #losePower(node: SimNode): (() => void) | undefined {
    if (node.state === 'down' || !isFullyReplicated(this.#world)) return undefined
    node.kill(this.#powerLoss())
    return () => node.boot()
  }

  #powerLoss(): CrashKind {
    return this.#random.below(2) === 0 ? 'synced' : 'journaled'
  }

  /** Restarts a node while one of its log directories is unusable. Returns a function that repairs the directory. */
  #breakDir(node: SimNode): (() => void) | undefined {
    if (node.state === 'down' || node.hasBrokenDir || !this.#mayKill()) return undefined
    const random = this.#random
    const dir = node.dirs[random.below(node.dirs.length)]!
    const fault = DIR_FAULTS[random.below(DIR_FAULTS.length)]!
    if (isEmptying(fault) && !node.mayBeEmpty(dir)) return undefined
    node.kill('written')
    node.breakDir(dir, fault)
    this.#world.time.after(random.below(1000), () => node.boot())
    return () => {
      node.repairDir()
      node.boot()
    }
  }

  /**
   * Delays the messages from `node` to another node, and restarts `node` by cutting its power. Messages sent before the
   * restart can then arrive after the restart (KIP-903).
   */
  #delayMessages(node: SimNode, listener: SimNode): undefined {
    if (node === listener || !isFullyReplicated(this.#world)) return
    const { extraLatencyMs, time } = this.#world
    const key = `${node.host} ${listener.host}`
    // Choose how long to delay the node's messages. Some delays exceed the broker session timeout, so that a request
    // sent before the node restarts can arrive after the node has registered again.
    const byMs = 500 + this.#random.below([3000, 12_000][this.#random.below(2)]!)
    this.#note(`delays messages from ${node.host} to ${listener.host} by ${byMs} ms`)
    extraLatencyMs.set(key, byMs)
    time.after(this.#random.below(1000), () => {
      if (!this.#isPaused && isFullyReplicated(this.#world)) {
        node.kill('synced')
        time.after(this.#random.below(50), () => node.boot())
      }
      // Keep the link slow until the messages now in flight have arrived. On a fast link, newer messages would overtake
      // them.
      time.after(byMs, () => {
        if (extraLatencyMs.get(key) === byMs) extraLatencyMs.delete(key)
      })
    })
  }

  /**
   * Wipes the disk that holds a node's metadata log, at most once per run. A wiped voter cannot vote until it has
   * caught up with the leader or, in a dynamic quorum (KIP-853), has been added again. So a voter is wiped only if the
   * other voters form a majority.
   */
  #loseDisk(node: SimNode): (() => void) | undefined {
    const { nodes } = this.#world
    if (nodes.some(({ lostDirectoryId }) => lostDirectoryId !== undefined) || !isFullyReplicated(this.#world))
      return undefined
    const { voters } = nodes.find(({ components }) => components!.controller?.role.isActive)!.components!.quorum
    if (voters.length < MIN_VOTERS && voters.some(({ id }) => id === node.id)) return undefined
    node.kill('synced')
    if (this.#isDynamic) node.replaceDisk()
    else node.emptyMetadataDir()
    return () => node.boot()
  }

  /** Restarts a node twice. Its life in between stands for that of Apache Kafka, or of an earlier release. */
  #runOtherProgram(node: SimNode): (() => void) | undefined {
    if (node.beforeBoot !== undefined || node.state !== 'up' || node.hasBrokenDir) return undefined
    const world = this.#world
    const restart = (): void => {
      const boot = this.#isPaused ? undefined : this.#random.below(2) === 0 ? this.#stop(node) : this.#kill(node)
      const bootWhenDown = (): void => {
        if (node.state === 'stopping') world.time.after(50, bootWhenDown)
        else boot?.()
      }
      bootWhenDown()
    }
    node.beforeBoot = () => {
      const before = node.disk.copy()
      node.beforeBoot = () => {
        if (node.hasBrokenDir) return
        this.#note(`another program has written the directories of ${node.host}`)
        world.count('starts after another program')
        passForOtherProgram(node.disk, before)
      }
    }
    restart()
    return restart
  }

  #startSecondProcess(node: SimNode): undefined {
    node.startSecondProcess()
  }

  #mayKill(): boolean {
    return isFullyReplicated(this.#world) || this.#world.nodes.every(({ unclean }) => !unclean)
  }

  #pause(node: SimNode): (() => void) | undefined {
    if (node.state === 'down' || node.isPaused) return undefined
    node.pause()
    return () => node.resume()
  }

  #stop(node: SimNode): (() => void) | undefined {
    if (node.state !== 'up' || node.isPaused || !this.#mayKill()) return undefined
    node.stop(STOP_LIMIT_MS)
    return () => node.boot()
  }

  #cutLink(): (() => void) | undefined {
    const [a, b] = [this.#node(), this.#node()]
    if (a === b) return undefined
    const { network } = this.#world
    const isOneWay = this.#random.below(2) === 0
    this.#note(`cuts ${a.host} ${isOneWay ? '->' : '--'} ${b.host}`)
    if (isOneWay) network.cutOneWay(a.host, b.host)
    else network.cut(a.host, b.host)
    return () => this.#heal([[a, b]])
  }

  /** Cuts a node off from the other nodes, or from the active controller. Clients can still reach the isolated node. */
  #isolate(): () => void {
    return this.#cutOff(this.#node())
  }

  #cutOff(node: SimNode): () => void {
    const { nodes, network } = this.#world
    const how = this.#random.below(4)
    const others = nodes.filter(
      (other) => other !== node && (how < 2 || other.components?.controller?.role.isActive === true),
    )
    const isOneWay = this.#random.below(3) === 0
    this.#note(`cuts ${node.host} ${isOneWay ? '->' : '--'} ${others.map(({ host }) => host).join(' ')}`)
    for (const { host } of others) {
      if (isOneWay) network.cutOneWay(node.host, host)
      else network.cut(node.host, host)
    }
    return () => this.#heal(others.map((other) => [node, other]))
  }

  /** Lets a leader take records that no follower gets, and restarts it, so that it must truncate them. */
  #letLogsDiverge(node: SimNode): undefined {
    const { nodes, network, time } = this.#world
    const others = nodes.filter((other) => other !== node)
    this.#note(`cuts ${node.host} off until a restart`)
    for (const { host } of others) network.cut(node.host, host)
    time.after(300 + this.#random.below(700), () => {
      if (this.#isPaused) return
      for (const { host } of others) network.reset(node.host, host)
      this.#killAndRestart(node)
      this.#heal(others.map((other) => [node, other]))
    })
  }

  /** Stalls the next sync or read of each log on the other nodes, and restarts this one meanwhile. */
  #stallDuringFailover(node: SimNode): undefined {
    const { nodes, time } = this.#world
    const others = nodes.filter((other) => other !== node)
    for (const { components, stallsMs } of others)
      for (const { dir } of components?.logs.all() ?? []) stallsMs.set(dir, this.#random.below(FAILOVER_STALL_MS))
    time.after(this.#random.below(FAILOVER_STALL_MS / 3), () => {
      for (const { stallsMs } of others) stallsMs.clear()
      if (!this.#isPaused) this.#killAndRestart(node)
    })
  }

  #splitNetwork(): () => void {
    const { nodes, network } = this.#world
    const left = nodes.filter(() => this.#random.below(2) === 0)
    const right = nodes.filter((node) => !left.includes(node))
    const pairs = left.flatMap((a) => right.map((b): [SimNode, SimNode] => [a, b]))
    this.#note(`cuts ${left.map(({ host }) => host).join(' ')} -- ${right.map(({ host }) => host).join(' ')}`)
    for (const [a, b] of pairs) network.cut(a.host, b.host)
    return () => this.#heal(pairs)
  }

  #heal(pairs: readonly (readonly [SimNode, SimNode])[]): void {
    if (pairs.length === 0) return
    this.#note(`heals ${pairs.map(([a, b]) => `${a.host}--${b.host}`).join(' ')}`)
    for (const [a, b] of pairs) this.#world.network.heal(a.host, b.host)
  }

  #resetConnections(): undefined {
    const [a, b] = [this.#node(), this.#node()]
    if (a === b) return
    this.#note(`resets connections of ${a.host} and ${b.host}`)
    this.#world.network.reset(a.host, b.host)
  }

  /** Makes the names of the nodes lead to each other's addresses, and breaks the connections so that this matters. */
  #misdirectNames(): () => void {
    const { nodes, network } = this.#world
    this.#world.count('misdirected names')
    for (const { host: name } of nodes) {
      const { host: to } = this.#node()
      this.#note(`leads the name ${name} to ${to}`)
      for (const { host: from } of nodes) {
        network.misdirect(from, name, to)
        if (to !== name) network.reset(from, name)
      }
    }
    return () => {
      this.#note('corrects the names')
      network.correctNames()
    }
  }

  #failNewConnections({ host }: SimNode): () => void {
    const { network } = this.#world
    const code = this.#random.pick(CONNECT_ERRORS)
    this.#note(`makes new connections of ${host} fail with ${code}`)
    this.#world.count('failures of new connections')
    network.failNewConnections(host, code)
    return () => network.failNewConnections(host, undefined)
  }

  #slowNetwork(): () => void {
    const before = this.#world.jitterMs
    this.#world.jitterMs = [20, 100, 400][this.#random.below(3)]!
    this.#note(`delays all messages by up to ${this.#world.jitterMs} ms`)
    return () => {
      this.#world.jitterMs = USUAL_JITTER_MS
      this.#note(`ends the delay of all messages (${before})`)
    }
  }

  /**
   * Makes disk writes fail, either immediately or after a partial write. The node halts, and is restarted once the disk
   * works again.
   */
  #failWrites(node: SimNode): (() => void) | undefined {
    if (node.state === 'down' || node.hasBrokenDir || !this.#mayKill()) return undefined
    const code = this.#random.below(2) === 0 ? 'ENOSPC' : 'EIO'
    this.#note(`makes writes of ${node.host} fail with ${code}`)
    node.disk.hook = ({ kind, path, bytes }) => {
      if (kind !== 'write') return undefined
      this.#world.count('failed writes')
      const error = new DiskError(code, `cannot write ${path}: ${code}`, INJECTED)
      return this.#random.below(2) === 0 ? error : { written: this.#random.below(bytes + 1), error }
    }
    return () => {
      node.disk.hook = undefined
      this.#note(`ends the write errors of ${node.host}`)
      node.kill('written')
      node.boot()
    }
  }
}
