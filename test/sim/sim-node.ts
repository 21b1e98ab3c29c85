import { dirname, resolve } from 'node:path'
import { decodeMetaProperties } from '../../protocol/checkpoint/meta-properties.ts'
import { DiskError } from '../../src/base/disk.ts'
import type { LogEvent, Logger } from '../../src/base/logger.ts'
import type { System } from '../../src/base/ports.ts'
import { KillableSystem } from '../../src/entry/library/killable-system.ts'
import type { Log } from '../../src/log/log.ts'
import { SUPPORTED_FEATURES } from '../../src/metadata/features.ts'
import type { VersionRange } from '../../src/metadata/image.ts'
import { openTiering } from '../../src/node/broker/open-tiering.ts'
import { resolveConfig } from '../../src/node/config/config.ts'
import { Node } from '../../src/node/node.ts'
import type { NodeComponents } from '../../src/node/node-components.ts'
import { type FirstVoters, formatStorage } from '../../src/node/storage/format-storage.ts'
import { type CrashKind, type DiskOperation, MemoryDisk } from '../../src/testing/memory-disk.ts'
import type { SeededRandom } from '../../src/testing/seeded-random.ts'
import { BusyTime } from './busy-time.ts'
import { SimCodecThread } from './codec-thread.ts'
import { breakDir, type DirFault } from './dir-fault.ts'
import { NodeSystem } from './node-system.ts'
import { PausableCalls } from './pausable-calls.ts'
import { Violation } from './violation.ts'
import type { World } from './world.ts'

/** Each stall of a disk lasts up to one of these times. */
const STALLS_MS = [50, 50, 300, 300, 300, 1500, 1500, 6000]
const META_FILE = 'meta.properties'
/**
 * The delay between attempts to restore a broken log directory. The node may have created a new directory at the same
 * path, which the restore would overwrite. The delay gives other nodes time to replicate the records in that new
 * directory.
 */
const COPYING_MS = 500
/** The time limit for a controlled shutdown. A node that takes longer is killed. */
export const STOP_LIMIT_MS = 20_000
export const CLUSTER_ID = 'c2ltdWxhdG9yLWNsdXN0ZQ'

/**
 * The life-cycle state of a simulated node.
 *
 * - 'down': the node has not been booted yet, or it has been killed, has stopped, or has exited after an error.
 * - 'starting': `boot()` has been called, but the node does not serve clients yet.
 * - 'up': the node serves clients.
 * - 'stopping': `stop()` has begun a controlled shutdown.
 */
type State = 'down' | 'starting' | 'up' | 'stopping'

/**
 * The ways in which a node can crash. 'partial' is a power failure: a journaling disk keeps a random part of its
 * unsynced data, and any other disk loses all unsynced file content.
 */
export type Crash = CrashKind | 'partial'

const CRASHES: Record<Crash, string> = {
  written: 'is killed',
  synced: 'loses power',
  journaled: 'loses power and keeps names',
  partial: 'loses power and keeps some of its changes',
}

export interface SimNodeOptions {
  /** The node's cluster id. The default is the id of the simulated cluster. */
  readonly clusterId?: string
  /** Supported feature levels. Default: those of this release. */
  readonly features?: ReadonlyMap<string, VersionRange>
  /** The host name. The default is `n` followed by the node id, such as `n1`. */
  readonly host?: string
  /**
   * Whether the disk keeps a journal, so that a simulated power failure can lose some unsynced changes and keep others.
   * The default is false, because the journal slows the simulation down.
   */
  readonly hasJournal?: boolean
}

