import type { MetadataRecord } from '../../protocol/metadata/index.ts'
import { MetadataDelta } from '../metadata/delta.ts'
import type { MetadataImage } from '../metadata/image.ts'

/**
 * Returns the metadata image with these records applied. A controller operation uses it when its later steps must see
 * the effects of its earlier steps.
 */
export function replayed(image: MetadataImage, records: readonly MetadataRecord[]): MetadataImage {
  const delta = new MetadataDelta(image)
  for (const record of records) delta.replay(record)
  return delta.apply()
}
