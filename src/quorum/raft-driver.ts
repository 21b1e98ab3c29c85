import path from 'node:path'
import type { FetchResponse } from '../../protocol/api/01-fetch.ts'
import type { FetchSnapshotResponse } from '../../protocol/api/59-fetch-snapshot.ts'
import { API_KEY } from '../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import { EMPTY_BYTES } from '../../protocol/schema/types.ts'
import type { Offset } from '../base/brand.ts'
import { syncFile } from '../base/disk.ts'
import { NetworkError } from '../base/network.ts'
import type { Timer } from '../base/time.ts'
import type { LogEnvironment } from '../log/shared/environment.ts'
import { Raft } from '../raft/raft.ts'
import type {
  ElectionState,
  Leadership,
  OutgoingRequest,
  Peer,
  RaftOptions,
  RaftReply,
  RaftRequest,
  Ready,
  SnapshotId,
  SnapshotRead,
} from '../raft/types.ts'
import { DamagedMetadataError, isDamage, type MetadataDamage } from './damage/metadata-damage.ts'
import type { MetadataLog } from './metadata-log.ts'
import type { QuorumPeers } from './ports.ts'
import { LostHistoryError } from './quorum-error.ts'
import type { QuorumStateStore } from './quorum-state-store.ts'

export interface DriverOptions {
  readonly raft: Omit<RaftOptions, 'log' | 'clock' | 'random'>
  readonly environment: LogEnvironment
  readonly log: MetadataLog
  readonly stateStore: QuorumStateStore
  readonly peers: QuorumPeers | undefined
  /**
   * The files that were just written when the metadata directory was formatted. They must be synced to disk before Raft
   * commits anything.
   */
  readonly unsynced: readonly string[]
  readonly onLeadership: (leadership: Leadership) => void
  readonly onHighWatermark: (offset: Offset) => void
  /** Called after a snapshot from the leader has replaced this node's metadata log. */
  readonly onInstalled: (id: SnapshotId) => void
  /** Called each time the Raft state machine has handled an input and all resulting actions have been carried out. */
  readonly onTurn: (raft: Raft) => void
  /** Called if a file that another node asks for is damaged. */
  readonly onDamage: (damage: MetadataDamage) => void
  readonly onFailure: (cause: unknown) => void
}

/**
 * The maximum number of peers for which this node logs a warning about rejected requests. Each peer is reported once.
 */
const MAX_REJECTED_BY = 1000
/**
 * The warnings that are logged when another node rejects a request, by error code. These errors persist until the
 * configuration is changed.
 */
const REJECTIONS: ReadonlyMap<number, string> = new Map([
  [ErrorCode.INCONSISTENT_CLUSTER_ID, 'a controller rejected this node, because it belongs to another cluster'],
  [
    ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
    'a controller rejected this node, because the principal of this node is not in its super.users',
  ],
])

/** Yields each disk operation that has to end before the next action. */
type Actions = Generator<Promise<void>, void, undefined>

interface Waiting {
  resolve(response: RaftReply['body']): void
  reject(cause: unknown): void
}

/**
 * Connects the Raft state machine to disk, network and timers. It gives Raft one input at a time, and carries out the
 * resulting actions (`Ready`) in order. While a vote or a truncation waits for the disk, so do all later actions and
 * inputs, but not the rest of the node.
 */
export class RaftDriver {
  readonly #options: DriverOptions
  #raft: Raft | undefined
  readonly #inputs: ((raft: Raft) => void)[] = []
  #isRunning = false
  #isStarted = false
  /** The disk operation that the running turn waits for. It does not reject. */
  #storing: Promise<void> | undefined
  #isHalted = false
  #timer: { readonly atMs: number; readonly timer: Timer } | undefined
  #unsynced: readonly string[]
  #syncing: Promise<void> | undefined
  #isSyncWanted = false
  #isAppendKnown = true
  readonly #waiting = new Map<number, Waiting>()
  #nextToken = 1
  readonly #shutdowns: (() => void)[] = []
  /** Callbacks that cancel the pending `run` calls when the driver halts. A cancelled call resolves with undefined. */
  readonly #runs = new Set<() => void>()
  /** The addresses of the nodes that have rejected this node's requests. */
  readonly #rejectedBy = new Set<string>()
  readonly #withOtherHistory = new Set<number>()

