import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { MetadataDelta } from '../metadata/delta.ts'
import type { MetadataImage } from '../metadata/image.ts'

/**
 * Returns the metadata image that results from applying `records`. A controller operation calls this function when
 * later steps of the operation must see the effects of earlier steps.
 */
export function replayed(image: MetadataImage, records: readonly MetadataRecord[]): MetadataImage {
  const delta = new MetadataDelta(image)
  for (const record of records) delta.replay(record)
  return delta.apply()
}
