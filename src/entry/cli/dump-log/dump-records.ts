import { basename, dirname } from 'node:path'
import { codecName } from '../../../../protocol/compression/index.ts'
import { decodeControlRecord } from '../../../../protocol/control/index.ts'
import { decodeGroupRecord } from '../../../../protocol/group/index.ts'
import { decodeMetadataRecord, type MetadataRecord } from '../../../../protocol/metadata/index.ts'
import { type BatchView, TimestampType } from '../../../../protocol/records/batch.ts'
import { ControlType, parseControlKey } from '../../../../protocol/records/control.ts'
import { type DecodedRecord, readRecords } from '../../../../protocol/records/record.ts'
import { decodeTransactionRecord } from '../../../../protocol/transaction/index.ts'
import { mayBeSecret } from '../../../metadata/broker-values.ts'
import { RESOURCE } from '../../../metadata/image.ts'
import { brokerConfig } from '../../../node/config/config.ts'

/**
 * Returns the output line that describes a batch. The line has the same fields as in kafka-dump-log, so that one script
 * can parse the output of both tools.
 */
export function batchLine(batch: BatchView, position: number): string {
  const stamped = batch.timestampType === TimestampType.LOG_APPEND_TIME ? 'LogAppendTime' : 'CreateTime'
  const fields = {
    baseOffset: batch.baseOffset,
    lastOffset: batch.lastOffset,
    count: batch.magic === 2 ? batch.recordCount : 1,
    baseSequence: batch.baseSequence,
    lastSequence: batch.lastSequence,
    producerId: batch.producerId,
    producerEpoch: batch.producerEpoch,
    partitionLeaderEpoch: batch.partitionLeaderEpoch,
    isTransactional: batch.isTransactional,
    isControl: batch.isControl,
    deleteHorizonMs: batch.hasDeleteHorizon ? batch.deleteHorizonMs : 'OptionalLong.empty',
    position,
    [stamped]: batch.maxTimestamp,
    size: batch.sizeInBytes,
    magic: batch.magic,
    compresscodec: batch.isCompressed ? codecName(batch.codec) : 'none',
    crc: batch.crc,
    isvalid: batch.verifyCrc(),
  }
  return fieldsLine(fields)
}

export const fieldsLine = (fields: object): string =>
  Object.entries(fields)
    .map(([name, value]) => `${name}: ${value}`)
    .join(' ')

/** Decodes a record of an internal topic. Returns null or undefined if the record's type is missing or unknown. */
type Decode = (record: DecodedRecord, showsSecrets: boolean) => object | null | undefined

const DECODERS: readonly { readonly directory: RegExp; readonly decode: Decode }[] = [
  {
    directory: /^__cluster_metadata-0$/,
    decode: ({ value }, showsSecrets) => {
      const record = value && decodeMetadataRecord(value)
      return record && !showsSecrets ? withoutSecrets(record) : record
    },
  },
  { directory: /^__consumer_offsets-\d+$/, decode: ({ key, value }) => key && decodeGroupRecord(key, value) },
  { directory: /^__transaction_state-\d+$/, decode: ({ key, value }) => key && decodeTransactionRecord(key, value) },
]

const HIDDEN = '[hidden]'

function withoutSecrets(record: MetadataRecord): object {
  const { type, value } = record
  if (type === 'UserScramCredentialRecord')
    return { ...record, value: { ...value, salt: HIDDEN, storedKey: HIDDEN, serverKey: HIDDEN } }
  const isOfBroker = type === 'ConfigRecord' && value.resourceType === RESOURCE.BROKER && value.value !== null
  return isOfBroker && mayBeSecret(brokerConfig, value.name)
    ? { ...record, value: { ...value, value: HIDDEN } }
    : record
}

/** Yields one output line for each record of the batch. Records of an internal topic are shown in decoded form. */
export function* recordLines(file: string, batch: BatchView, showsSecrets = false): Generator<Buffer> {
  const decoder = DECODERS.find(({ directory }) => directory.test(basename(dirname(file))))
  for (const record of readRecords(batch)) {
    const { offset, timestamp, key, value, headers } = record
    const names = headers.map((header) => header.key).join(',')
    const head = `| offset: ${offset} timestamp: ${timestamp} keySize: ${key?.length ?? -1} valueSize: ${value?.length ?? -1} headerKeys: [${names}]`
    const decoded = batch.isControl ? undefined : decoder?.decode(record, showsSecrets)
    if (batch.isControl) yield Buffer.from(`${head} ${controlText(record)}\n`)
    else if (decoded) yield Buffer.from(`${head} ${toJson(decoded)}\n`)
    // The keys and values of ordinary topics are printed as raw bytes, without decoding.
    else yield Buffer.concat([Buffer.from(`${head} key: `), key ?? NONE, PAYLOAD, value ?? NONE, NEWLINE])
  }
}

const NONE = Buffer.alloc(0)
const PAYLOAD = Buffer.from(' payload: ')
const NEWLINE = Buffer.from('\n')

const CONTROL_NAMES = Object.fromEntries(Object.entries(ControlType).map(([name, type]) => [type, name]))

function controlText({ key, value }: DecodedRecord): string {
  const type = parseControlKey(key)
  const decoded = value && decodeControlRecord(type, value)
  if (!decoded) return `controlType: ${type}`
  const name = CONTROL_NAMES[type]
  if (decoded.type !== ControlType.ABORT && decoded.type !== ControlType.COMMIT) {
    return `${name} ${toJson(decoded.value)}`
  }
  return `endTxnMarker: ${name} ${fieldsLine(decoded.value)}`
}

const toJson = (value: object): string =>
  JSON.stringify(value, (_, field: unknown) => {
    if (typeof field === 'bigint') return Number(field)
    const bytes = field as { type?: unknown; data?: number[] } | null
    return bytes?.type === 'Buffer' && bytes.data ? Buffer.from(bytes.data).toString('base64') : field
  })
