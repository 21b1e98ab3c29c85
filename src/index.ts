/** The public API of the package: starts a broker or a cluster inside the calling process. */
export type { Fault, FaultOptions, Faults, HitOptions } from './api/faults/fault.ts'
export type { ApiName, ErrorName } from './api/faults/names.ts'
export type { LogLevel } from './base/logger.ts'
export type * from './chaos/controls.ts'
export type { Verdict } from './chaos/verdicts/verdict.ts'
export type { Finding, FindingKind } from './findings/finding.ts'
export type * from './instruments/controls.ts'
export { ConfigError, DiskError, NetworkError, WaitTimeout } from './library/errors.ts'
export type {
  ClientCertificates,
  Config,
  SaslOptions,
  SchemaOptions,
  SchemaRegistryOptions,
  TlsOptions,
  TopicOptions,
  Topics,
} from './library/option-types.ts'
export { type BrokerOptions, type RunningBroker, startBroker } from './library/start-broker.ts'
export { type ClusterOptions, type RunningCluster, startCluster } from './library/start-cluster.ts'
export { VERSION } from './node/version.ts'
export type { AcceptedToken, TokenJudge, TokenValidator } from './security/oauth/token-validator.ts'
