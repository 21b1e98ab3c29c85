import { basename, join, resolve } from 'node:path'
import { defaultsOf } from '../../base/config.ts'
import { silentLogger } from '../../base/logger.ts'
import type { System } from '../../base/ports.ts'
import { acceptLoss } from '../../log/damage/accept-loss.ts'
import { findStoredDamage } from '../../log/damage/stored-damage.ts'
import { createLogEnvironment } from '../../log/environment.ts'
import { Log, type LogOptions } from '../../log/log.ts'
import { LogDir, META_FILE } from '../../log/log-dir.ts'
import { findLogs } from '../../log/stored-logs.ts'
import { topicConfig } from '../../log/topic-config.ts'
import { type BrokerConfig, ConfigError } from '../config/config.ts'
import { storageDirs } from './format-storage.ts'

export interface AcceptLossOptions {
  readonly config: BrokerConfig
  readonly topic?: string | undefined
  readonly partition?: number | undefined
  readonly execute: boolean
  readonly print: (line: string) => void
}

/**
 * Prints the damaged offsets in the logs of a stopped node, and gives them up if `execute` is set.
 *
 * @throws DiskError ELOCKED if the node is running
 */
export async function acceptStorageLoss(system: Omit<System, 'network'>, options: AcceptLossOptions): Promise<void> {
  const { config, topic, partition, execute, print } = options
  const environment = createLogEnvironment(system, silentLogger)
  const optionsOf = (dir: string) => ({ environment, dir, config: defaultsOf(topicConfig) })
  const isWanted = (log: LogOptions) =>
    log.topic === (topic ?? log.topic) && log.partition === (partition ?? log.partition)
  const locked: LogDir[] = []
  try {
    for (const dir of storageDirs(config).map((one) => resolve(one))) {
      if (!system.disk.exists(join(dir, META_FILE)))
        throw new ConfigError(`${dir} has no ${META_FILE}: name the data directory of one node.`)
      locked.push(new LogDir(system.disk, dir, silentLogger))
    }
    const logs = locked
      .flatMap((dir) => findLogs(dir, { environment, optionsOf, onMissing() {}, onDeleted() {} }))
      .filter(isWanted)
    if (logs.length === 0 && topic !== undefined)
      throw new ConfigError(`This node has no log of ${topic}${partition === undefined ? '' : `-${partition}`}.`)
    let count = 0
    for (const log of logs) count += execute ? await giveUp(log, print) : plan(log, print)
    if (count === 0) print(`No damage lies between valid records. Logs checked: ${logs.length}.`)
    else if (execute) print('Start the node. Readers now pass these offsets without an error.')
    else print('Nothing was changed. If no other replica has these records, repeat the command with --execute.')
  } finally {
    for (const dir of locked) dir.release()
  }
}

function plan(log: LogOptions, print: AcceptLossOptions['print']): number {
  const ranges = findStoredDamage(log)
  for (const { start, end, file, isKnown } of ranges) {
    print(`${basename(log.dir)}: offsets ${start} to ${end - 1} would be lost (${file})`)
    if (!isKnown)
      print(`  The node has not asked other replicas for them yet. It does when a client reads offset ${start}.`)
  }
  return ranges.length
}

async function giveUp(options: LogOptions, print: AcceptLossOptions['print']): Promise<number> {
  if (findStoredDamage(options).length === 0) return 0
  const log = await Log.openAsync(options)
  try {
    await log.repair.examineAll()
    const lost = log.damage.ranges.filter(({ mayBeCompacted }) => !mayBeCompacted)
    await acceptLoss(log)
    if (log.holeOffset !== undefined) throw new ConfigError(`${log.dir} is still damaged at offset ${log.holeOffset}.`)
    await log.close()
    for (const { start, end } of lost) print(`${basename(log.dir)}: offsets ${start} to ${end - 1} are given up`)
    return lost.length
  } finally {
    log.abandon()
  }
}
