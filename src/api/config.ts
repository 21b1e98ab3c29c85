import { boolean, configTable, int } from '../base/config.ts'

/** Configuration keys of the request handlers. */
export const apiConfig = configTable({
  'auto.create.topics.enable': boolean({
    default: true,
    doc: 'Whether a metadata request for a missing topic creates it.',
  }),
  'max.request.partition.size.limit': int({
    default: 2000,
    min: 1,
    doc: 'Maximum number of partitions in one DescribeTopicPartitions response.',
  }),
  'telemetry.max.bytes': int({
    default: 1_048_576,
    min: 1,
    doc: 'Maximum size of the metrics that a client reports at once, compressed and decompressed.',
  }),
})
