import { createHash } from 'node:crypto'
import { ACL_CODES, aclKey, aclsOf } from '../metadata/acls.ts'
import type { MetadataImage } from '../metadata/image.ts'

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
}

/**
 * Returns a hash of a user's credentials and cluster permissions, taken from the newest cluster metadata that any of
 * the nodes has. This function sends no request, so it works while all brokers are down.
 */
export function rightsOf(user: string, nodes: NodeImages): Rights {
  const newestFirst = nodes.toSorted((one, other) => other.image.offset - one.image.offset)
  const digests = newestFirst.map(({ image }) => digestOf(user, image))
  const [digest = ''] = digests
  return { digest, isKnownToAll: newestFirst.every(({ isRunning }, at) => !isRunning || digests[at] === digest) }
}

/**
 * Caches the ACLs of the cluster resource, because finding them requires a scan of all ACLs, of which there may be very
 * many. The key is the object that holds all ACLs in one version of the cluster metadata.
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
  // The hash must change when the cluster resource gets its first ACL, even if the ACL is for another user. From then
  // on, allow.everyone.if.no.acl.found no longer grants access to the cluster resource.
  const facts = [onCluster.length > 0, own.map(aclKey).sort(), credentials]
  return createHash('sha256').update(JSON.stringify(facts)).digest('hex')
}
