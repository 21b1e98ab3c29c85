// These types are published with the package, so this file must not import the broker's implementation.

/**
 * A format that needs no schema. `int`, `long` and `double` are big-endian, as Kafka's serializers write them, and a
 * `uuid` has 16 bytes.
 */
export type PlainFormat = 'text' | 'json' | 'bytes' | 'int' | 'long' | 'double' | 'uuid' | 'msgpack'

/** Records with the id of a schema in the registry. */
export interface SubjectFormat {
  readonly subject: string
  /** The version by which new records are written. Default: the latest. */
  readonly version?: number | undefined
  /** The Protobuf message of new records. Default: the first of the schema. */
  readonly message?: string | undefined
}

/** Protobuf or Avro without a schema id. */
export interface FileFormat {
  /** A `.proto` or `.avsc` file, or a descriptor set of Protobuf. */
  readonly file: string
  /** The Protobuf message or the Avro record. It may be left out if the file has only one. */
  readonly message?: string | undefined
  /** Folders in which imports are searched, before those that hold the file. */
  readonly imports?: readonly string[] | undefined
}

export type Format = PlainFormat | SubjectFormat | FileFormat

/**
 * The hash that places a key: that of Kafka's Java client and kafkajs, of librdkafka, of Sarama, of kafkajs's
 * LegacyPartitioner, or of @platformatic/kafka.
 */
export type Partitioner = 'murmur2' | 'crc32' | 'fnv1a' | 'kafkajs-legacy' | 'platformatic'

export interface TopicFormats {
  readonly key?: Format | undefined
  readonly value?: Format | undefined
  /** Default: murmur2. */
  readonly partitioner?: Partitioner | undefined
}

/** What topics hold, by their names. A name that ends with `*` stands for all that begin with the rest. */
export type Formats = Readonly<Record<string, TopicFormats>>
