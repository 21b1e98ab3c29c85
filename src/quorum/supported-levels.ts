import { decodeMetadataRecord, type MetadataRecord, metadataRecordType } from '../../protocol/metadata/index.ts'
import { type BatchView, batches } from '../../protocol/records/batch.ts'
import { readRecords } from '../../protocol/records/record.ts'
import { problemOfLevel } from '../metadata/features.ts'
import { QuorumError } from './quorum-error.ts'

/** Gets the ConfigRecords that a check passes, which saves a start from reading the metadata for them. */
export type ConfigListener = (record: Extract<MetadataRecord, { type: 'ConfigRecord' }>) => void

/**
 * Checks that this release supports the feature levels that these metadata batches set. With an unsupported level, the
 * node could not read or preserve all of the metadata. Call this function with complete batches, before they are
 * written or replayed.
 *
 * @throws QuorumError if a level is not supported. The message names the feature and the level.
 * @throws ProtocolError CORRUPT_MESSAGE if a batch is damaged
 */
export function ensureSupported(bytes: Buffer, onConfig?: ConfigListener): void {
  for (const batch of batches(bytes)) ensureBatchSupported(batch, onConfig)
}

/** Throws if the batch sets a feature level that this release does not support. */
export function ensureBatchSupported(batch: BatchView, onConfig?: ConfigListener): void {
  if (batch.isControl) return
  batch.ensureValid()
  for (const { value } of readRecords(batch)) {
    const type = value && metadataRecordType(value)
    if (type !== 'FeatureLevelRecord' && !(onConfig && type === 'ConfigRecord')) continue
    const record = decodeMetadataRecord(value!)
    if (record.type === 'ConfigRecord') onConfig?.(record)
    if (record.type !== 'FeatureLevelRecord') continue
    const problem = problemOfLevel(record.value.name, record.value.featureLevel)
    if (problem !== undefined) throw new QuorumError(problem)
  }
}
