import type { Disk } from '../../base/disk.ts'
import { MetadataDelta } from '../../metadata/delta.ts'
import { EMPTY_IMAGE, type MetadataImage, RESOURCE } from '../../metadata/image.ts'
import { ensureDirSupported } from '../../quorum/directory-check.ts'

/**
 * Checks the feature levels of a metadata directory, and returns an image with only the dynamic broker configs in it.
 * They serve the parts that start before the node has caught up, and may be outdated.
 *
 * @throws QuorumError if a feature level is not supported
 */
export function checkAndReadConfigs(disk: Disk, metadataDir: string): MetadataImage {
  const delta = new MetadataDelta(EMPTY_IMAGE)
  ensureDirSupported(disk, metadataDir, (record) => {
    if (record.value.resourceType === RESOURCE.BROKER) delta.replay(record)
  })
  return delta.apply()
}
