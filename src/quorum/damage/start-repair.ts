import path from 'node:path'
import type { Offset } from '../../base/brand.ts'
import { type Disk, DiskError } from '../../base/disk.ts'
import { LOG_SUFFIX, segmentFile } from '../../log/file-names.ts'
import type { LogEnvironment } from '../../log/shared/environment.ts'
import type { CutFile } from '../../log/shared/set-aside-writer.ts'
import { WHOLE } from '../../raft/standing.ts'
import { QuorumError } from '../quorum-error.ts'
import { renewDerived } from './derived-files.ts'
import { type Diagnosis, diagnose } from './diagnosis.ts'
import { type DamageReport, damageText, type MetadataDamage } from './metadata-damage.ts'
import type { ProgressStore } from './progress-store.ts'
import { readPart, type SegmentFile, type Survey, surveyLog } from './survey.ts'

export interface RepairOptions {
  readonly environment: LogEnvironment
  readonly isController: boolean
  /** Whether the configuration names other controllers. */
  readonly hasOtherControllers: boolean
  /** Whether the node has partition data, which proves that it has had committed metadata. */
  readonly hasPartitions?: boolean
  readonly whyEmpty?: string | undefined
  /** The command that rebuilds the quorum from this node. */
  readonly recoverCommand: string
}

export interface Examined {
  readonly survey: Survey
  readonly diagnosis: Diagnosis
  /** True for a controller without a log, and without a record of one. */
  readonly isBlank: boolean
  readonly loss: MetadataDamage | undefined
}

export const hasMetadata = ({ runs, snapshot }: Survey): boolean => runs.length + snapshot.endOffset > 0

/** Finds out what the metadata log in `dir` has and has lost. Changes nothing. */
export function examine(
  dir: string,
  options: Pick<RepairOptions, 'environment' | 'isController' | 'hasPartitions' | 'whyEmpty'>,
  progress: ProgressStore,
  { skipsCovered = false } = {},
): Examined {
  const { environment, isController, hasPartitions } = options
  const { standing, synced } = progress.current
  const isKnown = progress.found === 'intact' && standing.kind !== 'new'
  const survey = surveyLog(environment.disk, dir, synced, { skipsCovered })
  const diagnosis = diagnose(dir, survey, isKnown ? synced : undefined)
  if (survey.verifiedFrom > 0 && !isSampleEnough(survey, diagnosis)) return examine(dir, options, progress)
  const isBlank = isController && diagnosis.end.endOffset === 0 && !isKnown && standing.kind !== 'forgetful'
  const emptied = { file: dir, reason: options.whyEmpty ?? 'it is empty, although the node has partitions', start: 0 }
  return { survey, diagnosis, isBlank, loss: diagnosis.loss ?? (isBlank && hasPartitions ? emptied : undefined) }
}

/** A sample is enough if nothing but a torn write is amiss, and the log will not end in a sampled segment. */
function isSampleEnough({ runs, segments, verifiedFrom }: Survey, { kept, loss, covered }: Diagnosis): boolean {
  if (loss !== undefined || covered !== undefined || kept[0] !== runs[0]) return false
  const { endOffset } = kept.at(-1)!
  const isEmptyEnd = ({ baseOffset, sizeBytes }: SegmentFile) => baseOffset === endOffset && sizeBytes === 0
  return endOffset > verifiedFrom || segments.some(isEmptyEnd)
}

interface Records {
  readonly progress: ProgressStore
  readonly damage: DamageReport
}

/**
 * Leaves an intact snapshot and a log without gaps in `dir`, and sets the rest aside. A controller that loses synced
 * records by this is marked as forgetful before any file changes (ADR 24).
 *
 * @returns the offset from which the log must rebuild its indexes
 * @throws QuorumError if records are lost that no other node can have. Nothing has changed then.
 * @throws QuorumError if a forgetful controller has no space to set records aside
 */
export function repairAtStart(dir: string, options: RepairOptions, { progress, damage }: Records): Offset {
  const { environment, isController, hasPartitions } = options
  const { standing } = progress.current
  const examined = examine(dir, options, progress, { skipsCovered: true })
  const { survey, diagnosis, isBlank, loss } = examined
  ensureNothingLost(dir, examined, progress, options)

  report(damage, survey, { ...diagnosis, loss })
  if (progress.found === 'damaged') {
    environment.logger.warn('a side file is unreadable or has a wrong checksum; writing it anew', {
      file: progress.path,
    })
    environment.disk.remove(progress.path)
  }
  if (loss && isController) {
    const formerEnd = standing.kind === 'whole' ? diagnosis.formerEnd : undefined
    progress.setStanding({ kind: 'forgetful', formerEnd }, damageText(loss))
  } else if (isBlank && hasPeers(survey, options)) progress.assume({ standing: { kind: 'new' } })
  else if (standing.kind === 'new') progress.assume({ standing: WHOLE })
  adjustProgress(progress, diagnosis, hasPartitions === true)
  // The standing decides, because at the next start the same damage looks like a torn write.
  const mustKeep = isController && progress.current.standing.kind === 'forgetful'
  cut(environment, dir, survey, { ...diagnosis, mustKeep })
  renewDerived(environment.disk, dir, survey)
  return survey.verifiedFrom
}

