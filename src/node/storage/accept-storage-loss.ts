import { basename, join, resolve } from 'node:path'
import type { Offsets } from '../../../protocol/offsets.ts'
import { defaultsOf } from '../../base/config.ts'
import { type Disk, DiskError } from '../../base/disk.ts'
import { silentLogger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { LogDir, META_FILE } from '../../log/dirs/log-dir.ts'
import { findLogs } from '../../log/dirs/stored-logs.ts'
import { SIDE_FILES, type TopicPartition } from '../../log/file-names.ts'
import { Log, type LogOptions } from '../../log/log.ts'
import { acceptLoss, acceptLossAlone } from '../../log/operations/repair/accept-loss.ts'
import { createLogEnvironment } from '../../log/shared/environment.ts'
import { isAmong } from '../../log/state/damage/log-damage.ts'
import { LostEnds } from '../../log/state/damage/lost-ends.ts'
import { examineLog, type Verdict } from '../../log/state/load/examine.ts'
import { topicConfig } from '../../log/topic-config.ts'
import { type BrokerConfig, ConfigError } from '../config/config.ts'
import { answersIn, type DamagedLog, logsOfRunningNode, type Print } from './damaged-logs.ts'
import { ownDirs } from './data-dirs.ts'
import { storageDirs } from './format-storage.ts'

const MIXED = 'taken from a replica that has compacted differently; deleted keys and aborted records may return'

export interface AcceptLossOptions {
  readonly config: BrokerConfig
  readonly topic?: string | undefined
  readonly partition?: number | undefined
  readonly execute: boolean
  /** Gives records up although a replica that may have them has not answered. */
  readonly force?: boolean | undefined
  readonly print: Print
}

/**
 * Prints the damaged offsets in the logs of a node, and gives them up if `execute` is set. It reads all logs of a
 * stopped node. Of a running node it knows the damage that the node has found, and the node gives that up.
 *
 * @throws ConfigError if `execute` is set, and damage remains that other replicas may be able to repair
 */
export async function acceptStorageLoss(system: Omit<System, 'network'>, options: AcceptLossOptions): Promise<void> {
  const { config, topic, partition } = options
  const environment = createLogEnvironment(system, silentLogger)
  const optionsOf = (dir: string) => ({ environment, dir, config: defaultsOf(topicConfig) })
  const isWanted = (log: TopicPartition) =>
    log.topic === (topic ?? log.topic) && log.partition === (partition ?? log.partition)
  const locked: LogDir[] = []
  const logs: DamagedLog[] = []
  try {
    for (const path of storageDirs(config).flatMap((one) => ownDirs(resolve(one)))) {
      if (!system.disk.exists(join(path, META_FILE)))
        throw new ConfigError(`${path} has no ${META_FILE}: name the data directory of a node or of a local cluster.`)
      const dir = lockUnlessUsed(system.disk, path)
      if (dir === undefined) {
        logs.push(...logsOfRunningNode(system, path, isWanted))
        continue
      }
      locked.push(dir)
      const stored = findLogs(dir, { environment, optionsOf, onMissing() {}, onDeleted() {} }).filter(isWanted)
      logs.push(...stored.map((log) => examined(log, dir.meta?.nodeId)))
    }
    if (logs.length === 0 && topic !== undefined)
      throw new ConfigError(`This node has no log of ${topic}${partition === undefined ? '' : `-${partition}`}.`)
    await settle(logs, options)
  } finally {
    for (const dir of locked) dir.release()
  }
}

function lockUnlessUsed(disk: Disk, path: string): LogDir | undefined {
  try {
    return new LogDir(disk, path, silentLogger)
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ELOCKED') return undefined
    throw error
  }
}

function examined(log: LogOptions, nodeId: number | null | undefined): DamagedLog {
  const verdict = examineLog(log)
  const isAlone = verdict.unanswered?.[0] === nodeId
  return {
    dir: log.dir,
    isRunning: false,
    ranges: verdict.ranges.filter(({ isKnown, mayBeCompacted }) => isKnown || !mayBeCompacted),
    ...answersIn(verdict.unanswered, nodeId),
    settleEnd: (options) => settleEnd(log, verdict, options),
    giveUp: (ranges) => giveUp(log, ranges, isAlone),
  }
}

async function settle(logs: readonly DamagedLog[], { execute, force, print }: AcceptLossOptions): Promise<void> {
  const mayProceed = ({ unanswered, isRunning, wouldMix }: DamagedLog) =>
    unanswered?.length === 0 || (isRunning ? wouldMix : force)
  const plans = logs.map((log) => {
    const accepted = execute && mayProceed(log) ? log.ranges.filter(({ isKnown }) => isKnown) : []
    return { log, accepted, left: log.ranges.filter((range) => !accepted.includes(range)) }
  })
  const ends = plans.filter(({ log, left }) => log.settleEnd?.({ execute: execute && left.length === 0, print }))
  if (logs.every(({ ranges }) => ranges.length === 0)) return print(noDamage(logs, ends.length > 0))
  const done = plans.filter(({ accepted }) => accepted.length > 0)
  await giveUpAll(done, print)
  const open = plans.filter(({ left }) => left.length > 0)
  for (const { log, left } of open)
    for (const { start, end, file, isKnown } of left) {
      const state = isKnown
        ? log.wouldMix
          ? `would be ${MIXED}`
          : 'would be lost'
        : 'are damaged, and the node has not tried to repair them'
      print(`${basename(log.dir)}: offsets ${start} to ${end - 1} ${state} (${file})`)
    }
  if (open.length === 0) return
  const rest = open.map(({ log }) => log)
  const next = `${done.length > 0 ? 'Other damage remains.' : 'Nothing was changed.'} ${nextStep(rest, mayProceed)}`
  if (execute) throw new ConfigError(next)
  print(next)
}

function noDamage(logs: readonly DamagedLog[], hasLostEnds: boolean): string {
  if (logs.some(({ isRunning }) => isRunning))
    return 'The running node knows of no damaged records. odradek scrub makes it read all its logs.'
  return `No ${hasLostEnds ? 'other ' : ''}records are damaged. Logs checked: ${logs.length}.`
}

async function giveUpAll(plans: readonly { log: DamagedLog; accepted: Offsets[] }[], print: Print): Promise<void> {
  const run = async ({ log, accepted }: (typeof plans)[number]): Promise<void> => {
    await log.giveUp(accepted)
    for (const { start, end } of accepted)
      print(
        `${basename(log.dir)}: offsets ${start} to ${end - 1} are ${log.wouldMix && log.isRunning ? MIXED : 'given up'}`,
      )
  }
  const stopped = plans.filter(({ log }) => !log.isRunning)
  for (const plan of stopped) await run(plan)
  await Promise.all(plans.filter(({ log }) => log.isRunning).map(run))
  if (plans.length > 0)
    print(`${stopped.length > 0 ? 'Start the node. ' : ''}Readers now pass these offsets without an error.`)
}

function nextStep(logs: readonly DamagedLog[], mayProceed: (log: DamagedLog) => unknown): string {
  if (logs.some(({ ranges }) => ranges.some(({ isKnown }) => !isKnown)))
    return 'First start the node and run odradek scrub, which repairs what other replicas have.'
  if (logs.some((log) => log.wouldMix && !mayProceed(log)))
    return 'Another replica has these records. Start this node, run odradek scrub, and repeat the command while the node runs.'
  const waits = logs
    .filter((log) => !mayProceed(log))
    .map(
      ({ dir, unanswered: ids }) =>
        `${ids ? `broker ${ids.join(', ')} has not answered` : 'no replica was asked'} for ${basename(dir)}`,
    )
  if (waits.length === 0 && logs.some(({ wouldMix }) => wouldMix))
    return 'If no replica with the whole log can be started, repeat the command with --execute.'
  if (waits.length === 0) return 'If no other replica has these records, repeat the command with --execute.'
  const how = logs.some(({ isRunning }) => isRunning) ? 'stop this node and add --force' : 'add --force'
  return `A replica may still have these records: ${waits.join('; ')}. Start this node and the other replicas, and run odradek scrub. If they are gone for good, ${how}.`
}

/**
 * A lost end of a replicated log needs no empty batches, since its offsets are used again. Accepting it only ends its
 * report. Returns whether the log has a lost end.
 */
function settleEnd(
  { environment, dir }: LogOptions,
  { missingEnd, lost, behindTear, endOffset }: Verdict,
  { execute, print }: Pick<AcceptLossOptions, 'execute' | 'print'>,
): boolean {
  const tell = ({ start, end }: Offsets, state: string) =>
    print(`${basename(dir)}: offsets ${start} to ${end - 1} ${state}`)
  if (missingEnd) tell(missingEnd, 'are missing at the end of the log; start the node, which looks for another replica')
  for (const offsets of lost)
    tell(offsets, `were lost; ${execute ? 'this is no longer reported' : '--execute ends that report'}`)
  if (behindTear.length > 0)
    print(`${basename(dir)}: a torn write ends the log at offset ${endOffset}; a start sets the later records aside`)
  if (execute && lost.length > 0) {
    const losses = new LostEnds({ disk: environment.disk, dir, isClosed: false }, environment.logger)
    losses.load(new Set([SIDE_FILES.losses.name]))
    losses.acknowledge()
  }
  return missingEnd !== undefined || lost.length > 0
}

async function giveUp(options: LogOptions, accepted: readonly Offsets[], isAlone: boolean): Promise<void> {
  const log = await Log.openAsync(options)
  try {
    await (isAlone ? acceptLossAlone(log, accepted, options.environment.clock.wallMs()) : acceptLoss(log, accepted))
    const left = log.damage.ranges.find((range) => isAmong(range, accepted))
    if (left !== undefined) throw new ConfigError(`${log.dir} is still damaged at offset ${left.start}.`)
    await log.close()
  } finally {
    log.abandon()
  }
}
