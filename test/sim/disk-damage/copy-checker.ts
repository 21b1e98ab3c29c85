import { unlessFailed } from '../../../src/base/disk.ts'
import { CHECKPOINTS } from '../../../src/log/dirs/stored-dir.ts'
import { recordedTopicIds } from '../../../src/log/dirs/topic-ids.ts'
import { PARTITION_METADATA_FILE } from '../../../src/log/file-names.ts'
import type { MemoryDisk } from '../../../src/testing/memory-disk.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'
import type { CommitChecker } from './commit-checker.ts'
import { ReferenceLog } from './reference-log.ts'
import { Census, DATA_DIR, logOfSegment, METADATA_LOG, recordsIn, type StoredRecord } from './stored-records.ts'
import type { Undecidable } from './undecidable.ts'

type Commits = Pick<CommitChecker, 'logs' | 'awaitingCommit'>

const HOLDS_RECORDS = /(\.log(\.swap|\.salvaged)?|\d\.checkpoint|-\d+)$/
const ABSTAIN_FILE = `${DATA_DIR}/${METADATA_LOG}/quorum-abstain`

/**
 * Checks, whenever a node has cut, removed or renamed a file, that each committed record is still intact in the log of
 * some node. A copy that is set aside and reported is enough only after an undecidable election, and for
 * metadata that an abstaining voter keeps for `odradek storage recover`.
 */
export class CopyChecker implements Checker {
  readonly #world: World
  readonly #commits: Commits
  readonly #undecidable: Undecidable
  readonly #census = new Census()
  /** The logs to check, each with the operation that makes it necessary. */
  readonly #changed = new Map<ReferenceLog, string>()
  readonly #reports: { readonly node: SimNode; readonly line: string }[] = []

  constructor(world: World, commits: Commits, undecidable: Undecidable) {
    const { logs } = commits
    this.#world = world
    this.#commits = commits
    this.#undecidable = undecidable
    world.onDiskOperation = ({ host }, { kind, path }) => {
      if ((kind !== 'truncate' && kind !== 'remove' && kind !== 'rename') || !HOLDS_RECORDS.test(path)) return
      for (const log of logs.values()) if (path.includes(log.name)) this.#changed.set(log, `${kind} ${host}:${path}`)
    }
    world.eventReaders.push(({ node, event, fields }) => {
      if (event === 'loss-set-aside' || event === 'precaution-set-aside')
        this.#reports.push({ node, line: Object.values(fields).join(' ') })
    })
  }

  check(): void {
    for (const [log, operation] of this.#changed) this.#checkLog(log, operation)
    this.#changed.clear()
  }

  checkAll(): void {
    for (const log of this.#commits.logs.values()) this.#checkLog(log, 'the last step')
  }

  /** Returns the committed records that none of the disks has intact in its log. */
  missing(log: Pick<ReferenceLog, 'name' | 'records'>, disks: readonly MemoryDisk[]): StoredRecord[] {
    let left = log.records
    for (const disk of disks) {
      if (left.length === 0) break
      const holds = this.#census.inLog(disk, log.name)
      left = left.filter((record) => !holds(record))
    }
    return left
  }

  /**
   * Returns whether the node's disk may become `after`: each record that is committed, or about to be, must keep
   * an intact copy if it has one. One node must also keep the whole metadata log, since voters do not piece a log together.
   * A copy counts only on a disk that still has its topic id, and not behind a torn roll.
   */
  allows(node: SimNode, after: MemoryDisk): boolean {
    const others = this.#world.nodes.filter((other) => other !== node).map(({ disk }) => disk)
    return [...this.#commits.logs.values()].every((log) => {
      const { name } = log
      const disks = [...others, after].filter((disk) => name === METADATA_LOG || this.#hasTopicId(disk, name))
      if (name === METADATA_LOG && disks.every((disk) => this.missing(log, [disk]).length > 0)) return false
      const copies = disks.map((disk) => this.#census.beforeTornRoll(disk, name))
      const records = [...log.records, ...this.#commits.awaitingCommit(name)]
      const missing = records.filter((record) => !copies.some((holds) => holds(record)))
      return missing.length === 0 || !missing.some(this.#census.inLog(node.disk, name))
    })
  }

  #hasTopicId(disk: MemoryDisk, name: string): boolean {
    const textOf = (file: string) => unlessFailed('', () => disk.readFile(`${DATA_DIR}/${file}`).toString())
    return (
      /topic_id: [\w-]{22}/.test(textOf(`${name}/${PARTITION_METADATA_FILE}`)) ||
      recordedTopicIds(textOf(CHECKPOINTS.topicId).split('\n')).has(name) ||
      this.missing(this.#commits.logs.get(METADATA_LOG) ?? new ReferenceLog(METADATA_LOG), [disk]).length === 0
    )
  }

  /**
   * After an undecidable case the reference log stops growing. Only the disks then know the newer values of a key, and
   * how the open transactions have ended, so each disk continues a copy of it from where the two differ.
   */
  #continued(log: ReferenceLog): ReferenceLog[] {
    if (!log.isCompacted || !this.#undecidable.hasHappened) return []
    return this.#world.nodes.map(({ disk }) => {
      const segments = disk.paths().filter((path) => logOfSegment(path) === log.name)
      const stored = segments.flatMap((path) => recordsIn(disk.peek(path))).sort((one, two) => one.offset - two.offset)
      const own = stored.filter(({ offset, id }) => log.at(offset)?.id !== id)
      const fork = own[0]?.offset ?? log.end
      const copy = new ReferenceLog(log.name)
      for (const record of [...log.records.filter(({ offset }) => offset < fork), ...own])
        if (record.offset >= copy.end) copy.add(record)
      return copy
    })
  }

  #checkLog(log: ReferenceLog, operation: string): void {
    const { nodes } = this.#world
    const logs = [log, ...this.#continued(log)]
    const gone = this.missing(
      log,
      nodes.map(({ disk }) => disk),
    ).filter((record) => logs.every((one) => one.at(record.offset) !== record || one.isNeeded(record)))
    if (gone.length === 0) return
    const holds = nodes.map(({ disk }) => this.#census.anywhere(disk, log.name))
    for (const record of gone) {
      const keepers = nodes.filter((_, index) => holds[index]!(record))
      const what = () => `${log.name}: offset ${record.offset}, after ${operation}`
      must(keepers.length > 0, 'the last intact copy is destroyed', what)
      const awaitsRecovery = log.name === METADATA_LOG && keepers.some(({ disk }) => disk.exists(ABSTAIN_FILE))
      must(
        awaitsRecovery || this.#undecidable.excuses(log, record.offset),
        'the last intact copy is set aside without need',
        what,
      )
      const isReported = this.#reports.some(({ node, line }) => keepers.includes(node) && line.includes(log.name))
      must(isReported, 'the last intact copy is set aside without a report', what)
    }
  }
}
