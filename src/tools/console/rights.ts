import { createHash } from 'node:crypto'
import { ACL_CODES, aclKey, aclsOf } from '../../metadata/acls.ts'
import type { MetadataImage } from '../../metadata/image.ts'

/**
 * The cluster metadata (`image`) as each node in this process knows it. For a node that is down, this is the metadata
 * that the node had when it stopped.
 */
export type NodeImages = readonly { readonly image: MetadataImage; readonly isRunning: boolean }[]

export interface Rights {
  /** A hash that changes whenever the user's SCRAM password or the user's rights on the cluster may have changed. */
  readonly digest: string
  /**
   * True if every running node has seen the latest change to the user's password or permissions. A node that has not
   * seen the change may make wrong authorization decisions.
   */
  readonly isKnownToAll: boolean
  /** Changes whenever a running node learns of such a change. A login from before that proves nothing. */
  readonly version: string
}

/**
 * Returns a hash of a user's credentials and cluster ACLs, so that the console can tell when they change. The data
 * comes straight from the memory of the most up-to-date node, and is available even while all brokers are down.
 */
export function rightsOf(user: string, nodes: NodeImages): Rights {
  const newestFirst = nodes.toSorted((one, other) => other.image.offset - one.image.offset)
  const digests = newestFirst.map(({ image }) => digestOf(user, image))
  const [digest = ''] = digests
  const running = [...new Set(digests.filter((_, at) => newestFirst[at]!.isRunning))].sort()
  return { digest, isKnownToAll: running.every((one) => one === digest), version: running.join() }
}

/**
 * Caches the ACLs of the cluster resource, to avoid scanning all ACLs each time. The key is the metadata image's
 * immutable ACL collection, so any ACL change invalidates the cache.
 */
const clusterAcls = new WeakMap<object, ReturnType<typeof aclsOnCluster>>()

const aclsOnCluster = (image: MetadataImage) =>
  [...aclsOf(image)].filter(({ resourceType }) => resourceType === ACL_CODES.RESOURCE_TYPE.CLUSTER)

function digestOf(user: string, image: MetadataImage): string {
  const { acls, scram } = image.security
  const onCluster = clusterAcls.get(acls) ?? aclsOnCluster(image)
  clusterAcls.set(acls, onCluster)
  const own = onCluster.filter(({ principal }) => principal === `User:${user}` || principal === 'User:*')
  const credentials = [...scram].filter(([key]) => key.slice(key.indexOf(':') + 1) === user).sort()
  // The hash also covers whether the cluster resource has any ACLs at all. With allow.everyone.if.no.acl.found, this
  // user loses access as soon as the first ACL is added, even if that ACL is for another user.
  const facts = [onCluster.length > 0, own.map(aclKey).sort(), credentials]
  return createHash('sha256').update(JSON.stringify(facts)).digest('hex')
}
