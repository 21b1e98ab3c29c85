import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { ControlType } from '../../protocol/records/control.ts'
import { defaultsOf } from '../../src/base/config.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { createLogEnvironment, type LogEnvironment } from '../../src/log/shared/environment.ts'
import type { MetadataImage } from '../../src/metadata/image.ts'
import { record } from '../../src/metadata/record.ts'
import { encodeControls, encodeRecords } from '../../src/quorum/batches.ts'
import { quorumConfig } from '../../src/quorum/config.ts'
import { ProgressStore } from '../../src/quorum/damage/progress-store.ts'
import { type Survey, surveyLog } from '../../src/quorum/damage/survey.ts'
import { MetadataLog, metadataLogDir } from '../../src/quorum/metadata-log.ts'
import { encodeSnapshot, type SnapshotContent, snapshotName } from '../../src/quorum/snapshot.ts'
import { createMemorySystem, type MemorySystem } from '../../src/testing/memory-system.ts'

export const idOf = (name: string): string => Buffer.alloc(16, name).toString('base64url')

export const namesIn = (image: MetadataImage): string => [...image.topics.byName.keys()].sort().join('')

export const removal = (name: string): MetadataRecord => record('RemoveTopicRecord', 0, { topicId: idOf(name) })

export const partition = (name: string, change: object = {}): MetadataRecord =>
  record('PartitionRecord', 2, {
    topicId: idOf(name),
    partitionId: 0,
    replicas: [1, 2, 3],
    isr: [2, 1],
    addingReplicas: [],
    removingReplicas: [],
    leader: 2,
    leaderEpoch: 4,
    partitionEpoch: 5,
    directories: [],
    ...change,
  })

export const registration = (incarnation: string, brokerEpoch: bigint, change: object = {}): MetadataRecord =>
  record('RegisterBrokerRecord', 0, {
    brokerId: 1,
    incarnationId: idOf(incarnation),
    brokerEpoch,
    endPoints: [],
    features: [],
    rack: null,
    ...change,
  })

const LEADER_CHANGE = { version: 0, leaderId: 1, voters: [], grantingVoters: [] }

/** Writes the files of a stopped node's metadata log, with one batch for each offset. */
export class LogFiles {
  readonly system: MemorySystem
  readonly disk: MemorySystem['disk']
  readonly environment: LogEnvironment
  readonly dir: string
  readonly logDir: string

  constructor(system = createMemorySystem(1), dir = '/meta') {
    this.system = system
    this.disk = system.disk
    this.environment = createLogEnvironment(system, silentLogger)
    this.dir = dir
    this.logDir = metadataLogDir(dir)
    this.disk.makeDir(this.logDir)
  }

  /** A number among the entries is the control batch that begins that epoch. Returns the path. */
  segment(start: number, entries: readonly (MetadataRecord | number)[], { epoch = 1, timestamp = 7 } = {}): string {
    let leaderEpoch = epoch
    const batches = entries.map((entry, index) => {
      if (typeof entry === 'number') leaderEpoch = entry
      const place = { baseOffset: start + index, leaderEpoch, timestamp }
      return typeof entry === 'number'
        ? encodeControls([{ type: ControlType.LEADER_CHANGE, value: LEADER_CHANGE }], place)
        : encodeRecords([entry], place)
    })
    return this.write(`${String(start).padStart(20, '0')}.log`, Buffer.concat(batches))
  }

  snapshot(offset: number, records: readonly MetadataRecord[], change: Partial<SnapshotContent> = {}): string {
    const content = { records, voters: undefined, lastTimestamp: 7, nowMs: 7, epoch: 1, ...change }
    return this.write(snapshotName({ offset, epoch: content.epoch }), encodeSnapshot(content))
  }

  write(name: string, content: Buffer | string): string {
    this.disk.replaceFile(`${this.logDir}/${name}`, content, { sync: true })
    return `${this.logDir}/${name}`
  }

  get progress(): ProgressStore {
    return new ProgressStore(this.environment, this.logDir)
  }

  get survey(): Survey {
    return surveyLog(this.disk, this.logDir, { epoch: 0, endOffset: 0 })
  }

  open(): MetadataLog {
    const { environment, dir } = this
    return new MetadataLog({
      environment,
      dir,
      config: defaultsOf(quorumConfig),
      isController: true,
      hasOtherControllers: true,
    })
  }
}
