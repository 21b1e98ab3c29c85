// Reads and changes the feature levels of the cluster (KIP-584).
import { API_KEY } from '../../../protocol/api/index.ts'
import { type Client, check } from './client.ts'

const UPGRADE_TYPE = { UPGRADE: 1, SAFE_DOWNGRADE: 2 } as const

export interface Features {
  /** The range of levels that the bootstrap server supports for each feature. */
  readonly supported: readonly { readonly name: string; readonly minVersion: number; readonly maxVersion: number }[]
  /** The finalized level of each feature that is switched on. */
  readonly levels: ReadonlyMap<string, number>
}

/** Returns the supported and the finalized feature levels. Throws ClientError if the request fails. */
export async function describeFeatures(client: Client): Promise<Features> {
  const { name, version } = client.software
  const request = { clientSoftwareName: name, clientSoftwareVersion: version }
  const { errorCode, supportedFeatures, finalizedFeatures } = await client.send(API_KEY.API_VERSIONS, request)
  check(errorCode, 'Features')
  const levels = new Map(finalizedFeatures.map((feature) => [feature.name, feature.maxVersionLevel]))
  return { supported: supportedFeatures, levels }
}

/**
 * Sets the finalized level of a feature. Throws ClientError if the cluster rejects the change, for example because a
 * downgrade would lose metadata.
 */
export async function setFeatureLevel(client: Client, feature: string, level: number): Promise<void> {
  const current = (await describeFeatures(client)).levels.get(feature) ?? 0
  const upgradeType = level < current ? UPGRADE_TYPE.SAFE_DOWNGRADE : UPGRADE_TYPE.UPGRADE
  const featureUpdates = [{ feature, maxVersionLevel: level, upgradeType }]
  const response = await client.send(API_KEY.UPDATE_FEATURES, { timeoutMs: client.timeoutMs, featureUpdates })
  for (const { errorCode, errorMessage } of [response, ...response.results])
    check(errorCode, `Feature ${feature}`, errorMessage)
}
