import type { FetchedRecord } from '../../../tools/client/topic-reader.ts'
import { isTrue, type Properties } from '../common/client-properties.ts'
import { CommandError } from '../common/command-error.ts'
import type { RecordFormat } from '../consume/consume-output.ts'

type Part = Buffer | string
type Field = (record: FetchedRecord, source: { readonly partition: number }) => Part[]

const PACKAGE = 'org.apache.kafka.common.serialization.'
/** For each of Apache Kafka's integer deserializers, the number of bytes that it reads. */
const INTEGER_BYTES = new Map([
  [`${PACKAGE}ShortDeserializer`, 2],
  [`${PACKAGE}IntegerDeserializer`, 4],
  [`${PACKAGE}LongDeserializer`, 8],
])

/**
 * Returns a function that formats a record for output. It is configured by the same properties as Apache Kafka's
 * DefaultMessageFormatter.
 */
export function messageFormatter(properties: Properties): RecordFormat {
  const {
    'key.separator': separator = '\t',
    'line.separator': lineEnd = '\n',
    'headers.separator': headersSeparator = ',',
    'null.literal': nullLiteral = 'null',
  } = properties
  const [key, value, header] = ['key', 'value', 'headers'].map((name) => {
    const deserialize = deserializer(properties[`${name}.deserializer`])
    return (bytes: Buffer | null): Part => (bytes === null ? nullLiteral : deserialize(bytes))
  })
  if (isTrue(properties['print.epoch'])) throw new CommandError('Odradek does not support the property print.epoch.')
  const fields: Record<string, Field> = {
    timestamp: ({ timestamp, hasAppendTime }) => [`${hasAppendTime ? 'LogAppendTime' : 'CreateTime'}:${timestamp}`],
    partition: (_, { partition }) => [`Partition:${partition}`],
    offset: ({ offset }) => [`Offset:${offset}`],
    delivery: () => ['Delivery:NOT_PRESENT'],
    headers: ({ headers }) =>
      headers.length === 0
        ? ['NO_HEADERS']
        : headers.flatMap((one) => [headersSeparator, `${one.key}:`, header!(one.value)]).slice(1),
    key: (record) => [key!(record.key)],
    value: (record) => [value!(record.value)],
  }
  const shown = Object.entries(fields).filter(([name]) =>
    isTrue(properties[`print.${name}`] ?? String(name === 'value')),
  )
  return (record, source, output) => {
    for (const [index, [, field]] of shown.entries()) {
      for (const part of field(record, source)) output.add(part)
      output.add(index < shown.length - 1 ? separator : lineEnd)
    }
  }
}

function deserializer(name: string | undefined): (bytes: Buffer) => Part {
  if (!name) return (bytes) => bytes
  if (name === `${PACKAGE}StringDeserializer`) return (bytes) => bytes.toString()
  const size = INTEGER_BYTES.get(name)
  if (size === undefined)
    throw new CommandError(
      `Odradek does not support the deserializer ${name}, only those for String, Short, Integer and Long. ` +
        'For Avro, Protobuf and JSON Schema, use "odradek consume --decode".',
    )
  return (bytes) => {
    if (bytes.length !== size)
      throw new CommandError(`Size of data received by ${name.slice(PACKAGE.length)} is not ${size}`)
    return String(size === 8 ? bytes.readBigInt64BE() : bytes.readIntBE(0, size))
  }
}