/** A simulated machine with its disk, and the node that runs on it. */
export class SimNode {
  readonly id: number
  readonly host: string
  /** A change applies from the next boot on. */
  flags: Readonly<Record<string, string>>
  /** Log directories; the first one contains the metadata log. */
  readonly dirs: readonly string[]
  disk: MemoryDisk
  state: State = 'down'
  /**
   * True if the node has lost power and is not yet back in every ISR. Such a node may have lost data that was not
   * synced.
   */
  unclean = false
  /** Number of power losses. */
  powerLosses = 0
  /** The directory id of the node's previous disk, or undefined if the node has never lost a disk. */
  lostDirectoryId: string | undefined
  /**
   * The end offset that the metadata log had when this node lost its disk. It is 0 if the node has never lost a disk.
   */
  lostMetadataEnd = 0
  /** Synced end offset of the metadata log when the node last went down. */
  #syncedMetadataEnd = 0
  /**
   * The log directory that an injected fault has made unusable, with its id and a function that restores the directory.
   * The field is undefined if no directory is broken.
   */
  #broken: { readonly dir: string; readonly id: string | undefined; repair(): void } | undefined
  bootCount = 0
  /** Added to the time of each sync and each read that is not cached. */
  diskDelayMs = 0
  /** The next sync or read in each of these folders stalls for the given time. */
  readonly stallsMs = new Map<string, number>()
  /**
   * Called before each operation that changes the disk. To crash the node before that operation, the callback returns
   * the kind of crash.
   */
  crashBefore: ((operation: DiskOperation) => Crash | undefined) | undefined
  /** Called once, before the next boot. */
  beforeBoot: (() => void) | undefined
  readonly #world: World
  readonly #clusterId: string
  readonly #features: ReadonlyMap<string, VersionRange>
  readonly #calls: PausableCalls
  readonly #clockRate: number
  readonly #wallOffsetMs: number
  #diedMs = -1
  #killable: KillableSystem | undefined
  #broker: Node | undefined

  constructor(
    world: World,
    id: number,
    flags: Readonly<Record<string, string>>,
    { clusterId = CLUSTER_ID, features = SUPPORTED_FEATURES, host = `n${id}`, hasJournal = false }: SimNodeOptions = {},
  ) {
    const { random, time } = world
    this.#world = world
    this.flags = flags
    this.dirs = flags['log.dirs']!.split(',')
    this.#clusterId = clusterId
    this.#features = features
    this.id = id
    this.host = host
    this.disk = this.#newDisk(hasJournal)
    this.#calls = new PausableCalls(time, () => world.touched.add(this))
    this.#clockRate = 1 + (random.below(2001) - 1000) / 100_000
    this.#wallOffsetMs = random.below(4001) - 2000
  }

  /**
   * The internal components of the running node, such as its logs and its metadata quorum. The value is undefined while
   * the node is down.
   */
  get components(): NodeComponents | undefined {
    return this.state === 'down' ? undefined : this.#broker?.components
  }

  get isPaused(): boolean {
    return this.#calls.isPaused
  }

  /** Formats the node's empty disk for a dynamic quorum (KIP-853), as `odradek storage format` does. */
  format(firstVoters: FirstVoters, { ignoreFormatted = false } = {}): void {
    const { time, random } = this.#world
    const clock = { wallMs: () => Math.floor(time.wallMs()), monotonicMs: () => time.monotonicMs() }
    const config = resolveConfig({ flags: this.flags }).values
    const options = { config, clusterId: this.#clusterId, firstVoters, ignoreFormatted }
    formatStorage({ clock, disk: this.disk, random: random.fork() }, options)
  }

  /** Returns the machine as a command sees it that runs while the node is down. */
  commandSystem(): System {
    return this.#system(this.host)
  }

  /**
   * Returns whether a fault is allowed to empty the directory `dir`. A controller's metadata log directory must not be
   * emptied, because the controller would forget its vote.
   */
  mayBeEmpty(dir: string): boolean {
    return dir !== this.dirs[0] || !this.flags['process.roles']!.includes('controller')
  }

  /** The id of the directory that holds the metadata log, or undefined if that directory was never formatted. */
  get directoryId(): string | undefined {
    return this.idOf(this.dirs[0]!)
  }

  /** Returns the id of a log directory; undefined if it was never formatted. */
  idOf(dir: string): string | undefined {
    const file = `${dir}/${META_FILE}`
    if (!this.disk.exists(file)) return undefined
    return decodeMetaProperties(this.disk.readFile(file)).directoryId ?? undefined
  }

  /** True if a log directory is unusable, or if writes to the disk fail. */
  get hasBrokenDir(): boolean {
    return this.#broken !== undefined || this.disk.hook !== undefined
  }

  /** Makes a log directory unusable until `repairDir`. The node must be down. */
  breakDir(dir: string, fault: DirFault): void {
    if (this.state !== 'down' || this.hasBrokenDir) throw new Error(`${this.host} is ${this.state}`)
    this.#note(`cannot use ${dir}: ${fault}`)
    this.#broken = { dir, id: this.idOf(dir), repair: breakDir(this.disk, dir, fault) }
  }

  /**
   * Ends the injected fault of a log directory, and restores the directory's old content. A running node is killed
   * first, because a node loads its log directories only when it starts.
   */
  repairDir(): void {
    if (this.#broken === undefined) return
    const { dir, id, repair } = this.#broken
    // The node may have recreated the broken directory with a new id, so read the id again. There is no need to do so
    // while `disk.hook` injects I/O errors, because the errors prevent the node from recreating the directory.
    const newId = this.disk.hook === undefined ? this.idOf(dir) : id
    const needsNew = newId !== id && this.#isNeeded(newId)
    // The node has replaced the broken log directory with a new one, and each of the two may hold records that exist
    // nowhere else. Restoring the old directory now would overwrite the new one. Try again later, when other nodes have
    // had time to replicate the new records.
    if (needsNew && this.#isNeeded(id)) {
      this.#world.time.after(COPYING_MS, () => {
        this.repairDir()
        this.boot()
      })
      return
    }
    this.#broken = undefined
    // The node has already replaced the broken log directory, and the new directory may hold the only copy of some
    // records. Keep the new directory, because restoring the old one would destroy those records.
    if (needsNew) {
      this.#note(`keeps the new ${dir}`)
      return
    }
    this.kill('written')
    repair()
    // `repair()` has put the old log directory back. If the node had created a new directory at the same path, the
    // records in that new directory are now lost.
    if (newId !== undefined && newId !== id) this.unclean = true
    this.#note('can use all log directories again')
  }

