import { decodeSegmentRecord, SEGMENT_STATE } from '../../../protocol/tiered/index.ts'
import { REMOTE_METADATA_TOPIC } from '../../../src/metadata/topic-names.ts'
import type { CommitChecker } from '../disk-damage/commit-checker.ts'
import { PLAIN_TOPIC } from '../disk-damage/plan.ts'
import type { ReferenceLog } from '../disk-damage/reference-log.ts'
import { recordsIn } from '../disk-damage/stored-records.ts'
import type { SimNode } from '../sim-node.ts'
import { must } from '../violation.ts'
import type { Checker, World } from '../world.ts'
import { RETAINED_RECORDS } from './plan.ts'

const { COPY_STARTED, COPY_FINISHED, DELETE_FINISHED } = SEGMENT_STATE
const SUFFIXES = ['.log', '.index', '.timeindex', '.snapshot', '.leader_epoch_checkpoint']

interface Listed {
  readonly topic: string
  /** The keys of its objects, without their suffixes. */
  readonly stem: string
  readonly start: number
  readonly end: number
  state: number
}

/**
 * Judges the bucket by the committed records of the topic and of its metadata. Whatever has left a disk must be in a
 * complete segment, and no replica may give up a record that retention keeps.
 */
export class StoreChecker implements Checker {
  readonly log: ReferenceLog
  /** The highest offset that DeleteRecords was asked for. */
  deletedTo = 0
  readonly #world: World
  readonly #metadata: ReferenceLog
  readonly #isTrimmed: boolean
  readonly #listed = new Map<string, Listed>()
  readonly #foreign = new Set<string>()
  #replayed = 0
  #longestEnd = 0
  #offloadedEnd = 0
  #checkedState = ''

  constructor(world: World, commits: CommitChecker, isTrimmed: boolean) {
    this.#world = world
    this.log = commits.logOf(`${PLAIN_TOPIC}-0`)
    this.#metadata = commits.logOf(`${REMOTE_METADATA_TOPIC}-0`)
    this.#isTrimmed = isTrimmed
  }

  check(touched: ReadonlySet<SimNode>): void {
    for (const node of touched) this.#checkStart(node)
    const { records } = this.#metadata
    const { objects } = this.#world.bucket
    while (this.#replayed < records.length) this.#replay(Buffer.from(records[this.#replayed++]!.value!, 'latin1'))
    const state = `${this.#offloadedEnd} ${this.#replayed} ${objects.size}`
    if (state === this.#checkedState) return
    this.#checkedState = state
    const complete = [...this.#listed.values()].filter(
      (one) => one.state === COPY_FINISHED && one.topic === PLAIN_TOPIC,
    )
    for (const { stem } of complete)
      must(
        SUFFIXES.every((suffix) => objects.has(stem + suffix)),
        'a listed segment lacks an object',
        () => stem,
      )
    for (const key of this.#foreign) must(objects.has(key), 'a foreign object is deleted', () => key)
    for (let offset = this.log.start; offset < this.#offloadedEnd;) {
      const holder = complete.find(({ start, end }) => start <= offset && offset < end)
      must(holder !== undefined, 'a record is neither on the disk nor in the store', () => `offset ${offset}`)
      offset = holder.end
    }
  }

  #checkStart({ components, host }: SimNode): void {
    const log = components?.broker?.replicas.partition(PLAIN_TOPIC, 0)?.log
    if (log === undefined || log.isClosed) return
    this.#longestEnd = Math.max(this.#longestEnd, log.logEndOffset)
    const allowed = Math.max(this.deletedTo, this.#isTrimmed ? this.#longestEnd - RETAINED_RECORDS : 0)
    must(
      log.logStartOffset <= allowed,
      'a replica gives up retained records',
      () => `${host} begins at ${log.logStartOffset}, above ${allowed}`,
    )
    this.log.start = Math.max(this.log.start, log.logStartOffset)
    this.#offloadedEnd = Math.max(this.#offloadedEnd, log.localLogStartOffset)
  }

  #replay(value: Buffer): void {
    const record = decodeSegmentRecord(value)
    const { id, topicIdPartition } = record.remoteLogSegmentId
    const known = this.#listed.get(id)
    if ('startOffset' in record && (known?.state ?? DELETE_FINISHED) === DELETE_FINISHED) {
      const { name: topic, id: topicId } = topicIdPartition
      const prefix = `${topic}-0-${topicId}/${String(record.startOffset).padStart(20, '0')}-`
      this.#listed.set(id, {
        topic,
        stem: prefix + id,
        start: record.startOffset,
        end: record.endOffset + 1,
        state: COPY_STARTED,
      })
      if (record.startOffset === 0) this.#addForeign(`${prefix}${'A'.repeat(22)}.log`)
    }
    if (known === undefined || record.remoteLogSegmentState <= known.state) return
    if (known.state === COPY_STARTED && record.remoteLogSegmentState !== COPY_FINISHED)
      this.#world.count('segments: given up')
    known.state = record.remoteLogSegmentState
    if (known.state === DELETE_FINISHED) this.#world.count('segments: deleted')
    if (known.state === COPY_FINISHED && known.topic === PLAIN_TOPIC) this.#checkContent(known)
  }

  #addForeign(key: string): void {
    this.#foreign.add(key)
    this.#world.bucket.objects.set(key, Buffer.alloc(1))
  }

  #checkContent({ stem, start, end }: Listed): void {
    this.#world.count('segments: uploaded')
    const stored = new Set(
      recordsIn(this.#world.bucket.objects.get(`${stem}.log`) ?? Buffer.alloc(0)).map(({ id }) => id),
    )
    for (let offset = Math.max(start, this.log.start); offset < end; offset++)
      must(
        stored.has(this.log.at(offset)?.id ?? ''),
        'an uploaded record is damaged or not committed',
        () => `${stem}: offset ${offset}`,
      )
  }

  /** Returns the objects that no retained segment of the topic explains. */
  orphans(logStartOffset: number): string[] {
    const kept = [...this.#listed.values()].filter(
      ({ topic, state, end }) => topic === PLAIN_TOPIC && state === COPY_FINISHED && end > logStartOffset,
    )
    const stems = new Set(kept.map(({ stem }) => stem))
    return [...this.#world.bucket.objects.keys()].filter(
      (key) =>
        !/^odradek\/(owners|topics|log-starts)\//.test(key) &&
        !this.#foreign.has(key) &&
        !stems.has(key.replace(/\.[\w-]+$/, '')),
    )
  }
}
