import { type ConfigOf, configTable, int } from '../base/config.ts'
import type { Windows } from './meters.ts'

/** Default of max.connection.creation.rate, which means no limit. */
export const UNLIMITED_RATE = 2 ** 31 - 1

/** Configuration keys of client quotas. The quotas themselves are in the cluster's metadata. */
export const quotaConfig = configTable({
  'quota.window.num': int({
    default: 11,
    min: 1,
    doc: 'Number of time windows over which the rates of clients are measured.',
  }),
  'quota.window.size.seconds': int({
    default: 1,
    min: 1,
    doc: 'Length in seconds of a window in which the rate is measured. quota.window.num sets the number of windows.',
  }),
  'controller.quota.window.num': int({
    default: 11,
    min: 1,
    doc: 'Number of time windows whose controller_mutation_rate a client may use at once.',
  }),
  'controller.quota.window.size.seconds': int({
    default: 1,
    min: 1,
    doc: 'Length in seconds of a window in which the rate is measured. controller.quota.window.num sets the number of windows.',
  }),
  'max.connection.creation.rate': int({
    default: UNLIMITED_RATE,
    min: 0,
    update: 'cluster-wide',
    doc: 'New connections per second above which a broker accepts connections more slowly. With the prefix listener.name.<listener>.: the limit of one listener.',
  }),
})

export type QuotaConfig = ConfigOf<typeof quotaConfig>

export const windowsOf = (config: QuotaConfig, prefix: 'quota' | 'controller.quota'): Windows => ({
  count: config[`${prefix}.window.num`],
  sizeMs: config[`${prefix}.window.size.seconds`] * 1000,
})