  /**
   * Returns whether, according to the newest metadata, the directory may hold the only complete replica of a partition.
   */
  #isNeeded(directoryId: string | undefined): boolean {
    const { nodes, newestImage } = this.#world
    const isInSync = (id: number, isr: readonly number[]) =>
      isr.includes(id) && nodes.some((node) => node.id === id && node.state === 'up' && !node.isPaused)
    return [...(newestImage?.topics.byId.values() ?? [])].some(({ partitions }) =>
      [...partitions.values()].some(
        ({ replicas, directories, isr, elr, lastKnownElr }) =>
          directories[replicas.indexOf(this.id)] === directoryId &&
          [...isr, ...elr, ...lastKnownElr].includes(this.id) &&
          !replicas.every((id) => id === this.id || isInSync(id, isr)),
      ),
    )
  }

  /** Replaces the disk by an empty, formatted one. The node must be down. */
  replaceDisk(): void {
    this.#loseMetadata()
    this.disk = this.#newDisk(this.disk.hasJournal)
    this.format({ kind: 'none' })
    this.#note('has a new disk')
  }

  /** Permanently empties the directory that holds the metadata log. The node must be down. */
  emptyMetadataDir(): void {
    this.#loseMetadata()
    this.disk.unmount(this.dirs[0]!)
    // A node refuses to start if its metadata directory is empty while its other log directories have data. So format
    // the metadata directory, as an operator would.
    if (this.dirs.length > 1) this.format({ kind: 'none' }, { ignoreFormatted: true })
    this.#note('has an empty metadata directory')
  }

  #loseMetadata(): void {
    if (this.state !== 'down') throw new Error(`${this.host} is ${this.state}`)
    this.lostDirectoryId = this.directoryId
    this.lostMetadataEnd = this.#syncedMetadataEnd
  }

  /**
   * Starts the node. If no simulated time has passed since the node went down, the start is delayed by 1 ms. The delay
   * lets the old process's sockets finish closing.
   */
  boot(): void {
    if (this.state !== 'down') return
    const { network, time } = this.#world
    if (time.monotonicMs() === this.#diedMs) {
      time.after(1, () => this.boot())
      return
    }
    const { beforeBoot } = this
    this.beforeBoot = undefined
    beforeBoot?.()
    network.restoreHost(this.host)
    this.state = 'starting'
    this.bootCount++
    this.#note('boots')
    const killable = new KillableSystem(this.#system(this.host))
    this.#killable = killable
    const broker = this.#newBroker(killable, (error) => this.#ended(killable, 'fatal', error))
    this.#broker = broker
    broker.start().then(
      () => {
        if (this.#killable !== killable || this.state !== 'starting') return
        this.state = 'up'
        this.#note('is up')
      },
      (error) => this.#ended(killable, 'start failed', error),
    )
  }

  #newBroker(system: System, onFatal: (error: Error) => void): Node {
    const config = resolveConfig({ flags: this.flags })
    const setup = {
      config,
      topics: [],
      clusterId: this.#clusterId,
      features: this.#features,
      dataDirs: this.dirs.map((dir) => resolve(dir)),
      temporary: false,
      openTiering,
      logLevel: 'debug',
      logFormat: 'text',
    } as const
    return new Node(system, setup, this.#logger({}), onFatal)
  }

  /**
   * Starts a second process on the log directories of the running node. The second process has another host name, as it
   * would in a container. Its start must fail, because the running node has locked the directories.
   */
  startSecondProcess(): void {
    if (this.state === 'down') return
    const { bootCount } = this
    const host = `${this.host}-second`
    this.#note(`second process starts on ${host}`)
    const killable = new KillableSystem(this.#system(host))
    const fail = (how: string) => {
      killable.kill()
      if (this.bootCount === bootCount && this.state !== 'down')
        this.#world.fail(new Violation('two processes use one directory', `second process of node ${this.id} ${how}`))
    }
    const second = this.#newBroker(killable, (error) => fail(`exited: ${error.message}`))
    second.bind().then(
      () => fail('has opened the log directories'),
      (error) => {
        if (error instanceof DiskError && error.code === 'ELOCKED') killable.kill()
        else fail(`failed, but not because of the lock: ${error.message}`)
      },
    )
  }

  /**
   * Kills the node. `kill('written')` simulates a process crash, so all written data survives, even if it was not
   * synced. The other kinds simulate a power loss, so the node's peers do not even get a connection reset.
   */
  kill(kind: CrashKind): void {
    if (this.state === 'down') return
    this.#noteCrash(kind)
    this.#end(kind)
  }

  #noteCrash(kind: Crash): void {
    this.#note(CRASHES[kind])
    if (kind === 'written') return
    this.#world.network.loseHost(this.host)
    this.unclean = true
    this.powerLosses++
  }

  /**
   * Simulates a crash in the middle of a call into the node's code. JavaScript cannot be interrupted, so the call runs
   * to its end, and its effects are discarded. The messages that it sends are dropped, and the node will restart from a
   * copy of the disk that is made now.
   */
  #crashWithinCall(kind: Crash): void {
    const killable = this.#killable!
    this.#noteCrash(kind)
    this.#calls.halt()
    this.disk.observer = undefined
    this.disk = this.#observed(this.disk.copy())
    this.#goDown(kind)
    this.#world.time.soon(() => {
      killable.kill()
      this.#calls.discard()
    })
  }

  /** Stops the node with a controlled shutdown, and kills it if the shutdown takes longer than `limitMs`. */
  stop(limitMs: number): void {
    if (this.state !== 'up' || this.isPaused) return
    this.state = 'stopping'
    this.#note('stops')
    const killable = this.#killable!
    const gone = (how: string) => {
      if (this.#killable !== killable) return
      this.#note(how)
      this.#end('written')
    }
    this.#broker!.stop().then(
      () => gone('has stopped'),
      (error) => this.#ended(killable, 'stop failed', error),
    )
    this.#world.time.after(limitMs, () => gone('did not stop in time and is killed'))
  }

  pause(): void {
    if (this.state === 'down' || this.isPaused) return
    this.#note('is paused')
    this.#calls.pause()
  }

  resume(): void {
    if (!this.isPaused) return
    this.#note('resumes')
    this.#calls.resume()
  }

  #end(kind: CrashKind): void {
    this.#killable?.kill()
    this.#calls.discard()
    this.#goDown(kind)
  }

  #goDown(kind: Crash): void {
    const { random } = this.#world
    this.#syncedMetadataEnd = this.#broker?.components?.quorum.log.recoveryPoint ?? this.#syncedMetadataEnd
    this.#killable = undefined
    this.#broker = undefined
    if (kind !== 'partial') this.disk.crash(kind)
    else if (!this.disk.hasJournal) this.disk.crash('journaled')
    else this.disk.losePower((limit) => random.below(limit))
    this.state = 'down'
    this.#diedMs = this.#world.time.monotonicMs()
  }

  /**
   * Handles a node process that has exited by itself. The simulation fails unless an injected fault explains the exit.
   */
  #ended(killable: KillableSystem, how: string, error: Error): void {
    if (this.#killable !== killable) return
    this.#note(how, { error })
    if (this.#world.explainsExit(this, error) || this.#isExpected(error)) this.#end('written')
    else this.#world.fail(new Violation(how, `node ${this.id}: ${error.stack ?? error.message}`))
  }

  #isExpected(error: Error): boolean {
    if (this.#features !== SUPPORTED_FEATURES && /refused .*: UNSUPPORTED_VERSION/.test(error.message)) return true
    return error instanceof DiskError || this.hasBrokenDir || /No controller has registered/.test(error.message)
  }

  #newDisk(hasJournal: boolean): MemoryDisk {
    return this.#observed(new MemoryDisk({ wallMs: () => Math.floor(this.#world.time.wallMs()), hasJournal }))
  }

  #observed(disk: MemoryDisk): MemoryDisk {
    disk.observer = (operation) => {
      this.#world.onDiskOperation(this, operation)
      const crash = this.state === 'down' ? undefined : this.crashBefore?.(operation)
      if (crash !== undefined) this.#crashWithinCall(crash)
    }
    return disk
  }

  #system(host: string): NodeSystem {
    const { time, network, random, trace, traits } = this.#world
    const { workOdds, folderMs, actsEarly } = traits.machines
    const diskRandom = random.fork()
    const busy = workOdds > 0 ? new BusyTime(time, random.fork(), workOdds) : undefined
    return new NodeSystem({
      time: busy ?? time,
      limits: { ...traits.limits, threadWork: { least: traits.threads.leastWork, starting: 200 } },
      newThread: (timers) => new SimCodecThread(this.#world, this, timers),
      network: network.host(host),
      disk: this.disk,
      host,
      random: random.fork(),
      calls: this.#calls,
      bucket: this.#world.bucket,
      firstCorrelationId: this.#world.firstCorrelationId,
      clockRate: this.#clockRate,
      startMs: time.wallMs() - time.monotonicMs() + this.#wallOffsetMs,
      actsEarly: () => actsEarly && diskRandom.below(2) === 0,
      diskMs: (path) =>
        this.diskDelayMs +
        this.#stallMs(path, diskRandom) +
        (diskRandom.below(50) === 0 ? 100 : 0.2 + diskRandom.below(30) / 10),
      delivered: (bytes) => {
        trace.mix(this.id)
        trace.mix(bytes)
      },
      written: (path, buffers) => {
        if (!this.#calls.isHalted) this.#world.onWrite(this, path, buffers)
      },
      changingFolder: () => busy?.spend(diskRandom.below(folderMs + 1)),
      renaming: (from, to) => {
        if (!this.#calls.isHalted) this.#world.onRename(this, from, to)
      },
    })
  }

  /** A truncation waits for a sync of its log, or for the checkpoint of the log directory. */
  stallTruncation({ dir, parentDir }: Log, ms: number): void {
    this.stallsMs.set(dir, ms).set(parentDir, ms)
  }

  #stallMs(path: string, random: SeededRandom): number {
    const world = this.#world
    const { stallOdds } = world.traits.machines
    const isUnlucky = world.mayStall && stallOdds > 0 && random.below(stallOdds) === 0
    const stallMs = this.stallsMs.get(dirname(path)) ?? (isUnlucky ? random.below(random.pick(STALLS_MS)) : 0)
    this.stallsMs.delete(dirname(path))
    if (stallMs >= 1000) {
      world.count('stalls of a disk for seconds')
      world.trace.note(this.host, `stalls on ${path} for ${stallMs} ms`)
    }
    world.stalledUntilMs = Math.max(world.stalledUntilMs, world.time.monotonicMs() + stallMs)
    return stallMs
  }

  #note(what: string, fields?: object): void {
    this.#world.trace.note(this.host, what, fields)
    this.#world.onNodeLog(this, what, fields)
  }

  #logger(base: object): Logger {
    const log = (message: string, own?: object, event?: LogEvent) => {
      if (this.#calls.isHalted) return
      const fields = { ...base, ...own }
      this.#note(message, fields)
      this.#world.readLogLine(this, message, fields)
      if (event !== undefined) this.#world.report({ node: this, event, message, fields })
    }
    return {
      error: log,
      warn: log,
      info: log,
      debug: log,
      trace: log,
      child: (fields) => this.#logger({ ...base, ...fields }),
    }
  }
}
