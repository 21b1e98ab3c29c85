/** The public API of the package: starts a broker or a cluster inside the calling process. */
export type { Fault, FaultOptions, Faults, HitOptions } from './api/faults/fault.ts'
export type { ApiName, ErrorName } from './api/faults/names.ts'
export type { LogLevel } from './base/logger.ts'
export type { Duration, Time } from './base/temporal.ts'
export type { Running } from './entry/library/common.ts'
export { connect } from './entry/library/connect.ts'
export { ConfigError, DiskError, NetworkError, WaitTimeout } from './entry/library/errors.ts'
export type {
  ClientCertificates,
  Config,
  SaslOptions,
  SchemaOptions,
  SchemaRegistryOptions,
  TlsOptions,
  TopicOptions,
  Topics,
} from './entry/library/option-types.ts'
export type {
  ConnectOptions,
  NodeState,
  RemoteControls,
  RemoteFault,
  RemoteFaults,
} from './entry/library/remote-types.ts'
export { type BrokerOptions, type RunningBroker, startBroker } from './entry/library/start-broker.ts'
export { type ClusterOptions, type RunningCluster, startCluster } from './entry/library/start-cluster.ts'
export type {
  BrokerContext,
  ClusterContext,
  CommandService,
  FixtureOptions,
  ServiceControls,
  StartedService,
  StopService,
} from './entry/runners/fixture-types.ts'
export { VERSION } from './node/version.ts'
export type { AcceptedToken, TokenValidator } from './security/oauth/token-validator.ts'
export type * from './tools/chaos/controls.ts'
export type { Check, Verdict } from './tools/chaos/verdicts/verdict.ts'
export type * from './tools/controls/controls.ts'
export { defineTopic } from './tools/controls/define-topic.ts'
export type {
  Codec,
  DefinedMessage,
  DefinedRecord,
  DefinedTopic,
  DefinitionOptions,
  PartDefinition,
  TopicDefinition,
  TopicOf,
} from './tools/controls/topic-definition.ts'
export type { FindingKind, PublicFinding as Finding } from './tools/findings/finding.ts'
export type {
  FileFormat,
  Format,
  Formats,
  Partitioner,
  PlainFormat,
  SubjectFormat,
  TopicFormats,
} from './tools/records/format-types.ts'
