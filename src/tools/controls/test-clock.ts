import { durationMs } from '../../base/duration.ts'
import type { Logger } from '../../base/logger.ts'
import { fromTemporal } from '../../base/temporal.ts'
import { ageMs } from '../../base/time.ts'
import { isCompacted } from '../../log/topic-config.ts'
import type { NodeComponents } from '../../node/node-components.ts'
import { type ClusterView, transactionsOf } from '../local-cluster/cluster-view.ts'
import { checkOptionNames, DEFAULT_TIMEOUT_MS } from '../local-cluster/waits.ts'
import { withCallSite } from './call-site.ts'
import type { TestClock } from './controls.ts'

/**
 * The clock cannot be set past the year 9999, since later dates have no four-digit year and eventually overflow `Date`.
 */
const LAST_MS = Date.UTC(9999, 11, 31)
/** A test that keeps a node down, isolated or stalled may prevent an effect on purpose, and has only 5 seconds. */
const DISRUPTED_WITHIN_MS = 2000

interface SettableTime {
  wallMs(): number
  advance(ms: number, keepSessions: boolean): Promise<void>
}

export function testClock(view: ClusterView, warnings: Pick<Logger, 'warn'>, time: SettableTime): TestClock {
  return {
    get now() {
      return new Date(time.wallMs())
    },
    advance: withCallSite(async (duration, options = {}) => {
      checkOptionNames(options, ['keepSessions'])
      const ms = millisecondsOf(fromTemporal('the duration', 'duration', duration))
      if (time.wallMs() + ms > LAST_MS) throw new RangeError('a clock can be set forward to the end of the year 9999')
      await time.advance(ms, options.keepSessions ?? false)
      if (!view.hasBroker) return
      const ofIsrs = await ageStalledFollowers(view, ms)
      const nowMs = time.wallMs()
      const ofLogs = await settle(view, () => expiringTransaction(view, nowMs) ?? staleHighWatermark(view))
      for (const left of [ofIsrs, ofLogs]) if (left) warnings.warn(`the clock has advanced, but ${left}`)
      shareHighWatermarks(view)
      await view.despiteKills(() => Promise.all(view.nodes().map(cleanLogs)))
      // Tombstones begin to expire only when all replicas have compacted.
      await view.despiteKills(() => Promise.all(view.nodes().map(({ logs }) => logs.cleaner.compactNow())))
      if (view.brokers.some(({ tiering }) => tiering !== undefined)) await view.despiteKills(() => applyTiering(view))
    }),
  }
}

function millisecondsOf(duration: string | number): number {
  const isBack = Number(duration) < 0 || /^\s*-./.test(String(duration))
  if (isBack) throw new RangeError('a clock cannot be set back')
  const ms = typeof duration === 'number' ? duration : durationMs(String(duration))
  if (ms !== undefined && !Number.isNaN(ms)) return ms
  throw new TypeError(`a clock advances by a duration such as 90s, 2h or 7d; got ${duration}`)
}

/**
 * Adds the skipped time to the lag of the stalled followers, and has their leaders check the ISR. The lag of other
 * followers stays in real time: they would have fetched meanwhile.
 */
function ageStalledFollowers(view: ClusterView, ms: number): Promise<string | undefined> {
  const stalled = view.stalledBrokers.map(({ nodeId }) => nodeId)
  const followed = view.brokers.flatMap(({ replicas }) =>
    [...replicas.partitions()].flatMap((partition) =>
      stalled
        .flatMap((id) => partition.leaderState?.remote(id) ?? [])
        .map((remote) => ({ replicas, partition, remote })),
    ),
  )
  for (const { remote } of followed) remote.lastCaughtUpMs -= ms
  return settle(view, () => {
    for (const { replicas, partition } of followed) replicas.isr?.maybeShrink(partition)
    const pending = followed.find(({ partition }) => partition.leaderState?.proposal !== undefined)?.partition
    return pending && `the ISR of ${pending.topic}-${pending.index} has not changed yet`
  })
}

