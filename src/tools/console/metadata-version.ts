import type { MetadataImage } from '../../metadata/image.ts'

/**
 * Returns a function that computes a version number for the metadata of the given nodes. The number changes whenever a
 * node's Metadata response may have changed. The offset of the metadata log is not used as the version, because that
 * offset grows even while the metadata stays the same.
 */
export function metadataVersion(images: () => readonly MetadataImage[]): () => number {
  let version = 0
  let last: readonly object[] = []
  return () => {
    const parts = images().flatMap(({ cluster, topics, security }): object[] => [cluster, topics, security.acls])
    if (parts.length !== last.length || parts.some((part, at) => part !== last[at])) version++
    last = parts
    return version
  }
}