  constructor(options: DriverOptions) {
    this.#options = options
    this.#unsynced = options.unsynced
  }

  /** Starts Raft. If this node is the only voter, it is the leader when this method returns. */
  start(): void {
    const { raft, environment, log } = this.#options
    const { clock, random } = environment
    this.#raft = new Raft({ ...raft, log, clock, random })
    this.#turn(() => {})
    this.#isStarted = true
  }

  get raft(): Raft | undefined {
    return this.#raft
  }

  get isHalted(): boolean {
    return this.#isHalted
  }

  /** Resolves with the response to another node's request. */
  handle(request: Omit<RaftRequest, 'token'>): Promise<RaftReply['body']> {
    if (this.#raft === undefined || this.#isHalted) {
      return Promise.reject(new ProtocolError(ErrorCode.BROKER_NOT_AVAILABLE))
    }
    const token = this.#nextToken++
    return new Promise((resolve, reject) => {
      this.#waiting.set(token, { resolve, reject })
      this.#turn((raft) => raft.receive({ ...request, token } as RaftRequest))
    })
  }

  /**
   * Passes the Raft state machine to the function `input`, and resolves with what that function returns. Resolves with
   * undefined if Raft is not running, or if Raft stops before `input` is called.
   */
  run<T>(input: (raft: Raft) => T): Promise<T | undefined> {
    if (this.#raft === undefined || this.#isHalted) return Promise.resolve(undefined)
    return new Promise((resolve) => {
      const abandon = () => resolve(undefined)
      this.#runs.add(abandon)
      this.#turn((raft) => {
        resolve(input(raft))
        this.#runs.delete(abandon)
      })
    })
  }

  /**
   * Tells Raft that the controller has appended records. The notification is deferred, so that consecutive calls of
   * this method notify Raft only once.
   */
  appended(): void {
    if (!this.#isAppendKnown) return
    this.#isAppendKnown = false
    void Promise.resolve().then(() => {
      this.#isAppendKnown = true
      this.#turn((raft) => raft.logChanged())
    })
  }

  /**
   * Begins Raft's graceful shutdown. Resolves when this node is no longer needed for the election of the next leader.
   */
  shutdown(): Promise<void> {
    if (this.#raft === undefined || this.#isHalted) return Promise.resolve()
    return new Promise((resolve) => {
      this.#shutdowns.push(resolve)
      this.#turn((raft) => raft.shutdown())
    })
  }

  /** Stops accepting inputs. Resolves once any flush in progress has finished. */
  async halt(): Promise<void> {
    this.#isHalted = true
    this.#timer?.timer.cancel()
    this.#inputs.length = 0
    const gone = new ProtocolError(ErrorCode.BROKER_NOT_AVAILABLE)
    for (const { reject } of this.#waiting.values()) reject(gone)
    this.#waiting.clear()
    for (const resolve of this.#shutdowns.splice(0)) resolve()
    for (const abandon of this.#runs) abandon()
    this.#runs.clear()
    await Promise.all([this.#syncing, this.#storing])
  }

  #turn(input: (raft: Raft) => void): void {
    const raft = this.#raft
    if (raft === undefined || this.#isHalted) return
    this.#inputs.push(input)
    if (this.#isRunning) return
    this.#isRunning = true
    this.#advance(this.#handleInputs(raft))
  }

  *#handleInputs(raft: Raft): Actions {
    for (let next = this.#inputs.shift(); next !== undefined; next = this.#inputs.shift()) {
      next(raft)
      yield* this.#carryOut(raft)
      this.#options.onTurn(raft)
    }
    this.#afterTurn(raft)
    this.#isRunning = false
  }

  #advance(actions: Actions): void {
    if (this.#isHalted) return
    try {
      const step = actions.next()
      if (step.done) return
      this.#storing = step.value.then(
        () => this.#advance(actions),
        (cause: unknown) => {
          if (!this.#isHalted) this.#fail(cause)
        },
      )
    } catch (cause) {
      this.#fail(cause)
    }
  }

  #afterTurn(raft: Raft): void {
    if (this.#isHalted) return
    if (raft.isShutDown) for (const resolve of this.#shutdowns.splice(0)) resolve()
    this.#schedule(raft.nextDeadlineMs)
    this.#sync()
  }

  #fail(cause: unknown): void {
    void this.halt()
    this.#options.onFailure(cause)
  }

  *#carryOut(raft: Raft): Actions {
    for (;;) {
      const ready = raft.ready()
      yield* this.#persist(ready)
      this.#maybeWarnOfOtherHistory(ready)
      const isLogChanged = this.#changeLog(ready)
      const isDamaged = ready.append !== undefined && !this.#appendFromLeader(ready.append)
      const installed = this.#download(ready)
      if (ready.highWatermark !== undefined) this.#options.onHighWatermark(ready.highWatermark)
      for (const request of ready.requests) void this.#send(request)
      for (const reply of ready.replies) this.#reply(reply)
      if (isDamaged) raft.appendFailed()
      else if (isLogChanged) raft.logChanged()
      if (installed === 'damaged') raft.snapshotFailed()
      else if (installed) raft.snapshotInstalled(installed)
      if (!isLogChanged && !installed) return
    }
  }

  #maybeWarnOfOtherHistory({ otherHistoryAt: node }: Ready): void {
    if (node === undefined || this.#withOtherHistory.has(node)) return
    this.#withOtherHistory.add(node)
    const message = 'another controller has committed metadata that this one lacks, so its vote does not count'
    const remedy =
      'start all controllers; if one was restored, see "A node has more metadata than its quorum" in docs/recovery.md'
    this.#options.environment.logger.warn(message, { node, remedy })
  }

  /** Makes the changes that must be on disk before other nodes hear from this one. */
  *#persist({ lostHistory, standing, electionState, leadership, truncateTo }: Ready): Actions {
    const { log } = this.#options
    if (lostHistory !== undefined) throw new LostHistoryError(log, lostHistory)
    if (standing) log.progress.setStanding(standing)
    // A controller that no longer leads must not decide during the sync. A new one begins only in `onTurn`.
    if (leadership) this.#options.onLeadership(leadership)
    const storing = electionState && this.#storeElection(electionState)
    if (storing) yield storing
    if (truncateTo === undefined) return
    // The end of a running flush would note the removed records as synced.
    if (this.#syncing) yield this.#syncing
    yield log.truncateTo(truncateTo)
  }

  #storeElection(election: ElectionState): Promise<void> | undefined {
    const { stateStore, log, raft } = this.#options
    const voters = log.voterSet?.voters ?? raft.staticVoters
    const quorum = { kraftVersion: log.kraftVersion, voterIds: voters.map(({ id }) => id) }
    // A vote must be on disk before it is announced to other nodes. A sole voter without a controller listener has no
    // other node to tell, so the sync can wait until the first commit.
    const isAlone = raft.endpoints.length === 0 && voters.length === 1 && voters[0]!.id === raft.local.id
    stateStore.write(election, quorum, !isAlone && !this.#isStarted)
    if (!isAlone && this.#isStarted) return stateStore.settle().then(() => log.progress.note({ election }))
    log.progress.note({ election })
    return undefined
  }

  #changeLog({ truncateTo, beginEpoch, append, controls }: Ready): boolean {
    const { log } = this.#options
    if (beginEpoch !== undefined) log.beginEpoch(beginEpoch)
    for (const batch of controls) log.appendControls(batch, this.#raft!.leadership.epoch)
    return truncateTo !== undefined || beginEpoch !== undefined || append !== undefined || controls.length > 0
  }

  #appendFromLeader({ records, leaderEpoch }: NonNullable<Ready['append']>): boolean {
    return this.#unlessDamaged('records', () => this.#options.log.appendFromLeader(records, leaderEpoch))
  }

  /**
   * Performs the file operations that Raft has requested for a snapshot download. Once the download is complete,
   * returns the id of the installed snapshot, or 'damaged' if it is corrupt.
   */
  #download({ snapshot }: Ready): SnapshotId | 'damaged' | undefined {
    const { log, onInstalled } = this.#options
    let installed: SnapshotId | 'damaged' | undefined
    for (const step of snapshot) {
      if (step.step !== 'install') log.snapshots.take(step)
      else if (this.#unlessDamaged('a snapshot', () => log.install(step.id))) {
        onInstalled(step.id)
        installed = step.id
      } else {
        installed = 'damaged'
      }
    }
    return installed
  }

  /**
   * Calls `take`, which stores data that was fetched from the leader. If the data is corrupt, this method logs a
   * warning and returns false, so that Raft fetches the data again.
   */
  #unlessDamaged(what: string, take: () => void): boolean {
    try {
      take()
      return true
    } catch (error) {
      if (!(error instanceof ProtocolError) || error.code !== ErrorCode.CORRUPT_MESSAGE) throw error
      const { log } = this.#options
      log.damage.refused({
        file: `${what} from node ${this.#raft!.leadership.leaderId}`,
        reason: error.message,
        start: log.endOffset,
      })
      return false
    }
  }

  async #send({ requestId, to, apiKey, body, timeoutMs }: OutgoingRequest): Promise<void> {
    const { peers, environment } = this.#options
    try {
      if (peers === undefined) throw new ProtocolError(ErrorCode.BROKER_NOT_AVAILABLE)
      const response = await peers.send(to, apiKey, body as never, { timeoutMs })
      const rejection = 'errorCode' in response ? REJECTIONS.get(response.errorCode) : undefined
      if (rejection !== undefined) this.#warnRejected(to, rejection)
      this.#turn((raft) => raft.handleResult({ requestId, body: response }))
    } catch (cause) {
      // The request got no response, so Raft is given an error code in its place.
      const reason = cause instanceof Error ? cause.message : String(cause)
      environment.logger.debug('a request to a node of the quorum failed', { node: to.id, apiKey, reason })
      this.#turn((raft) => raft.handleResult({ requestId, error: errorOf(cause) }))
    }
  }

  /**
   * Logs a warning that another node has rejected this node's request. The warning is logged once for each rejecting
   * node. Without the warning, the user would see that this node does not join the cluster, but not why.
   */
  #warnRejected({ id: node, host, port }: Peer, what: string): void {
    const { environment, raft } = this.#options
    const address = `${host}:${port}`
    if (this.#rejectedBy.has(address) || this.#rejectedBy.size >= MAX_REJECTED_BY) return
    this.#rejectedBy.add(address)
    const { clusterId } = raft
    environment.logger.warn(what, { node, address, clusterId })
  }

  #reply(reply: RaftReply): void {
    const waiting = this.#waiting.get(reply.token)
    this.#waiting.delete(reply.token)
    if (waiting === undefined) return
    if (reply.apiKey === API_KEY.FETCH_SNAPSHOT && reply.snapshotRead) {
      const unalignedRecords = this.#readSnapshot(reply.snapshotRead)
      const [topic] = reply.body.topics
      const partitions = [{ ...topic!.partitions[0]!, unalignedRecords }]
      waiting.resolve({ ...reply.body, topics: [{ ...topic!, partitions }] })
    } else if (reply.apiKey === API_KEY.FETCH && reply.logRead) {
      this.#options.log.read(reply.logRead).then(
        (records) => waiting.resolve(withRecords(reply.body, records)),
        (error: unknown) => {
          waiting.resolve(reply.body)
          if (error instanceof DamagedMetadataError) this.#turn(() => this.#options.onDamage(error.damage))
          else if (!this.#isHalted) this.#fail(error)
        },
      )
    } else {
      if (reply.apiKey === API_KEY.FETCH_SNAPSHOT) this.#verifySnapshot(missedSnapshot(reply.body, this.#options.log))
      waiting.resolve(reply.body)
    }
  }

  /** Returns a part of a snapshot, or no bytes if the file is damaged. Verifies the file when a download begins. */
  #readSnapshot(read: SnapshotRead): Buffer {
    const { snapshots } = this.#options.log
    if (read.position === 0 && !this.#verifySnapshot(read.id)) return EMPTY_BYTES
    try {
      return snapshots.read(read)
    } catch (error) {
      if (!isDamage(error)) throw error
      this.#verifySnapshot(read.id)
      return EMPTY_BYTES
    }
  }

  #verifySnapshot(id: SnapshotId | undefined): boolean {
    const damage = id && this.#options.log.snapshots.damageOf(id)
    if (damage !== undefined) this.#turn(() => this.#options.onDamage(damage))
    return damage === undefined
  }

  /**
   * Makes sure that Raft's `tick` is called no later than `atMs`. The driver has only one timer. If that timer is
   * already set to an earlier time, it is left unchanged, because an early `tick` does no harm.
   */
  #schedule(atMs: number): void {
    if (atMs === Number.POSITIVE_INFINITY || (this.#timer && this.#timer.atMs <= atMs)) return
    this.#timer?.timer.cancel()
    const { clock, timers } = this.#options.environment
    const timer = timers.after(Math.max(0, atMs - clock.monotonicMs()), () => {
      this.#timer = undefined
      this.#turn((raft) => raft.tick())
    })
    this.#timer = { atMs, timer }
  }

  /**
   * Flushes the metadata log to disk if this node is a controller. A voter acknowledges records with its next fetch, so
   * the records must be durable by then. A broker need not flush, because it can simply fetch lost records again.
   */
  #sync(): void {
    const { log, raft, stateStore } = this.#options
    const isSynced = log.syncedOffset >= log.endOffset && this.#unsynced.length === 0 && stateStore.isSettled
    const mustSync = raft.controllerRole || this.#raft?.isVoter === true
    if (isSynced || !mustSync || this.#syncing || this.#isSyncWanted) return
    this.#isSyncWanted = true
    // The flush is deferred, so that all appends in this turn of the event loop are synced by one flush.
    void Promise.resolve().then(() => {
      this.#isSyncWanted = false
      if (!this.#isHalted && !this.#isRunning) this.#syncing = this.#flush()
    })
  }

  async #flush(): Promise<void> {
    const { log, environment, stateStore } = this.#options
    const files = this.#unsynced
    this.#unsynced = []
    try {
      // Sync the other files before the log. A restarted node takes a non-empty log as proof that the rest of the
      // metadata directory is complete.
      await Promise.all([stateStore.settle(), ...files.map((file) => syncFile(environment.disk, file))])
      await Promise.all(dirsOf(files).map((dir) => environment.disk.syncDirAsync(dir)))
      await log.flush()
      this.#syncing = undefined
      this.#turn((raft) => raft.logChanged())
    } catch (cause) {
      this.#syncing = undefined
      if (!this.#isHalted) this.#fail(cause)
    }
  }
}

/**
 * Converts the exception from a failed request to an error code for Raft. Raft needs to tell an unsupported request and
 * a refused connection apart from other failures.
 */
function errorOf(cause: unknown): ErrorCode {
  if (cause instanceof ProtocolError) return cause.code
  const isRefused = cause instanceof NetworkError && cause.code === 'ECONNREFUSED'
  return isRefused ? ErrorCode.BROKER_NOT_AVAILABLE : ErrorCode.NETWORK_EXCEPTION
}

/** Returns the snapshot of a refused FetchSnapshot request if the cause may be a file that is lost or cut short. */
function missedSnapshot({ topics }: FetchSnapshotResponse, { snapshots }: MetadataLog): SnapshotId | undefined {
  const part = topics[0]?.partitions[0]
  if (part?.errorCode !== ErrorCode.SNAPSHOT_NOT_FOUND && part?.errorCode !== ErrorCode.POSITION_OUT_OF_RANGE)
    return undefined
  const id = { offset: part.snapshotId.endOffset, epoch: part.snapshotId.epoch }
  return id.offset > 0 && snapshots.has(id) ? id : undefined
}

/** Puts the records into the only partition of a Fetch response. */
function withRecords(body: FetchResponse, records: readonly Buffer[]): FetchResponse {
  const [topic] = body.responses
  const bytes = records.length === 1 ? records[0]! : Buffer.concat(records)
  return { ...body, responses: [{ ...topic!, partitions: [{ ...topic!.partitions[0]!, records: bytes }] }] }
}

const dirsOf = (files: readonly string[]): string[] => [...new Set(files.map((file) => path.dirname(file)))]
