import { API_KEY, type ApiKey, type ApiOf } from '../../protocol/api/index.ts'
import { ErrorCode, ProtocolError } from '../../protocol/errors.ts'
import type { Peer } from './peer.ts'

type Body<Key extends ApiKey> = ApiOf<Key>['request']['Input']
type Versions = Pick<Peer, 'versions' | 'versionFor'>

/**
 * Nodes write their requests for the newest version. These functions rewrite those with a field that an older version
 * lacks, and that is not ignorable. A pre-vote and an auto-join (KIP-1186) have no older form, and fail instead.
 */
const OLDER_FORMS: { readonly [Key in ApiKey]?: (body: Body<Key>, version: number) => Body<Key> } = {
  [API_KEY.FETCH](body, version) {
    if (version >= 15) return body
    const { replicaState, ...rest } = body
    return { ...rest, replicaId: replicaState?.replicaId ?? -1 }
  },
  [API_KEY.ALTER_PARTITION](body, version) {
    if (version >= 3) return body
    const topics = body.topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map(({ newIsrWithEpochs = [], ...partition }) => ({
        ...partition,
        newIsr: newIsrWithEpochs.map(({ brokerId }) => brokerId),
      })),
    }))
    return { ...body, topics }
  },
  // Before version 4, a range of feature levels could not begin at 0.
  [API_KEY.BROKER_REGISTRATION]: (body, version) =>
    version >= 4 ? body : { ...body, features: body.features.filter((one) => one.minSupportedVersion > 0) },
  [API_KEY.BROKER_HEARTBEAT]: (body, version) => ({
    ...body,
    ...(version < 2 && { cordonedLogDirs: null }),
    ...(version < 1 && { offlineLogDirs: [] }),
  }),
}

/**
 * Returns a request to another node as that node's version of the API can express it.
 *
 * @throws ProtocolError UNSUPPORTED_VERSION for an Envelope whose request is too new for the peer, which might misread it
 */
export function requestFor<Key extends ApiKey>(peer: Versions, key: Key, body: Body<Key>): Body<Key> {
  if (key === API_KEY.ENVELOPE) {
    const frame = (body as Body<typeof API_KEY.ENVELOPE>).requestData as Buffer
    const [, newest = Number.POSITIVE_INFINITY] = peer.versions.get(frame.readInt16BE(0)) ?? []
    if (frame.readInt16BE(2) > newest) throw new ProtocolError(ErrorCode.UNSUPPORTED_VERSION)
  }
  const rewrite = OLDER_FORMS[key]
  return rewrite === undefined ? body : rewrite(body, peer.versionFor(key))
}
