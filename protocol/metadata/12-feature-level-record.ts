import { message } from '../schema/message.ts'
import { int16, string } from '../schema/types.ts'

/** Sets the finalized level of a feature (KIP-584, KIP-778). Level 0 removes the feature. */

export const FeatureLevelRecord = message(
  'FeatureLevelRecord',
  { key: 12, versions: [0, 0], flexible: 0 },
  {
    name: string,
    featureLevel: int16,
  },
)
export type FeatureLevelRecord = typeof FeatureLevelRecord.T
