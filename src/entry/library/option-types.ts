import type { TokenValidator } from '../../security/oauth/token-validator.ts'
import type { RecordToProduce } from '../../tools/controls/controls.ts'
import type { TopicDefinition } from '../../tools/controls/topic-definition.ts'

// Do not import the broker's internal config types here. This file's types are published, and everything they import
// would have to be published too.

import type { Duration } from '../../base/temporal.ts'

/**
 * Configuration values, keyed by their Kafka config names. Numbers and booleans are converted to text. A key that
 * ends with `.ms` also takes a `Temporal.Duration`.
 */
export type Config = Readonly<Record<string, string | boolean | Duration>>

/** The settings for TLS. The certificates are generated when the broker starts. */
export interface TlsOptions {
  /** The kind of certificate that the broker presents to clients. Default: valid. */
  certificate?: 'valid' | 'expired' | 'wrong-host'
  /**
   * Whether clients must present a certificate, as with Kafka's ssl.client.auth. The default is 'none' if the `sasl`
   * option is set, and 'requested' otherwise.
   */
  clientAuth?: 'required' | 'requested' | 'none'
}

/**
 * The certificates and the key that a client needs for TLS, as PEM text. The object can be passed to `tls.connect`, or
 * as the `ssl` option of kafkajs.
 */
export interface ClientCertificates {
  /** The certificate of the CA that has signed the certificates of the brokers. */
  readonly ca: string
  /** A client certificate that authenticates as the principal `User:CN=client`. */
  readonly cert: string
  readonly key: string
}

/** The settings for SASL authentication of clients. */
export interface SaslOptions {
  /** The password of each user, keyed by user name. */
  users?: Readonly<Record<string, string>>
  /** The SASL mechanisms with which `users` can log in. The default is SCRAM-SHA-256, SCRAM-SHA-512 and PLAIN. */
  mechanisms?: readonly string[]
  /**
   * A function that validates OAUTHBEARER tokens. A token may be any text, such as the signed URL that a managed Kafka
   * service uses.
   */
  oauthbearer?: TokenValidator
}

/** One schema version to register under a subject. The schema is read from `file`, or given directly in `schema`. */
export interface SchemaOptions {
  file?: string
  /** The schema as text. An Avro schema or a JSON Schema may also be an object. */
  schema?: string | object
  /**
   * The format of the schema. By default it is derived from the file extension .avsc or .proto, or otherwise from the
   * text of the schema.
   */
  schemaType?: 'AVRO' | 'PROTOBUF' | 'JSON'
  /**
   * The other schemas that this schema refers to, through Avro type names, Protobuf imports or `$ref` URLs. By default,
   * these references are resolved automatically from the earlier entries of `schemaRegistry.schemas`.
   */
  references?: readonly { readonly name: string; readonly subject: string; readonly version: number }[]
}

export interface SchemaRegistryOptions {
  /**
   * The schema registry's port on the loopback interface. With the default of 0, the operating system chooses a port.
   * In a cluster, node 1 uses this port, node 2 uses `port + 1`, and so on.
   */
  port?: number
  /**
   * The schemas that the registry holds after startup and after each `reset`. Each key is a subject, as in
   * `{ 'orders-value': 'order.avsc' }`. A value is the path of a schema file, or an options object. To give a subject
   * several versions, pass a list of such values.
   */
  schemas?: Readonly<Record<string, string | SchemaOptions | readonly (string | SchemaOptions)[]>>
}

/** Options of a topic that the broker creates at its start. */
export interface TopicOptions {
  /**
   * The number of partitions. The default is the broker's num.partitions (normally 1). If `seed` has records for
   * partitions other than 0, the default is instead just enough partitions to hold them.
   */
  partitions?: number
  /** The number of replicas of each partition. The default is the broker's default.replication.factor. */
  replicationFactor?: number
  /** Topic configs, with the same keys as in Apache Kafka, such as `{ 'cleanup.policy': 'compact' }`. */
  config?: Config
  /**
   * Records to write to the topic when the broker starts, and again after each `reset`. A string is the path of a file
   * in the format of `odradek consume --json`. Only a topic that has never had records is seeded, so a restart with the
   * same `dataDir` does not write duplicates.
   */
  seed?: string | readonly RecordToProduce[]
}

/**
 * The topics to create, in one of two forms. An object maps each topic name to its options or its number of partitions:
 * `{ orders: 3 }`. A list holds strings in the format of the `--topic` flag, and results of `defineTopic`:
 * `['payments:3', orders]`.
 */
export type Topics = readonly (string | TopicDefinition)[] | Readonly<Record<string, number | TopicOptions>>
