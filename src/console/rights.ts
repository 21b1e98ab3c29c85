import { createHash } from 'node:crypto'
import { ACL_CODES, aclKey, aclsOf } from '../metadata/acls.ts'
import type { MetadataImage } from '../metadata/image.ts'

/** The metadata images of the nodes in this process. A node that is down has the image with which it ended. */
export type NodeImages = readonly { readonly image: MetadataImage; readonly isRunning: boolean }[]

export interface Rights {
  /** A hash that changes whenever the user's SCRAM password or the user's rights on the cluster may have changed. */
  readonly digest: string
  /** False if a running node has not learnt of the last such change, so that its answer cannot be trusted. */
  readonly isKnownToAll: boolean
}

/** Summarizes what the newest metadata image says about a user. It needs no broker that answers. */
export function rightsOf(user: string, nodes: NodeImages): Rights {
  const newestFirst = nodes.toSorted((one, other) => other.image.offset - one.image.offset)
  const digests = newestFirst.map(({ image }) => digestOf(user, image))
  const [digest = ''] = digests
  return { digest, isKnownToAll: newestFirst.every(({ isRunning }, at) => !isRunning || digests[at] === digest) }
}

/** Caches the ACLs on the cluster for each set of ACLs, since a cluster may have very many ACLs on other resources. */
const clusterAcls = new WeakMap<object, ReturnType<typeof aclsOnCluster>>()

const aclsOnCluster = (image: MetadataImage) =>
  [...aclsOf(image)].filter(({ resourceType }) => resourceType === ACL_CODES.RESOURCE_TYPE.CLUSTER)

function digestOf(user: string, image: MetadataImage): string {
  const { acls, scram } = image.security
  const onCluster = clusterAcls.get(acls) ?? aclsOnCluster(image)
  clusterAcls.set(acls, onCluster)
  const own = onCluster.filter(({ principal }) => principal === `User:${user}` || principal === 'User:*')
  const credentials = [...scram].filter(([key]) => key.slice(key.indexOf(':') + 1) === user).sort()
  // With allow.everyone.if.no.acl.found, the first ACL on the cluster takes the rights of all other users away.
  const facts = [onCluster.length > 0, own.map(aclKey).sort(), credentials]
  return createHash('sha256').update(JSON.stringify(facts)).digest('hex')
}