function report(damage: DamageReport, { damagedSnapshots }: Survey, { covered, loss }: Diagnosis): void {
  for (const snapshot of damagedSnapshots) if (snapshot !== loss) damage.add(snapshot, 'set aside')
  if (covered) damage.add(covered, 'set aside; a snapshot has these records')
  if (loss) damage.add(loss, 'set aside; the node copies the log again, and does not vote until then')
}

function adjustProgress(progress: ProgressStore, { kept: [run], end }: Diagnosis, hasPartitions: boolean): void {
  if (progress.current.synced.endOffset > end.endOffset) progress.save({ synced: end })
  if (progress.found === 'intact' || !hasPartitions || run?.startOffset !== 0) return
  // Without a record of the commits, the partitions prove at least that the first batch was committed.
  const { epoch, endOffset, timestamp } = run.first
  progress.assume({ committed: { epoch, endOffset, timestamp } })
}

const hasPeers = ({ voters }: Survey, { hasOtherControllers }: RepairOptions): boolean =>
  hasOtherControllers || (voters?.length ?? 0) > 1

/** @throws QuorumError if records are lost that no other node can have */
export function ensureNothingLost(
  dir: string,
  { loss, survey }: Examined,
  { abstention, current }: ProgressStore,
  options: RepairOptions,
): void {
  const { isController, recoverCommand } = options
  if (!isController || (hasPeers(survey, options) && current.standing.kind !== 'recovered')) return
  if (loss !== undefined && current.standing.kind === 'recovered')
    throw new QuorumError(
      `odradek storage recover did not finish, or its result is damaged (${loss.file}): run "${recoverCommand}"`,
    )
  const problem = loss ? damageText(loss) : abstention
  if (problem === undefined) return
  if (loss !== undefined && loss.reason === options.whyEmpty) throw new QuorumError(`${loss.reason}.`)
  const recovery = hasMetadata(survey) ? `, or run "${recoverCommand}", which shows what can be saved` : ''
  throw new QuorumError(
    `${problem}. No other controller has a copy. Restore the directory from a backup${recovery}. ` +
      `Removing ${path.dirname(dir)} gives a fresh broker without data.`,
  )
}

/** Reduces the files to the runs that are kept. A crash at any step leaves those runs in the directory. */
function cut(
  { disk, setAside }: LogEnvironment,
  dir: string,
  survey: Survey,
  diagnosis: Diagnosis & { mustKeep: boolean },
): void {
  const { end, loss, covered, mustKeep } = diagnosis
  const segments = survey.segments.toReversed().flatMap((segment) => separate(disk, segment, diagnosis) ?? [])
  const snapshots = survey.damagedSnapshots.map(({ file }) => ({ file, baseOffset: 0, name: path.basename(file) }))
  const files: CutFile[] = [...snapshots, ...segments]
  if (files.length === 0) return
  const start = Math.min(end.endOffset, ...files.flatMap(({ baseOffset, copy }) => (copy ? [] : baseOffset)))
  const reason = loss ? 'refetched' : covered || snapshots.length > 0 ? 'outdated' : 'unconfirmed'
  const filled = files.filter(({ file }) => disk.stat(file)!.size > 0)
  const records = { start, end: Math.max(start, survey.runs.at(-1)?.endOffset ?? 0), reason } as const
  const isKept = filled.length === 0 || setAside.keep(dir, records, filled) !== undefined
  if (mustKeep && !isKept)
    throw new QuorumError(
      `cannot set aside the damaged part of ${dir}: the disk is full. Free some space and start again.`,
    )
  for (const { file, copy } of files) {
    if (copy) shorten(disk, file, copy.from)
    else disk.remove(file)
  }
  disk.syncDir(dir)
}

/** Returns the part of a segment that must go. If that is its beginning, the rest is first saved as a new segment. */
function separate(disk: Disk, segment: SegmentFile, { kept, end }: Diagnosis): CutFile | undefined {
  const { file, baseOffset, sizeBytes } = segment
  const runs = kept.filter((run) => run.segment === segment)
  if (runs.length === 0) return sizeBytes === 0 && baseOffset === end.endOffset ? undefined : { file, baseOffset }
  const [{ from, startOffset }, { to }] = [runs[0]!, runs.at(-1)!]
  if (from === 0) return to === sizeBytes ? undefined : { file, baseOffset, copy: { from: to, to: sizeBytes } }
  const rest = readPart(disk, segment, from, to - from)
  if (!segment.isReadable) throw new DiskError('EIO', `cannot read ${file}`)
  disk.replaceFile(segmentFile(path.dirname(file), startOffset, LOG_SUFFIX), rest, { sync: true })
  return startOffset === baseOffset ? undefined : { file, baseOffset }
}

function shorten(disk: Disk, name: string, size: number): void {
  const file = disk.open(name)
  try {
    file.truncate(size)
    file.sync()
  } finally {
    file.close()
  }
}
