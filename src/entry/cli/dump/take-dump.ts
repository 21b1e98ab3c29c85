import type { BatchView } from '../../../../protocol/records/batch.ts'
import type { RegistryClient } from '../../../registry/records/registry-client.ts'
import { contentText } from '../../../tools/dump/manifest.ts'
import { DumpWriter } from '../../../tools/dump/writer.ts'
import type { Bootstrap } from '../common/options.ts'
import { progress, warn } from '../common/progress.ts'
import { copyRecords } from './copy.ts'
import { PartitionCopy } from './partition-copy.ts'
import { planDump, type Selection } from './plan.ts'
import { NamedSchemas, readLevels, readSchemas } from './schemas.ts'
import { Source } from './source.ts'

const PROGRESS_MS = 200

export interface DumpOptions {
  readonly selection: Selection
  readonly bytesPerSecond: number
  /** If true, `odradek dump` finishes only after the files that it has written are synced to the disk. */
  readonly sync: boolean
  /** The schema registry from which schemas are copied. If it is undefined, no schemas are copied. */
  readonly registry: RegistryClient | undefined
}

/**
 * Copies a cluster's data into a directory (a "dump"), and returns a summary line with the numbers of records, groups
 * and schemas. If the copying fails, the files written so far are removed.
 */
export async function takeDump(bootstrap: Bootstrap, dir: string, options: DumpOptions): Promise<string> {
  const writer = new DumpWriter(dir)
  try {
    return await writeDump(new Source(bootstrap), writer, options)
  } catch (error) {
    writer.discard()
    throw error
  } finally {
    progress('')
  }
}

async function writeDump(source: Source, writer: DumpWriter, options: DumpOptions): Promise<string> {
  const { selection, bytesPerSecond, registry } = options
  const createdAt = new Date().toISOString()
  // Send a trial request to the schema registry before reading any records, so that a wrong address or wrong
  // credentials are reported at once.
  await registry?.get('/schemas/types')
  const { topics, groups, notes } = await source.run((client) => planDump(client, selection))
  for (const note of notes) warn(note)
  const copiesByTopic = topics.map(({ name, ranges }) =>
    ranges.map((range) => new PartitionCopy(range, writer.partition(name, range.partition))),
  )
  const copies = copiesByTopic.flat()
  const takesAll = selection.topics.length + selection.groups.length === 0
  const named = registry === undefined || takesAll ? undefined : new NamedSchemas()
  const tally = new Tally(copies)
  const onProgress = (written: readonly BatchView[]) => {
    source.progressed()
    tally.add(written)
    for (const batch of written) named?.scan(batch)
  }
  await source.run((client) => copyRecords(client, { topics, copies, bytesPerSecond, onProgress }))
  if (registry !== undefined) progress('reading schemas')
  const schemas = registry === undefined ? [] : await readSchemas(registry, named?.names)
  const compatibility = registry === undefined ? [] : await readLevels(registry, schemas, takesAll)
  const dumped = topics.map(({ name, configs }, at) => {
    return { name, configs, partitions: copiesByTopic[at]!.map((copy) => copy.finish()) }
  })
  writer.finish({ createdAt, topics: dumped, groups, schemas, compatibility })
  if (options.sync) {
    progress('syncing files')
    writer.sync()
  }
  return contentText(tally.records, groups.length, schemas.length)
}

/** Counts the records and bytes that were written, and shows the progress if the command runs in a terminal. */
class Tally {
  records = 0
  #bytes = 0
  #shownMs = 0
  readonly #copies: readonly PartitionCopy[]
  readonly #offsets: number

  constructor(copies: readonly PartitionCopy[]) {
    this.#copies = copies
    this.#offsets = this.#offsetsLeft
  }

  get #offsetsLeft(): number {
    return this.#copies.reduce((sum, { offset, end }) => sum + end - offset, 0)
  }

  add(written: readonly BatchView[]): void {
    for (const { isControl, recordCount, sizeInBytes } of written) {
      if (!isControl) this.records += recordCount
      this.#bytes += sizeInBytes
    }
    if (performance.now() - this.#shownMs < PROGRESS_MS) return
    this.#shownMs = performance.now()
    const percent = Math.floor(100 * (1 - this.#offsetsLeft / this.#offsets))
    progress(`${percent} %, ${this.records.toLocaleString('en-US')} records, ${(this.#bytes / 2 ** 20).toFixed(1)} MiB`)
  }
}