function expiringTransaction(view: ClusterView, nowMs: number): string | undefined {
  const due = view.coordinators
    .flatMap((broker) => transactionsOf(broker, ['Ongoing', 'PrepareCommit', 'PrepareAbort']))
    .find(({ state, startMs, timeoutMs }) => state !== 'Ongoing' || startMs + timeoutMs < nowMs)
  return due && `transaction ${due.transactionalId} has not ended`
}

/**
 * Retention and compaction stop at the high watermark, which a new leader knows only after its followers have fetched.
 * Partitions below min.insync.replicas are ignored, since their high watermark cannot advance.
 */
function staleHighWatermark(view: ClusterView): string | undefined {
  const stale = view.brokers
    .flatMap(({ replicas }) => [...replicas.partitions()])
    .find((one) => one.isLeader && !one.knowsLatest && one.hasEnoughInSync)
  return stale && `the new leader of ${stale.topic}-${stale.index} does not know its high watermark`
}

/**
 * Followers learn a high watermark only with their next Fetch response, which takes up to replica.fetch.wait.max.ms.
 * Until then they cannot compact the newest records, and the leader would keep the tombstones among them (ADR 48).
 */
function shareHighWatermarks(view: ClusterView): void {
  const connected = new Map(view.connectedBrokers.map(({ nodeId, replicas }) => [nodeId, replicas]))
  for (const [nodeId, replicas] of connected) {
    if (replicas.fetchers?.isStalled) continue
    for (const follower of replicas.partitions()) {
      const { topic, index, log } = follower
      const leader = connected.get(follower.leader)?.partition(topic, index)
      if (!isCompacted(log.config) || log.isClosed || !leader?.isLeader || !leader.isr.includes(nodeId)) continue
      const isBehind = leader.leaderEpoch === follower.leaderEpoch && follower.highWatermark < leader.highWatermark
      if (isBehind && follower.applyLeaderOffsets(leader.highWatermark, log.logStartOffset)) replicas.changed(follower)
    }
  }
}

/** Resolves with what is still missing at the time limit, and with the nodes that may be the cause. */
async function settle(view: ClusterView, obstacle: () => string | undefined): Promise<string | undefined> {
  const [stalled] = view.stalledBrokers
  const cause = view.faultyNodes?.describe() ?? (stalled && `broker ${stalled.nodeId} is stalled`)
  const limitMs = cause === undefined ? DEFAULT_TIMEOUT_MS : DISRUPTED_WITHIN_MS
  const left = await view.waits.obstacleAfter(limitMs, () => (view.hasBroker ? obstacle() : undefined))
  return left && cause ? `${left}; ${cause}` : left
}

/** A round that began before the jump ends, and then closed and active segments each take a round on leaders and followers. */
const TIERING_ROUNDS = 6

async function applyTiering(view: ClusterView): Promise<void> {
  for (let round = 0; round < TIERING_ROUNDS; round++) {
    await Promise.all(
      view.nodes().map(async ({ broker, logs }) => {
        for (const { log } of broker?.replicas.partitions() ?? [])
          if (log.isTiered && !log.isClosed) await log.flush(log.segments.at(-1)!.baseOffset)
        await broker?.tiering?.runRound()
        await logs.cleaner.removeOldUncompacted()
      }),
    )
  }
}

/** Applies retention and compaction now, without waiting for the next scheduled run. */
async function cleanLogs({ logs, broker }: NodeComponents): Promise<void> {
  const compacted = [...(broker?.replicas.partitions() ?? [])].flatMap(({ log }) =>
    isCompacted(log.config) ? log : [],
  )
  await Promise.all(
    compacted.map(async (log) => {
      // Compaction skips the active segment, so roll it if it is old enough. Normally the next append would roll it,
      // but a test may never send another record.
      const active = log.segments.at(-1)!
      const limitMs = Math.min(log.config['segment.ms'], log.config['max.compaction.lag.ms'])
      if (log.isClosed) return
      if (active.sizeBytes > 0 && ageMs(logs.environment.clock, active.firstTimestamp()) > limitMs) log.roll()
      await log.flush(log.segments.at(-1)!.baseOffset)
    }),
  )
  await logs.cleaner.compactNow()
  await logs.cleaner.removeOldSegments()
}
