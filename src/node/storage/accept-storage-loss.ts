import { basename, join, resolve } from 'node:path'
import type { Offsets } from '../../../protocol/offsets.ts'
import { defaultsOf } from '../../base/config.ts'
import { silentLogger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { LogDir, META_FILE } from '../../log/dirs/log-dir.ts'
import { findLogs } from '../../log/dirs/stored-logs.ts'
import { SIDE_FILES } from '../../log/file-names.ts'
import { Log, type LogOptions } from '../../log/log.ts'
import { acceptLoss } from '../../log/operations/repair/accept-loss.ts'
import { createLogEnvironment } from '../../log/shared/environment.ts'
import { LostEnds } from '../../log/state/damage/lost-ends.ts'
import { examineLog, type Verdict } from '../../log/state/load/examine.ts'
import { topicConfig } from '../../log/topic-config.ts'
import { type BrokerConfig, ConfigError } from '../config/config.ts'
import { ownDirs } from './data-dirs.ts'
import { storageDirs } from './format-storage.ts'

export interface AcceptLossOptions {
  readonly config: BrokerConfig
  readonly topic?: string | undefined
  readonly partition?: number | undefined
  readonly execute: boolean
  /** Gives records up although a replica that may have them has not answered. */
  readonly force?: boolean | undefined
  readonly print: (line: string) => void
}

/**
 * Prints the damaged offsets in the logs of a stopped node, and gives them up if `execute` is set.
 *
 * @throws ConfigError if `execute` is set, and the node has not yet asked other replicas for some of the offsets
 * @throws DiskError ELOCKED if the node is running
 */
export async function acceptStorageLoss(system: Omit<System, 'network'>, options: AcceptLossOptions): Promise<void> {
  const { config, topic, partition } = options
  const environment = createLogEnvironment(system, silentLogger)
  const optionsOf = (dir: string) => ({ environment, dir, config: defaultsOf(topicConfig) })
  const isWanted = (log: LogOptions) =>
    log.topic === (topic ?? log.topic) && log.partition === (partition ?? log.partition)
  const locked: LogDir[] = []
  try {
    for (const dir of storageDirs(config).flatMap((one) => ownDirs(resolve(one)))) {
      if (!system.disk.exists(join(dir, META_FILE)))
        throw new ConfigError(`${dir} has no ${META_FILE}: name the data directory of a node or of a local cluster.`)
      locked.push(new LogDir(system.disk, dir, silentLogger))
    }
    const logs = locked
      .flatMap((dir) => findLogs(dir, { environment, optionsOf, onMissing() {}, onDeleted() {} }))
      .filter(isWanted)
    if (logs.length === 0 && topic !== undefined)
      throw new ConfigError(`This node has no log of ${topic}${partition === undefined ? '' : `-${partition}`}.`)
    await settle(logs, options)
  } finally {
    for (const dir of locked) dir.release()
  }
}

async function settle(logs: readonly LogOptions[], { execute, force, print }: AcceptLossOptions): Promise<void> {
  const verdicts = logs.map((log) => ({ log, ...examineLog(log) }))
  const ranges = verdicts.flatMap(({ log, ranges }) =>
    ranges.filter(({ isKnown, mayBeCompacted }) => isKnown || !mayBeCompacted).map((range) => ({ ...range, log })),
  )
  const ends = verdicts.filter(({ missingEnd, lost }) => missingEnd !== undefined || lost.length > 0)
  const damaged = new Set(ranges.map(({ log }) => log))
  const isAllKnown = ranges.every(({ isKnown }) => isKnown)
  const unanswered = verdicts.flatMap(({ log, unanswered: ids }) => {
    if (force || !damaged.has(log) || ids?.length === 0) return []
    return `${ids ? `broker ${ids.join(', ')} has not answered` : 'no replica was asked'} for ${basename(log.dir)}`
  })
  const proceeds = execute && isAllKnown && unanswered.length === 0
  for (const verdict of ends) settleEnd(verdict.log, verdict, { execute: proceeds, print })
  for (const { log, behindTear, endOffset } of verdicts)
    if (behindTear.length > 0)
      print(
        `${basename(log.dir)}: a torn write ends the log at offset ${endOffset}; a start quarantines the later records`,
      )
  if (ranges.length === 0)
    return print(`No ${ends.length > 0 ? 'other ' : ''}records are damaged. Logs checked: ${logs.length}.`)
  if (proceeds) {
    for (const log of damaged) await giveUp(log, print)
    return print('Start the node. Readers now pass these offsets without an error.')
  }
  for (const { log, start, end, file, isKnown } of ranges) {
    const state = isKnown ? 'would be lost' : 'are damaged, and the node has not tried to repair them'
    print(`${basename(log.dir)}: offsets ${start} to ${end - 1} ${state} (${file})`)
  }
  const next =
    isAllKnown && unanswered.length > 0
      ? `A replica may still have these records: ${unanswered.join('; ')}. Start this node and the other replicas, and run odradek scrub. If they are gone for good, add --force.`
      : isAllKnown
        ? 'If no other replica has these records, repeat the command with --execute.'
        : 'First start the node and run odradek scrub, which repairs what other replicas have.'
  if (execute) throw new ConfigError(`Nothing was changed. ${next}`)
  print(`Nothing was changed. ${next}`)
}

/** A lost end needs no empty batches, since its offsets are used again. Accepting it only ends its report. */
function settleEnd(
  { environment, dir }: LogOptions,
  { missingEnd, lost }: Verdict,
  { execute, print }: Pick<AcceptLossOptions, 'execute' | 'print'>,
): void {
  const tell = ({ start, end }: Offsets, state: string) =>
    print(`${basename(dir)}: offsets ${start} to ${end - 1} ${state}`)
  if (missingEnd) tell(missingEnd, 'are missing at the end of the log; the node goes on without them, or fetches them')
  for (const offsets of lost)
    tell(offsets, `were lost; ${execute ? 'this is no longer reported' : '--execute ends that report'}`)
  if (!execute || lost.length === 0) return
  const losses = new LostEnds({ disk: environment.disk, dir, isClosed: false }, environment.logger)
  losses.load(new Set([SIDE_FILES.losses.name]))
  losses.acknowledge()
}

async function giveUp(options: LogOptions, print: AcceptLossOptions['print']): Promise<void> {
  const log = await Log.openAsync(options)
  try {
    const lost = log.damage.ranges.filter(({ mayBeCompacted }) => !mayBeCompacted)
    await acceptLoss(log)
    if (log.repair.holeOffset !== undefined)
      throw new ConfigError(`${log.dir} is still damaged at offset ${log.repair.holeOffset}.`)
    await log.close()
    for (const { start, end } of lost) print(`${basename(log.dir)}: offsets ${start} to ${end - 1} are given up`)
  } finally {
    log.abandon()
  }
}
