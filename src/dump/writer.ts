import { closeSync, existsSync, mkdirSync, openSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { crc32c } from '../../protocol/checksum.ts'
import type { BatchView } from '../../protocol/records/batch.ts'
import {
  checksumText,
  type DumpContent,
  DumpError,
  type DumpedSegment,
  encodeManifest,
  MANIFEST_FILE,
  MAX_MANIFEST_BYTES,
  segmentPath,
} from './manifest.ts'

/** A dump holds production data, so only its owner may read its directories and files. */
const DIRECTORY_MODE = 0o700
const FILE_MODE = 0o600
const SEGMENT_BYTES = 128 * 1024 * 1024
/** In Apache Kafka's segments, every offset must be within this distance of the base offset. */
const MAX_RELATIVE_OFFSET = 2 ** 31 - 1

/** Creates the directory of a dump and writes its manifest. Every method throws a DumpError if the disk fails. */
export class DumpWriter {
  readonly #dir: string
  /** The files and directories that this dump has created, which `discard` removes. */
  readonly #created: string[] = []

  /** The directory must be new or empty, so that a dump never replaces files or mixes with them. */
  constructor(dir: string) {
    this.#dir = dir
    if (writing(dir, () => existsSync(dir) && readdirSync(dir).length > 0))
      throw new DumpError(`${dir} is not empty: name a new directory, or remove this directory first.`)
    this.#makeDirectory(dir)
  }

  partition(topic: string, partition: number): PartitionWriter {
    return new PartitionWriter((baseOffset) => {
      const file = segmentPath(this.#dir, topic, partition, baseOffset)
      this.#makeDirectory(dirname(file))
      return file
    })
  }

  /** Writes the manifest, which completes the dump. A dump that is interrupted before this step cannot be loaded. */
  finish(content: DumpContent): void {
    const file = join(this.#dir, MANIFEST_FILE)
    const unfinished = `${file}.tmp`
    const bytes = Buffer.from(encodeManifest(content))
    if (bytes.length > MAX_MANIFEST_BYTES)
      throw new DumpError(`${file} would be larger than ${MAX_MANIFEST_BYTES / 2 ** 20} MiB: dump fewer topics.`)
    this.#created.push(unfinished)
    writing(file, () => {
      writeFileSync(unfinished, bytes, { mode: FILE_MODE, flag: 'wx' })
      renameSync(unfinished, file)
    })
  }

  /** Removes what a failed dump has written, which also frees a disk that the dump has filled. */
  discard(): void {
    for (const path of this.#created) writing(path, () => rmSync(path, { recursive: true, force: true }))
  }

  #makeDirectory(dir: string): void {
    const isNew = writing(dir, () => mkdirSync(dir, { recursive: true, mode: DIRECTORY_MODE })) !== undefined
    if (isNew) this.#created.push(dir)
  }
}

interface OpenSegment {
  readonly file: string
  readonly baseOffset: number
  bytes: number
  crc: number
}

/** Writes the segment files of one partition. It keeps no file open, since a dump can have thousands of partitions. */
export class PartitionWriter {
  readonly #fileFor: (baseOffset: number) => string
  readonly #segments: OpenSegment[] = []

  constructor(fileFor: (baseOffset: number) => string) {
    this.#fileFor = fileFor
  }

  get segments(): DumpedSegment[] {
    return this.#segments.map(({ baseOffset, bytes, crc }) => ({ baseOffset, bytes, crc32c: checksumText(crc) }))
  }

  /** Appends batches. Batches that follow each other in one buffer are written with one system call. */
  append(batches: readonly BatchView[]): void {
    for (let from = 0; from < batches.length; ) {
      const first = batches[from]!
      const segment = this.#segmentFor(first)
      let last = first
      while (++from < batches.length) {
        const batch = batches[from]!
        if (batch.buffer !== first.buffer || batch.start !== last.end || !reaches(segment, batch)) break
        last = batch
      }
      appendTo(segment, first.buffer.subarray(first.start, last.end))
    }
  }

  #segmentFor(batch: BatchView): OpenSegment {
    const active = this.#segments.at(-1)
    if (active !== undefined && active.bytes < SEGMENT_BYTES && reaches(active, batch)) return active
    const { baseOffset } = batch
    const segment = { file: this.#fileFor(baseOffset), baseOffset, bytes: 0, crc: 0 }
    this.#segments.push(segment)
    return segment
  }
}

const reaches = ({ baseOffset }: OpenSegment, { lastOffset }: BatchView): boolean =>
  lastOffset - baseOffset <= MAX_RELATIVE_OFFSET

function appendTo(segment: OpenSegment, bytes: Buffer): void {
  writing(segment.file, () => {
    // A new file must not exist yet: on a disk that ignores case, the topics `Orders` and `orders` share their paths.
    const descriptor = openSync(segment.file, segment.bytes === 0 ? 'wx' : 'a', FILE_MODE)
    try {
      writeFileSync(descriptor, bytes)
    } finally {
      closeSync(descriptor)
    }
  })
  segment.bytes += bytes.length
  segment.crc = crc32c(bytes, 0, bytes.length, segment.crc)
}

function writing<T>(path: string, operation: () => T): T {
  try {
    return operation()
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException
    throw new DumpError(`${path} cannot be written: ${code === 'ENOSPC' ? 'the disk is full' : message}.`, { cause })
  }
}
