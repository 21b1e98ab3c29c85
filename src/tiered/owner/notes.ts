// What tiered storage notes in the cluster's metadata. A claim has a key of its own, so that the order in which the
// changes of several brokers arrive does not matter.
import { type MetadataImage, RESOURCE } from '../../metadata/image.ts'
import { STORE_NOTE } from '../../metadata/tiered-topics.ts'
import type { TieringPorts } from '../ports.ts'

export const CLAIM_NOTE = `${STORE_NOTE}claim.`
/** Is set until a restore is complete. */
export const RESTORING_NOTE = `${STORE_NOTE}restoring`
/** The ids of the clusters from which this one was restored. The ids of their segments are marked with them. */
export const FORMER_IDS_NOTE = `${STORE_NOTE}former.cluster.ids`
/** Marks a cluster that only reads the store, for good. It is `begun` or `complete`. */
export const REHEARSAL_NOTE = `${STORE_NOTE}rehearsal`

export const notesIn = (image: MetadataImage): ReadonlyMap<string, string> => image.configs.of(RESOURCE.BROKER, '')

export const isRehearsal = (image: MetadataImage): boolean => notesIn(image).has(REHEARSAL_NOTE)

/** Until then, the records of a dump are still being appended to the logs. */
export const isRehearsalUnderWay = (image: MetadataImage): boolean => notesIn(image).get(REHEARSAL_NOTE) === 'begun'

export const notedClaims = (image: MetadataImage): string[] =>
  [...notesIn(image).keys()].flatMap((key) => (key.startsWith(CLAIM_NOTE) ? key.slice(CLAIM_NOTE.length) : [])).sort()

export const formerIdsIn = (image: MetadataImage): string[] => notesIn(image).get(FORMER_IDS_NOTE)?.split(',') ?? []

export const clusterIdsOf = ({ id, image }: TieringPorts['cluster']): string[] => [
  ...new Set([id, ...formerIdsIn(image())]),
]
