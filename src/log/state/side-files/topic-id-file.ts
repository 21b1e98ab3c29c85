import { decodePartitionMetadata, encodePartitionMetadata } from '../../../../protocol/checkpoint/partition-metadata.ts'
import { DecodeError } from '../../../../protocol/errors.ts'
import { ZERO_UUID } from '../../../../protocol/wire/uuid.ts'
import { syncFile } from '../../../base/disk.ts'
import { fileIn } from '../../../base/file-in.ts'
import type { Logger } from '../../../base/logger.ts'
import { writeInPlace } from '../../../base/replace-file.ts'
import { PARTITION_METADATA_FILE } from '../../file-names.ts'
import { readOrDamage } from '../../files/bad-blocks.ts'
import type { LogHome } from '../../files/side-file.ts'

/**
 * Reads and writes the file `partition.metadata`, which holds the topic id of a partition's directory. The file is
 * written directly, without a temporary file, because there is no older version that a crash could destroy. The log
 * syncs the file to disk in the background.
 */
export class TopicIdFile {
  readonly #home: LogHome
  #unsynced = false
  /** The topic id in the file, or ZERO_UUID if there is none. */
  topicId = ZERO_UUID

  constructor(home: LogHome) {
    this.#home = home
  }

  get #path(): string {
    return fileIn(this.#home.dir, PARTITION_METADATA_FILE)
  }

  /** Loads the topic id from partition.metadata. The file must exist. */
  read(logger: Logger): void {
    try {
      const text = readOrDamage(this.#home.disk, this.#path).toString()
      if (text.replaceAll('\0', '') === '') throw new DecodeError('it is empty, as after a power failure')
      this.topicId = decodePartitionMetadata(text)
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error
      logger.warn('cannot read partition.metadata; treating it as missing', { reason: error.message })
    }
  }

  write(topicId: string): void {
    writeInPlace(this.#home.disk, this.#path, Buffer.from(encodePartitionMetadata(topicId)))
    this.topicId = topicId
    this.#unsynced = true
  }

  sync(): Promise<void> {
    if (!this.#unsynced) return Promise.resolve()
    this.#unsynced = false
    return syncFile(this.#home.disk, this.#path)
  }
}
